/** How many rows of a sheet are new, changed, unchanged and refused. Each figure shows its rows. */

import type { InputRow } from "./row.js";
import { type Verdict, statusOf } from "./sheet.js";

const OUTCOMES = ["new", "changed", "unchanged", "refused"] as const;
/** Shown only if there are any. */
const AGREEMENTS = ["match", "break", "to sign"] as const;
export type Outcome = (typeof OUTCOMES | typeof AGREEMENTS)[number];

/** There is none of a row that is left out, or not compared yet. */
export function outcomeOf({ fault, isLeftOut }: InputRow, verdict: Verdict | undefined): Outcome | undefined {
  if (isLeftOut) return undefined;
  const status = fault === null ? verdict && statusOf(verdict) : "refused";
  return status === "outdated" || status === "cancelled" ? "unchanged" : status;
}

interface OutcomesProps {
  /** That of each row. */
  readonly of: readonly (Outcome | undefined)[];
  readonly only: readonly Outcome[] | undefined;
  readonly show: (only: readonly Outcome[] | undefined) => void;
}

export function Outcomes({ of: outcomes, only, show }: OutcomesProps) {
  return (
    <div class="verdicts" role="group" aria-label="Comparison">
      {[...OUTCOMES, ...AGREEMENTS.filter((one) => outcomes.includes(one))].map((outcome) => {
        const count = outcomes.filter((one) => one === outcome).length;
        return (
          <button
            key={outcome}
            class={outcome}
            disabled={count === 0}
            aria-pressed={count > 0 && only?.includes(outcome) === true}
            onClick={() => show(only?.join() === outcome ? undefined : [outcome])}
          >
            <span class="number">{count.toLocaleString()}</span> {outcome}
          </button>
        );
      })}
    </div>
  );
}
