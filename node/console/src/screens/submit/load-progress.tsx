/** How far the rows of a type with a key are, and what became of them. */

import { visible } from "minidlt/browser";
import { useEffect, useRef } from "preact/hooks";

import { href } from "../../browser/router.js";
import { firstHolders } from "../../formats/operation.js";
import { counted } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { Notice } from "../../ui/notice.js";
import { recordHref } from "../../ui/record-link.js";
import { TransactionLink } from "../../ui/values.js";
import type { Load } from "./load.js";
import { holdersOf } from "./sheet.js";

/** Limit: how many transactions are listed. */
const LISTED = 100;
/** Limit: how many records. */
const LINKED = 10;

export function LoadProgress({ load, end }: { readonly load: Load; readonly end: () => void }) {
  const { sheet, agreed, skipped, report, isDone, error } = load;
  const holders = holdersOf(sheet.terms, useSession().me.identity.organisation);
  const { new: created = 0, changed: amended = 0, proposed = 0, declined = 0, transactions: ids = [] } = report;
  const { matched = 0, signed = 0, breaks = 0, unmatched = 0 } = report;
  const meanwhile = (report.unchanged ?? 0) + (report.outdated ?? 0) + (report.cancelled ?? 0) + declined;
  const done = created + amended + matched + signed + proposed + meanwhile;
  const counts = { created, amended, matched, signed, proposed, skipped: skipped + meanwhile };
  const summary = Object.entries(counts).flatMap(([what, count]) =>
    count > 0 ? [`${count.toLocaleString()} ${what}`] : [],
  );
  const card = useRef<HTMLElement>(null);
  // The button that had the focus is gone.
  useEffect(() => void (document.activeElement === document.body && card.current?.focus()), []);
  return (
    <section ref={card} class="card" aria-label="Progress" tabIndex={-1}>
      {(!isDone || error) && (
        <label class="progress">
          <span class="number">{done.toLocaleString()}</span>
          of {counted(agreed.length, "record")} {proposed > 0 ? "signed" : "committed"}
          <progress max={agreed.length} value={done} />
        </label>
      )}
      {!isDone && <p class="quiet">You can use other screens while this runs. Do not close the page.</p>}
      {isDone && summary.length > 0 && <Notice {...(!error && { tone: "good" })}>{summary.join(", ")}.</Notice>}
      {unmatched > 0 && <Notice>The other party has yet to report {counted(unmatched, "record")}.</Notice>}
      {breaks > 0 && (
        <Notice tone="warn">{counted(breaks, "break")}: the other party has reported different terms.</Notice>
      )}
      {proposed > 0 && (
        <Notice tone="warn">
          Proposed records are not on the ledger until the others have signed.{" "}
          <a href={href("inbox", "yours")}>See who is missing</a>
        </Notice>
      )}
      {declined > 0 && (
        <Notice tone="warn">
          Skipped {counted(declined, "row")} that you proposed before.{" "}
          <a href={href("inbox", "ended")}>Correct the declined proposal</a>
        </Notice>
      )}
      {error && (
        <Notice tone="bad">
          {error.message.replace(/\.?$/, ".")} Compare the rows again: those already on the ledger will be skipped.
        </Notice>
      )}
      {isDone && !error && proposed + declined === 0 && (
        <p>
          {agreed.slice(0, LINKED).map(({ name, private: fields = {} }, at) => [
            at > 0 && ", ",
            <a href={recordHref({ type: sheet.type.name, name: name ?? "", holders: firstHolders(fields) ?? holders })}>
              {agreed.length === 1 && `Open ${sheet.type.name} `}
              <bdi>{visible(name ?? "")}</bdi>
            </a>,
          ])}
          {agreed.length > LINKED && ` and ${(agreed.length - LINKED).toLocaleString()} more`}
        </p>
      )}
      {ids.length > 0 && (
        <details>
          <summary>{counted(ids.length, "transaction")}</summary>
          <ul class="bare" aria-label="Transactions">
            {ids.slice(0, LISTED).map((id) => (
              <li key={id}>
                <TransactionLink id={id} />
              </li>
            ))}
            {ids.length > LISTED && <li>and {(ids.length - LISTED).toLocaleString()} more</li>}
          </ul>
        </details>
      )}
      {isDone && (
        <div class="row">
          <button onClick={end}>{error ? "Compare again" : "Submit more"}</button>
          <a href={href("records", sheet.type.name)}>All records of this type</a>
        </div>
      )}
    </section>
  );
}
