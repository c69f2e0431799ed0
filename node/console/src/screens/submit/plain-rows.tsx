/** The rows of a file for a type without a key, and who must sign them. */

import { useEffect, useState } from "preact/hooks";

import { counted } from "../../formats/words.js";
import type { Duplicates } from "../../journal/duplicates.js";
import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { useKeyring } from "../../signing/key-choice.js";
import { Action } from "../../ui/action.js";
import { Mark, Notice, ResourceView } from "../../ui/notice.js";
import type { Batch } from "./batch.js";
import { partiesOf } from "./parties.js";
import { type Runs, usePlainSubmission, warningOf } from "./plain-submission.js";
import { PlanChoice, USUAL_PROPOSAL_TERMS, planOf } from "./plan.js";
import { fieldsOf } from "./row.js";
import { Rows } from "./rows.js";
import { useAnswer } from "./use-answer.js";

interface PlainRowsProps {
  readonly batch: Batch;
  readonly type: RecordType | undefined;
  readonly terms: Terms;
  readonly begin: (runs: Runs) => void;
}

export function PlainRows({ batch, type, terms, begin }: PlainRowsProps) {
  const { ledger, journal } = useSession();
  const send = usePlainSubmission();
  const [areAllThere, setAllThere] = useState(false);
  // Other records, or corrected ones, may not be there.
  useEffect(() => batch.follow(() => setAllThere(false)), []);

  const [duplicates, setDuplicates] = useState<Duplicates>();
  useEffect(() => {
    setDuplicates(undefined);
    if (batch.isReading || batch.file === undefined) return;
    let isCurrent = true;
    const records = batch.rows.flatMap(({ fault, value }) => (fault === null ? [value] : []));
    void journal.duplicates(records).then((found) => isCurrent && setDuplicates(found));
    return () => {
      isCurrent = false;
    };
  }, [batch.isReading, batch.file]);

  // Another organisation's node must not see rows that nobody has agreed to submit.
  const isAsked = useKeyring().isAtHome && Boolean(type?.policy) && batch.bad === 0;
  const ask = async () => (isAsked ? partiesOf(ledger, terms, batch.ready) : []);
  const { answer = [], isCurrent, loaded, again } = useAnswer(batch, ask, [isAsked, type, terms.privateTo?.join()]);
  const [chosen, choose] = useState(USUAL_PROPOSAL_TERMS);
  const plan = planOf(isCurrent ? answer : [], terms, chosen);
  const submit = async () => {
    const shown = { plan, terms, fields: type?.fields, columns: fieldsOf(batch.columns) };
    const runs = await send({ rows: batch.ready, file: batch.file?.name, ...shown });
    setAllThere(runs === "there");
    if (typeof runs === "object") begin(runs);
  };
  const unsure = isCurrent || !isAsked ? undefined : "Checking who must sign …";
  const problem = problemOf(batch, terms) ?? unsure ?? plan.problem;
  return (
    <>
      {duplicates && <Notice tone="warn">{warningOf(duplicates, batch.rows.length)}</Notice>}
      {areAllThere && <Notice>All of these records are on the ledger already.</Notice>}
      {loaded.state === "failed" && <ResourceView of={loaded} again={again} />}
      <PlanChoice plan={plan} isPrivate={terms.privateTo !== undefined} chosen={chosen} choose={choose} />
      <Rows key={batch.file?.name} batch={batch} fields={type?.fields ?? []} />
      <div class="tally row">
        <span role="status">
          {batch.isReading && "Reading … "}
          {counted(batch.ready.length, "record")} ready
        </span>
        {batch.bad > 0 && <Mark tone="bad">{batch.bad.toLocaleString()} with errors</Mark>}
        {problem !== undefined && <span class="quiet small">{problem}</span>}
        <Action class="main" disabled={problem !== undefined || batch.isReading} run={submit}>
          {plan.sets.length > 0 ? "Sign and propose" : "Sign and submit"}
        </Action>
      </div>
    </>
  );
}

/** Why the records cannot be submitted yet. */
function problemOf({ bad, ready }: Batch, terms: Terms): string | undefined {
  const { attachments = [] } = terms;
  if (bad > 0) return "Correct the errors, skip these records, or drop the file again.";
  if (ready.length === 0) return "There are no records.";
  if (attachments.length > 0 && ready.length !== 1) return "Attachments belong to a single record.";
  return undefined;
}
