/** How far the proposals are, and which of them failed. */

import { href } from "../../browser/router.js";
import { counted } from "../../formats/words.js";
import { Notice } from "../../ui/notice.js";
import { type ProposalRun, isRefused } from "./proposal-run.js";

interface ProposalProgressProps {
  readonly run: ProposalRun;
  /** Prepares these records again. Without it, that is not possible now. */
  readonly again: ((records: readonly unknown[]) => void) | undefined;
}

export function ProposalProgress({ run, again }: ProposalProgressProps) {
  const { results, rows, done, total } = run;
  if (results === undefined) {
    return (
      <section class="card" aria-label="Proposals made">
        <label class="progress">
          <span class="number">{done.toLocaleString()}</span>
          of {counted(total, "proposal")} made
          <progress max={total} value={done} />
        </label>
        <p class="quiet">You can use other screens while this runs. Do not close the page.</p>
      </section>
    );
  }
  const made = results.filter(({ error }) => !error);
  const failed = results.filter(({ error }) => error);
  return (
    <section class="card" aria-label="Proposals made">
      {made.length > 0 && (
        <Notice tone="good">
          You made {counted(made.length, "proposal")}. The records are not on the ledger until the others have signed.{" "}
          <a href={href("inbox", (made.length === 1 && made[0]?.id) || "yours")}>See who is missing</a>
        </Notice>
      )}
      {failed.length > 0 && (
        <ul class="notice bad bare records" tabIndex={0} aria-label="Not proposed">
          {failed.map((result) => {
            const [first = 0, ...others] = result.rows;
            return (
              <li key={first}>
                {rows[first]?.place}
                {others.length > 0 && ` and ${counted(others.length, "other")}`}: {result.error?.message}{" "}
                {!isRefused(result) && <a href={href("inbox", result.id ?? "")}>See whether it has arrived</a>}
              </li>
            );
          })}
        </ul>
      )}
      {again && failed.some(isRefused) && (
        <div>
          <button onClick={() => again(run.refused)}>Prepare these again</button>
        </div>
      )}
    </section>
  );
}
