/** Which proposals the prepared records become, and for whom. The node has said whom each record needs. */

import type { Parties, Per } from "minidlt/browser";

import { counted } from "../../formats/words.js";
import type { Terms } from "../../journal/store.js";

const DAY_MS = 86_400_000;
const USUAL_DAYS = 14;
/** Limit: most days that a proposal waits, as the rules have it. */
const MAX_DAYS = 90;
/** So many records may be too large for one transaction. */
const MANY = 200;

/** What the person chose for proposals. */
export interface ProposalTerms {
  readonly per: Per;
  readonly days: number;
}

export const USUAL_PROPOSAL_TERMS: ProposalTerms = { per: "parties", days: USUAL_DAYS };

export interface Plan {
  readonly sets: readonly Parties[];
  /** For the client. */
  readonly options: { readonly per: Per; readonly lifetimeMs: number };
  /** Why it cannot be carried out. */
  readonly problem: string | undefined;
}

/** What the client needs to make proposals on these terms. */
export function proposalOptions({ privateTo, keepForMs }: Terms, { per, days }: ProposalTerms): Plan["options"] {
  // The client leaves a private record half of its time on the ledger.
  const lifetimeMs = Math.min(days * DAY_MS, (keepForMs ?? Infinity) / 2);
  return { per: privateTo ? "row" : per, lifetimeMs };
}

export function planOf(sets: readonly Parties[], terms: Terms, chosen: ProposalTerms): Plan {
  const isValid = sets.length === 0 || (chosen.days >= 1 && chosen.days <= MAX_DAYS);
  const problem = isValid ? undefined : `Allow 1 to ${MAX_DAYS} days for signing.`;
  return { sets, options: proposalOptions(terms, chosen), problem };
}

interface PlanChoiceProps {
  readonly plan: Plan;
  readonly isPrivate: boolean;
  readonly chosen: ProposalTerms;
  readonly choose: (chosen: ProposalTerms) => void;
}

export function PlanChoice({ plan, isPrivate, chosen, choose }: PlanChoiceProps) {
  if (plan.sets.length === 0) return null;
  return (
    <section class="card" aria-label="Proposals">
      <h2>Others must sign</h2>
      <div class="columns">
        {!isPrivate && plan.sets.some(({ rows }) => rows.length > 1) && (
          <label>
            One proposal for
            <select
              value={chosen.per}
              onChange={({ currentTarget: { value } }) => choose({ ...chosen, per: value as Per })}
            >
              <option value="parties">each set of parties: they sign all of it, or nothing</option>
              <option value="row">each record: they can sign each separately</option>
            </select>
          </label>
        )}
        <DaysChoice chosen={chosen} choose={choose} />
      </div>
      {plan.problem === undefined && <PlanView of={plan} />}
    </section>
  );
}

export function DaysChoice({ chosen, choose }: Pick<PlanChoiceProps, "chosen" | "choose">) {
  return (
    <label>
      Days to sign, at most {MAX_DAYS}
      <input
        type="number"
        min="1"
        max={MAX_DAYS}
        defaultValue={chosen.days}
        onInput={({ currentTarget: { valueAsNumber: days } }) => choose({ ...chosen, days: Math.trunc(days) })}
      />
    </label>
  );
}

export function PlanView({ of: { sets, options } }: { readonly of: Plan }) {
  if (sets.length === 0) return null;
  const isEach = options.per === "row";
  const total = isEach ? sets.reduce((sum, { rows }) => sum + rows.length, 0) : sets.length;
  return (
    <div>
      <p>
        You make {counted(total, "proposal")}, to be signed within {counted(options.lifetimeMs / DAY_MS, "day")}:
      </p>
      <ul class="faults">
        {sets.map(({ rows, waitsFor }, at) => (
          <li key={at}>
            {isEach ? counted(rows.length, "proposal") : `1 proposal with ${counted(rows.length, "record")}`} for{" "}
            {waitsFor}
          </li>
        ))}
      </ul>
      {!isEach && sets.some(({ rows }) => rows.length > MANY) && (
        <p class="quiet small">A proposal that is too large for one transaction is split.</p>
      )}
    </div>
  );
}
