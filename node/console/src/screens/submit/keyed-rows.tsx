/** Rows of a type with a key, beside what the ledger has: which are new, which differ, and what is to be signed. */

import { useState } from "preact/hooks";

import { counted, enumerate } from "../../formats/words.js";
import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import { editsTitle } from "../../operations/edit-titles.js";
import { Edits } from "../../operations/edits.js";
import { Records } from "../../operations/records.js";
import { useKeys } from "../../registry/keys.js";
import { KeyChoice, useKeyring } from "../../signing/key-choice.js";
import { useConsent } from "../../signing/provider.js";
import { Action } from "../../ui/action.js";
import { Mark } from "../../ui/notice.js";
import type { Batch } from "./batch.js";
import { Load } from "./load.js";
import { type Plan, PlanChoice, PlanView, USUAL_PROPOSAL_TERMS, usePlan } from "./plan.js";
import { fieldsOf } from "./row.js";
import { Rows } from "./rows.js";
import { type Sheet, type Verdict, editOf, setsOf } from "./sheet.js";
import { attachedInWords } from "./terms.js";
import { useVerdicts } from "./use-verdicts.js";

interface KeyedRowsProps {
  readonly batch: Batch;
  readonly type: string;
  readonly terms: Terms;
  readonly begin: (load: Load) => void;
}

export function KeyedRows(given: KeyedRowsProps) {
  // Comparing shows the rows to the node. That of another organisation is not to see what nobody has agreed to submit.
  return useKeyring().isAtHome ? <ComparedRows {...given} /> : <KeyChoice />;
}

function ComparedRows({ batch, type, terms, begin }: KeyedRowsProps) {
  const { ledger } = useSession();
  const consent = useConsent();
  const keys = useKeys([type]);
  const [amend, setAmend] = useState(false);
  const [insist, setInsist] = useState(false);
  const { privateTo } = terms;
  const sheet = { type, privateTo, columns: batch.columns, insist };
  const { verdicts, waiting, error, again } = useVerdicts(batch, sheet);
  const all = [...verdicts.values()];
  const having = (status: Verdict["status"]) => all.filter((verdict) => verdict.status === status);
  const [created, changed, refused] = [having("new"), having("changed"), having("refused")];
  const agreed = [...created, ...changed];
  const [chosen, choose] = useState(USUAL_PROPOSAL_TERMS);
  const plan = usePlan(setsOf(agreed), terms, chosen);
  const bad = batch.bad + refused.length;
  const isAny = (kind: string) => refused.some(({ refusal }) => refusal?.kind === kind);
  const isBusy = batch.isReading || waiting > 0;
  const submit = async () => {
    const edits = agreed.map((verdict) => editOf(sheet, verdict));
    const title = editsTitle(edits, keys);
    const preview = <Preview sheet={sheet} created={created} changed={changed} plan={plan} terms={terms} />;
    if (!(await consent({ title, action: "Sign and submit", preview }))) return;
    begin(new Load(ledger, sheet, agreed, all.length - agreed.length, plan.options, terms.attachments));
  };
  const problem = [
    terms.keepForMs !== undefined && "Records with a key are kept for no set time.",
    terms.attachments?.[0] && all.length > 1 && "Attachments belong to a single record.",
    plan.problem,
    bad > 0 && "Correct the faults, leave these records out, or drop the file again.",
    changed.length > 0 && !amend && "Amend the records that differ, or leave their rows out.",
    agreed.length === 0 && "There is nothing to submit.",
  ].find((text) => typeof text === "string");
  const passed = (["unchanged", "outdated", "cancelled"] as const).map(
    (status) => [having(status).length, status] as const,
  );
  const counts = [[created.length, "new"] as const, [changed.length, "different"] as const, ...passed];
  const summary = counts.flatMap(([count, what]) => (count > 0 ? [`${count.toLocaleString()} ${what}`] : []));
  return (
    <>
      <PlanChoice plan={plan} isPrivate={privateTo !== undefined} chosen={chosen} choose={choose} />
      <Rows batch={batch} verdicts={verdicts} />
      {error && (
        <div class="notice bad row" role="alert">
          <span>The rows cannot be compared with the ledger: {error.message}</span>
          <button onClick={again}>Try again</button>
        </div>
      )}
      <div class="tally row">
        <span role="status">
          {batch.isReading ? "Reading … " : waiting > 0 && !error && "Comparing with the ledger … "}
          {summary.join(", ")}
        </span>
        {bad > 0 && <Mark tone="bad">{bad.toLocaleString()} with faults</Mark>}
        {changed.length > 0 && (
          <label class="check">
            <input type="checkbox" checked={amend} onChange={() => setAmend(!amend)} />
            Amend {counted(changed.length, "record")}
          </label>
        )}
        {(insist || isAny("earlier-revision") || isAny("held-privately")) && (
          <label class="check">
            <input type="checkbox" checked={insist} onChange={() => setInsist(!insist)} />
            Rows may bring earlier revisions back{!privateTo && ", or publish private records"}
          </label>
        )}
        {!isBusy && problem && <span class="quiet small">{problem}</span>}
        <Action class="main" disabled={isBusy || problem !== undefined} run={submit}>
          {plan.sets.length > 0 ? "Sign, and ask the others" : "Sign and submit"}
        </Action>
      </div>
    </>
  );
}

interface PreviewProps {
  readonly sheet: Sheet;
  readonly created: readonly Verdict[];
  readonly changed: readonly Verdict[];
  readonly plan: Plan;
  readonly terms: Terms;
}

/** What is signed, and what will happen then. */
function Preview({ sheet, created, changed, plan, terms }: PreviewProps) {
  const own = useSession().me.identity.organisation;
  const holders = sheet.privateTo && enumerate([...new Set([own, ...sheet.privateTo])]);
  return (
    <>
      <p>
        Each revision stays on the ledger for ever.{" "}
        {holders
          ? `Only ${holders} can read it. With the first record of this type for them, you also make the secret that hides their keys.`
          : "All members can read it."}
        {attachedInWords(terms)}
      </p>
      <PlanView of={plan} />
      {changed.length > 0 && (
        <>
          <p class="quiet">You amend {counted(changed.length, "record")}:</p>
          <Edits of={changed.map((verdict) => editOf(sheet, verdict))} />
        </>
      )}
      {created.length > 0 && (
        <>
          <p class="quiet">You create {counted(created.length, "record")}:</p>
          <Records of={created.map(({ content }) => content)} columns={fieldsOf(sheet.columns)} />
        </>
      )}
    </>
  );
}
