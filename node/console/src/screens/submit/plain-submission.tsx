/** Asks the person about records without a key, and sends them on their way. */

import type { RecordField } from "../../formats/record-fields.js";
import { counted } from "../../formats/words.js";
import type { Duplicates } from "../../journal/duplicates.js";
import { fingerprintsOf } from "../../journal/fingerprints.js";
import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import { Records } from "../../operations/records.js";
import { Confirmation } from "../../signing/consent.js";
import { useConsent } from "../../signing/provider.js";
import { Notice } from "../../ui/notice.js";
import { type Plan, PlanView } from "./plan.js";
import { ProposalRun } from "./proposal-run.js";
import type { InputRow } from "./row.js";
import { Run } from "./run.js";
import { attachedInWords } from "./terms.js";

/** The records that need nobody else, and those that others must sign. */
export interface Runs {
  readonly run: Run | undefined;
  readonly proposing: ProposalRun | undefined;
}

interface Submission extends Pick<PreviewProps, "plan" | "terms" | "fields" | "columns"> {
  readonly rows: readonly InputRow[];
  /** The name of the file that they are from. */
  readonly file?: string | undefined;
}

/** The function gives `there` if an interrupted submission has brought all of the records onto the ledger. */
export function usePlainSubmission(): (submission: Submission) => Promise<Runs | "there" | undefined> {
  const session = useSession();
  const { journal } = session;
  const consent = useConsent();
  return async ({ rows, file, ...shown }) => {
    const { plan, terms } = shown;
    const proposed = new Set(plan.sets.flatMap((set) => set.rows));
    const asking = rows.filter((_, at) => proposed.has(at));
    const all = rows.flatMap((row, at) => (proposed.has(at) ? [] : [row.value]));
    const { before, records } = await journal.restOf(file, all);
    // Another window was closed just now, and the screen asks what became of its records.
    if (journal.unknown.length > 0) return undefined;
    const leftOut = all.length - records.length;
    const changed = before ? before.counts.committed - leftOut : 0;
    const signed = [...records, ...asking.map(({ value }) => value)];
    if (signed.length === 0) return "there";
    const title = `Submit ${counted(signed.length, "record")}`;
    // Another window may have submitted them since they were read here.
    const warning = warningOf(await journal.duplicates(signed), signed.length);
    const publicOnly = !terms.privateTo && (await session.ledger.requiresPublicOnly(terms.recordType));
    const found = { warning, asksToPublish: publicOnly, leftOut, changed };
    const preview = <Preview records={signed} alone={records.length} {...shown} {...found} />;
    if (!(await consent({ title, action: "Sign and submit", preview }))) return undefined;
    let run: Run | undefined;
    if (records.length > 0) {
      // Another file may have had this name. What is missing of that one is still to be told.
      const prints = await fingerprintsOf(records);
      const isRest = leftOut > 0 || before?.shares(prints) === true;
      const heading = { total: records.length, prints, terms, ...(file !== undefined && { file }) };
      const log = await journal.begin(heading, isRest ? before : undefined);
      run = new Run(session.ledger, records, terms, log, [], publicOnly);
    }
    const options = { ...plan.options, publicOnly };
    return { run, proposing: asking.length > 0 ? new ProposalRun(session, asking, terms, options) : undefined };
  };
}

interface PreviewProps {
  readonly records: readonly unknown[];
  /** How many of them need nobody else. */
  readonly alone: number;
  readonly plan: Plan;
  readonly terms: Terms;
  readonly fields: readonly RecordField[] | undefined;
  readonly columns: readonly string[];
  readonly warning: string | undefined;
  /** Whether the person must say that the records are meant to be public. */
  readonly asksToPublish: boolean;
  /** How many others were submitted before an interruption. */
  readonly leftOut: number;
  /** How many more were, and are not among these as they were then. */
  readonly changed: number;
}

/** What is signed, and what will happen then. */
function Preview({ records, alone, plan, terms, warning, asksToPublish, leftOut, changed, ...shown }: PreviewProps) {
  const own = useSession().me.identity.organisation;
  const { recordType, privateTo, keepForMs } = terms;
  const holders = [...new Set([own, ...(privateTo ?? [])])].join(", ");
  const each =
    alone < records.length ? "Each record that needs no other signature" : alone === 1 ? "The record" : "Each record";
  const ofType = recordType === undefined ? "" : ` of the type ${recordType}`;
  return (
    <>
      <p>
        {alone > 0 && `${each} becomes a transaction${ofType}, which stays on the ledger permanently. `}
        {privateTo ? `Only ${holders} can read the record.` : "All members can read it."}
        {keepForMs !== undefined && ` They destroy it after ${keepForMs / 86_400_000} days.`}
        {attachedInWords(terms)}
      </p>
      {asksToPublish && (
        <>
          <p>To keep it private, cancel and choose a private type, or name the holders.</p>
          <Confirmation label="Publish it to all members, permanently" />
        </>
      )}
      <PlanView of={plan} />
      {warning !== undefined && (
        <>
          <Notice tone="warn">{warning}</Notice>
          <Confirmation label="Commit them a second time" />
        </>
      )}
      {changed > 0 && (
        <Notice tone="warn">
          {counted(changed, "record")} of the interrupted submission {changed === 1 ? "is" : "are"} on the ledger, but
          not among these records. If you corrected rows on this page last time, skip them now to avoid duplicates.
        </Notice>
      )}
      {leftOut > 0 && <p>{counted(leftOut, "other record")} skipped: already on the ledger.</p>}
      <p class="quiet">
        You sign {records.length === 1 ? "this record" : `all of these ${counted(records.length, "record")}`}:
      </p>
      <Records of={records} {...shown} />
    </>
  );
}

/** Says which of so many records were submitted before. */
export function warningOf(duplicates: Duplicates | undefined, all: number): string | undefined {
  if (duplicates === undefined) return undefined;
  const { count, time } = duplicates;
  const [were, them, theyAre] = count === 1 ? ["was", "it", "it is"] : ["were", "them", "they are"];
  const which = all === 1 ? "This record" : `${count === all ? "All" : count.toLocaleString()} of these records`;
  return (
    `${which} ${were} submitted from this browser already, most recently on ${new Date(time).toLocaleString()}. ` +
    `If you submit ${them} again, ${theyAre} on the ledger twice.`
  );
}
