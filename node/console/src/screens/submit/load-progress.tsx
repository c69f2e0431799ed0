/** How far the rows of a type with a key are, and what became of them. */

import { href } from "../../browser/router.js";
import { counted } from "../../formats/words.js";
import { Notice } from "../../ui/notice.js";
import { TransactionLink } from "../../ui/values.js";
import type { Load } from "./load.js";

/** Limit: how many transactions are listed. */
const LISTED = 100;

export function LoadProgress({ load, end }: { readonly load: Load; readonly end: () => void }) {
  const { agreed, passedOver, isDone, error } = load;
  const [created, amended, proposed] = [load.count("new"), load.count("changed"), load.count("proposed")];
  const meanwhile = load.count("unchanged") + load.count("outdated") + load.count("cancelled");
  const done = created + amended + proposed + meanwhile;
  const counts = { created, amended, proposed, "passed over": passedOver + meanwhile };
  const summary = Object.entries(counts).flatMap(([what, count]) =>
    count > 0 ? [`${count.toLocaleString()} ${what}`] : [],
  );
  const ids = load.ids("transactions");
  return (
    <section class="card" aria-label="Progress">
      <label class="progress">
        <span class="number">{done.toLocaleString()}</span>
        of {counted(agreed.length, "record")} {proposed > 0 ? "signed" : "committed"}
        <progress max={agreed.length} value={done} />
      </label>
      {!isDone && <p class="quiet">You can look at other screens meanwhile. Do not close the page.</p>}
      {isDone && summary.length > 0 && <Notice {...(!error && { tone: "good" })}>{summary.join(", ")}.</Notice>}
      {proposed > 0 && (
        <Notice tone="warn">
          What is proposed is not on the ledger until the others have signed.{" "}
          <a href={href("inbox", "yours")}>See who is missing</a>
        </Notice>
      )}
      {error && (
        <Notice tone="bad">
          {error.message.replace(/\.?$/, ".")} Compare the rows again: what is on the ledger is passed over.
        </Notice>
      )}
      {ids.length > 0 && (
        <ul class="bare" aria-label="Transactions">
          {ids.slice(0, LISTED).map((id) => (
            <li key={id}>
              Transaction <TransactionLink id={id} />
            </li>
          ))}
          {ids.length > LISTED && <li>and {(ids.length - LISTED).toLocaleString()} more</li>}
        </ul>
      )}
      {isDone && (
        <div>
          <button onClick={end}>{error ? "Compare again" : "Submit others"}</button>
        </div>
      )}
    </section>
  );
}
