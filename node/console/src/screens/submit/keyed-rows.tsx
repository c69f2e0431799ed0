/** Rows of a type with a key, beside what the ledger has: which are new, which differ, and what is to be signed. */

import { useState } from "preact/hooks";

import { counted } from "../../formats/words.js";
import type { Terms } from "../../journal/store.js";
import type { RecordType } from "../../registry/record-types.js";
import { KeyChoice, useKeyring } from "../../signing/key-choice.js";
import { Action } from "../../ui/action.js";
import { Mark, Notice } from "../../ui/notice.js";
import type { Batch } from "./batch.js";
import { NO_SET_TIME, useKeyedSubmission } from "./keyed-submission.js";
import type { Load } from "./load.js";
import { PlanChoice, USUAL_PROPOSAL_TERMS, usePlanner } from "./plan.js";
import { Rows } from "./rows.js";
import { type Verdict, setsOf } from "./sheet.js";
import { useVerdicts } from "./use-verdicts.js";

interface KeyedRowsProps {
  readonly batch: Batch;
  readonly type: RecordType;
  readonly terms: Terms;
  readonly begin: (load: Load) => void;
}

export function KeyedRows(given: KeyedRowsProps) {
  // Comparing shows the rows to the node. That of another organisation is not to see what nobody has agreed to submit.
  return useKeyring().isAtHome ? <ComparedRows {...given} /> : <KeyChoice />;
}

function ComparedRows({ batch, type, terms, begin }: KeyedRowsProps) {
  const send = useKeyedSubmission();
  const [amend, setAmend] = useState(false);
  const [insist, setInsist] = useState(false);
  const { privateTo } = terms;
  const sheet = { type: type.name, privateTo, columns: batch.columns, insist };
  const { verdicts, waiting, error, again } = useVerdicts(batch, sheet);
  const all = [...verdicts.values()];
  const having = (status: Verdict["status"]) => all.filter((verdict) => verdict.status === status);
  const [created, changed, refused] = [having("new"), having("changed"), having("refused")];
  const agreed = [...created, ...changed];
  const [chosen, choose] = useState(USUAL_PROPOSAL_TERMS);
  const plan = usePlanner(terms, chosen)(setsOf(agreed));
  const bad = batch.bad + refused.length;
  const isAny = (kind: string) => refused.some(({ refusal }) => refusal?.kind === kind);
  const isBusy = batch.isReading || waiting > 0;
  const isAllThere = !isBusy && all.length > 0 && agreed.length + bad === 0;
  const submit = async () => {
    const load = await send({ sheet, type, agreed, plan, terms }, all.length - agreed.length);
    if (load) begin(load);
  };
  const problem = [
    terms.keepForMs !== undefined && NO_SET_TIME,
    terms.attachments?.[0] && all.length > 1 && "Attachments belong to a single record.",
    plan.problem,
    bad > 0 && "Correct or skip the refused rows.",
    changed.length > 0 && !amend && "Tick Amend, or skip the changed rows.",
    agreed.length === 0 && "There is nothing to submit.",
  ].find((text) => typeof text === "string");
  const summary = (["new", "changed", "unchanged", "outdated", "cancelled"] as const).flatMap((status) => {
    const count = having(status).length;
    return count > 0 ? [`${count.toLocaleString()} ${status}`] : [];
  });
  return (
    <>
      {isAllThere && (
        <Notice tone="good">All of these rows are already on the ledger. There is nothing to sign.</Notice>
      )}
      <Rows batch={batch} fields={type.fields} verdicts={verdicts} />
      <PlanChoice plan={plan} isPrivate={privateTo !== undefined} chosen={chosen} choose={choose} />
      {error && (
        <div class="notice bad row" role="alert">
          <span>The rows cannot be compared with the ledger: {error.message}</span>
          <button onClick={again}>Try again</button>
        </div>
      )}
      {!isAllThere && (
        <div class="tally row">
          <span role="status">
            {batch.isReading ? "Reading … " : waiting > 0 && !error && "Comparing with the ledger … "}
            {summary.join(", ")}
          </span>
          {bad > 0 && <Mark tone="bad">{bad.toLocaleString()} refused</Mark>}
          {changed.length > 0 && (
            <label class="check">
              <input type="checkbox" checked={amend} onChange={() => setAmend(!amend)} />
              Amend {counted(changed.length, "record")}
            </label>
          )}
          {(insist || ["earlier-revision", "held-privately", "suspicious-key"].some(isAny)) && (
            <label class="check">
              <input type="checkbox" checked={insist} onChange={() => setInsist(!insist)} />
              Allow rows to restore earlier revisions{!privateTo && ", publish private records,"} or have suspicious
              keys
            </label>
          )}
          {!isBusy && problem && <span class="quiet small">{problem}</span>}
          <Action class="main" disabled={isBusy || problem !== undefined} run={submit}>
            {plan.sets.length > 0 ? "Sign and propose" : "Sign and submit"}
          </Action>
        </div>
      )}
    </>
  );
}
