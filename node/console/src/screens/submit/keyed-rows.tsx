/** Rows of a type with a key, beside what the ledger has: which are new, which differ, and what is to be signed. */

import { useEffect, useMemo, useState } from "preact/hooks";

import { counted } from "../../formats/words.js";
import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { KeyChoice, useKeyring } from "../../signing/key-choice.js";
import { type Answer, AnswerChoice, optionsOf } from "../../signing/offer.js";
import { Action } from "../../ui/action.js";
import { Checkbox } from "../../ui/inputs.js";
import { Mark, Notice, ResourceView } from "../../ui/notice.js";
import type { Batch } from "./batch.js";
import { NO_SET_TIME, useKeyedSubmission } from "./keyed-submission.js";
import type { Load } from "./load.js";
import { PlanChoice, USUAL_PROPOSAL_TERMS, planOf } from "./plan.js";
import { FORCEABLE, PublicationChoice, publicationProblem, usePublication } from "./publication.js";
import { Rows } from "./rows.js";
import { type Verdict, compare, statusOf } from "./sheet.js";
import { useAnswer } from "./use-answer.js";

const ANSWERS = {
  agree: "Consent: accept the terms that the records have, and agree to pay what they say",
  decline: "No consent: only change the records, without agreeing to pay",
};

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
  const [force, setForce] = useState(false);
  const [consent, setConsent] = useState<Answer>();
  // Other rows may have terms that the person has not seen.
  useEffect(() => setConsent(undefined), [batch.ready]);
  const { publication, state, options: publishing } = usePublication({ type, terms }, batch.ready);
  const { ledger, me } = useSession();
  const { privateTo } = terms;

  const columns = batch.columns.length > 0 && { columns: batch.columns };
  const options = {
    ...publishing,
    force: force || publication.includesHeld,
    acceptKeys: force,
    ...optionsOf(consent),
    ...columns,
  };
  const sheet = { type, terms, options };
  const inputs = [privateTo?.join(), force, consent, publication];
  const { answer, isCurrent, loaded, again } = useAnswer(batch, (...rest) => compare(ledger, sheet, ...rest), inputs);
  const { verdicts: all = [], parties = [] } = answer ?? {};
  const verdicts = useMemo(() => new Map(all.map((verdict) => [verdict.row, verdict])), [answer]);
  const having = (status: string) => all.filter((verdict) => statusOf(verdict) === status);
  const [changed, refused] = [having("changed"), having("refused")];
  const agreed = all.filter(({ status }) => status === "new" || status === "changed");
  const [chosen, choose] = useState(USUAL_PROPOSAL_TERMS);
  const plan = planOf(parties, terms, chosen);
  const bad = batch.bad + refused.length;
  const isAny = (kind: string) => refused.some(({ refusal }) => refusal?.kind === kind);
  const pays = answer?.effects.payments.some(({ kind, upon }) => upon !== null && ["pay", "reserve"].includes(kind));
  const agreesToPay = pays === true && changed.some((verdict) => addsConsent(verdict, me.identity.organisation));
  const isAllThere = isCurrent && all.length > 0 && agreed.length + bad === 0;
  const submit = async () => {
    const load = await send({ ...answer!, sheet, agreed, plan }, all.length - agreed.length);
    if (load) begin(load);
  };
  const problem = [
    terms.keepForMs !== undefined && NO_SET_TIME,
    terms.attachments?.[0] && all.length > 1 && "Attachments belong to a single record.",
    plan.problem,
    bad > 0 && "Correct or skip the refused rows.",
    publicationProblem(sheet, all, publication),
    changed.length > 0 && !amend && "Tick Amend, or skip the changed rows.",
    agreed.length === 0 && "There is nothing to submit.",
  ].find((text) => typeof text === "string");
  const summary = ["new", "match", "break", "to sign", "changed", "unchanged", "outdated", "cancelled"].flatMap(
    (status) => {
      const count = having(status).length;
      return count > 0 ? [`${count.toLocaleString()} ${status}`] : [];
    },
  );
  return (
    <>
      {isAllThere && (
        <Notice tone="good">All of these rows are already on the ledger. There is nothing to sign.</Notice>
      )}
      <Rows batch={batch} fields={type.fields} verdicts={verdicts} />
      <PublicationChoice sheet={sheet} verdicts={all} publication={publication} state={state} />
      {(consent !== undefined || agreesToPay || isAny("consent-required")) && (
        <AnswerChoice answers={["agree", "decline"]} labels={ANSWERS} answer={consent} choose={setConsent} />
      )}
      <PlanChoice plan={plan} isPrivate={privateTo !== undefined} chosen={chosen} choose={choose} />
      {loaded.state === "failed" && <ResourceView of={loaded} again={again} />}
      {!isAllThere && (
        <div class="tally row">
          <span role="status">
            {batch.isReading ? "Reading … " : !isCurrent && loaded.state !== "failed" && "Comparing with the ledger … "}
            {isCurrent && summary.join(", ")}
          </span>
          {bad > 0 && <Mark tone="bad">{bad.toLocaleString()} refused</Mark>}
          {changed.length > 0 && (
            <Checkbox label={`Amend ${counted(changed.length, "record")}`} checked={amend} set={setAmend} />
          )}
          {(force || FORCEABLE.some(isAny)) && (
            <Checkbox
              label="Allow rows to restore earlier revisions or have suspicious keys"
              checked={force}
              set={setForce}
            />
          )}
          {isCurrent && problem && <span class="quiet small">{problem}</span>}
          <Action class="main" disabled={!isCurrent || problem !== undefined} run={submit}>
            {plan.sets.length > 0 ? "Sign and propose" : "Sign and submit"}
          </Action>
        </div>
      )}
    </>
  );
}

function addsConsent({ edit }: Verdict, organisation: string): boolean {
  const { before, after } = edit?.consent ?? {};
  return after?.parties.includes(organisation) === true && !before?.parties.includes(organisation);
}
