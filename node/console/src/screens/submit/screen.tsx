/** Submits records from a file or a form. */

import type { api } from "minidlt/browser";
import { useEffect, useState } from "preact/hooks";

import { counted } from "../../formats/words.js";
import type { Duplicates } from "../../journal/duplicates.js";
import { fingerprintsOf } from "../../journal/fingerprints.js";
import type { Log } from "../../journal/log.js";
import type { Terms } from "../../journal/store.js";
import { type Session, useSession } from "../../ledger/session.js";
import { Records } from "../../operations/records.js";
import { useConsent } from "../../signing/provider.js";
import { Action } from "../../ui/action.js";
import { useResource } from "../../ui/load.js";
import { ResourceView, Mark, Notice } from "../../ui/notice.js";
import { useObservable } from "../../ui/observable.js";
import { Batch } from "./batch.js";
import { Form } from "./form.js";
import { Interruption, MissingRecords } from "./interruption.js";
import { KeyedRows } from "./keyed-rows.js";
import type { Load } from "./load.js";
import { LoadProgress } from "./load-progress.js";
import { type Plan, PlanChoice, PlanView, USUAL_PROPOSAL_TERMS, usePlan } from "./plan.js";
import { Progress } from "./progress.js";
import { ProposalProgress } from "./proposal-progress.js";
import { ProposalRun } from "./proposal-run.js";
import { fieldsOf } from "./row.js";
import { Rows } from "./rows.js";
import { Run } from "./run.js";
import "./screen.css";
import { DropZone, ReadingNotes } from "./source.js";
import { type Choice, TermsChoice, attachedInWords, chosen } from "./terms.js";
import { useParties } from "./use-parties.js";

/** The records that are prepared, and then the submission under way. Both are kept while the person looks at other screens. */
const batch = new Batch();
let current: State = { choice: {}, usual: {}, rest: undefined, again: undefined, run: undefined, load: undefined };

interface State {
  /** What the person chose for the records that are prepared. */
  readonly choice: Choice;
  /** The terms of the last submission. */
  readonly usual: Terms;
  /** The interrupted submission whose records were here last. Its terms are for its own file alone. */
  readonly rest: Log["of"] | undefined;
  /** Those of records that are submitted once more. */
  readonly again: Terms | undefined;
  readonly run: Run | undefined;
  /** The same for a type with a key. */
  readonly load: Load | undefined;
  /** The records of the last submission that others must sign. */
  readonly proposing?: ProposalRun | undefined;
}

export function Submit() {
  const { ledger, journal } = useSession();
  const [{ run, load, proposing, choice, usual, rest, again }, setState] = useState(current);
  const keep = (change: Partial<State>) => setState((current = { ...current, ...change }));
  useObservable(batch);
  useObservable(run);
  useObservable(load);
  useObservable(proposing);
  useObservable(journal);
  const { interrupted, unknown } = journal;
  const isEmpty = batch.file === undefined && batch.rows.length === 0;
  const before = isEmpty ? undefined : interrupted.find(({ of }) => of.file === batch.file?.name);
  // It may be forgotten or finished at any time, also by another window. Its records are prepared all the same.
  const of = before?.of ?? (isEmpty || rest?.file !== batch.file?.name ? undefined : rest);
  // What was private stays private: the rest of a submission has its terms, unless the person chose others.
  const terms = chosen((batch.file === undefined ? again : undefined) ?? of?.terms ?? usual, choice);
  useEffect(() => {
    if (before) keep({ rest: before.of });
  }, [before]);
  const resume = async (log: Log) => {
    const sent = await log.resume();
    if (sent.length === 0) return;
    const { terms } = log.of;
    const records = sent.map(({ record }) => record);
    keep({ run: new Run(ledger, records, terms, log, sent), usual: lasting(terms) });
  };
  const prepareAgain = (records: readonly unknown[]) => {
    keep({ proposing: undefined, choice: {}, again: proposing?.terms });
    void batch.put(records);
  };
  return (
    <>
      <div class="head">
        <h1>Submit</h1>
      </div>
      {run?.isDone !== false &&
        interrupted.filter((log) => !unknown.includes(log)).map((log) => <MissingRecords key={log.name} log={log} />)}
      {proposing && <ProposalProgress run={proposing} again={isEmpty && !run ? prepareAgain : undefined} />}
      {load ? (
        <LoadProgress load={load} end={() => keep({ load: undefined })} />
      ) : run ? (
        <Progress
          run={run}
          next={(records) => {
            keep({ run: undefined });
            // Otherwise, something may be prepared already.
            if (records.length === 0) return;
            // They are prepared again here, so their file need not come again.
            void run.log?.forget().catch(() => undefined);
            keep({ choice: {}, again: run.terms });
            void batch.put(records);
          }}
        />
      ) : proposing && !proposing.results ? null : unknown.length > 0 ? (
        unknown.map((log) => <Interruption key={log.name} log={log} resume={() => resume(log)} />)
      ) : (
        <Preparation
          terms={terms}
          choose={(change) => keep({ choice: { ...current.choice, ...change } })}
          load={(load) => {
            // After an error the rows stay, to be compared again.
            load.follow(() => {
              if (!load.isDone || load.error) return;
              batch.clear();
              // Attachments belong to one record.
              keep({ choice: { ...current.choice, attachments: undefined } });
            });
            keep({ load, proposing: undefined, usual: lasting(terms) });
          }}
          begin={(run, proposing) => {
            batch.clear();
            keep({ run, proposing, choice: {}, usual: lasting(terms), rest: undefined, again: undefined });
          }}
        />
      )}
    </>
  );
}

/** The next records are for the same readers, unless the person says otherwise. Attachments belong to one record. */
function lasting({ recordType, privateTo, keepForMs }: Terms): Terms {
  return chosen({}, { recordType, privateTo, keepForMs });
}

interface PreparationProps {
  readonly terms: Terms;
  readonly choose: (choice: Choice) => void;
  readonly begin: (run: Run | undefined, proposing: ProposalRun | undefined) => void;
  readonly load: (load: Load) => void;
}

/** Everything before the first record is signed. */
function Preparation({ terms, choose, begin, load }: PreparationProps) {
  const session = useSession();
  const { journal } = session;
  const consent = useConsent();
  const { recordType, privateTo, attachments } = terms;
  const [type, again] = useResource(() => typeOf(session, recordType), [recordType]);
  /** Whether an interrupted submission has brought all of these onto the ledger. */
  const [areAllThere, setAllThere] = useState(false);
  const known = type.state === "ready" && type.value.name === recordType ? type.value : undefined;
  const schema = known?.schema;
  const isKeyed = Boolean(known?.keyed);
  useEffect(() => {
    if (known === undefined) return;
    const files = attachments?.map(({ name, size }) => ({ name, bytes: size, sha256: "0".repeat(64) })) ?? [];
    void batch.want({ schema: schema ?? null, private: privateTo ? files : null }, isKeyed);
  }, [known, privateTo === undefined, attachments]);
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

  const [parties, askAgain] = useParties(batch, terms, Boolean(known?.policy) && !isKeyed);
  const [proposalTerms, chooseProposalTerms] = useState(USUAL_PROPOSAL_TERMS);
  const plan = usePlan(parties.state === "ready" ? parties.value.sets : [], terms, proposalTerms);
  const submit = async () => {
    if (parties.state !== "ready") return;
    const rows = batch.rows.filter(({ isLeftOut }) => !isLeftOut);
    const asking = rows.filter((row) => parties.value.asking.has(row));
    const all = rows.flatMap((row) => (parties.value.asking.has(row) ? [] : [row.value]));
    const { file } = batch;
    const { before, records } = await journal.restOf(file?.name, all);
    // Another window was closed just now, and the screen asks what became of its records.
    if (journal.unknown.length > 0) return;
    const leftOut = all.length - records.length;
    const changed = before ? before.counts.committed - leftOut : 0;
    const signed = [...records, ...asking.map(({ value }) => value)];
    setAllThere(signed.length === 0);
    if (signed.length === 0) return;
    const title = `Submit ${counted(signed.length, "record")}`;
    // Another window may have submitted them since they were read here.
    const warning = warningOf(await journal.duplicates(signed), signed.length);
    const preview = <Preview records={signed} alone={records.length} {...{ plan, terms, warning, leftOut, changed }} />;
    if (!(await consent({ title, action: "Sign and submit", preview }))) return;
    let run: Run | undefined;
    if (records.length > 0) {
      // Another file may have had this name. What is missing of that one is still to be told.
      const prints = await fingerprintsOf(records);
      const isRest = leftOut > 0 || before?.shares(prints) === true;
      const heading = { total: records.length, prints, terms, ...(file && { file: file.name }) };
      run = new Run(session.ledger, records, terms, await journal.begin(heading, isRest ? before : undefined));
    }
    begin(run, asking.length > 0 ? new ProposalRun(session, asking, terms, plan.options) : undefined);
  };
  const unsure = parties.state === "ready" ? undefined : "The node has not said yet who must sign.";
  const problem = known ? (problemOf(batch, terms) ?? unsure ?? plan.problem) : "The record type is not known yet.";
  return (
    <>
      <section class="card" aria-label="What is submitted">
        <TermsChoice terms={terms} choose={choose} />
        {type.state === "failed" && <Notice tone="bad">{`${recordType}: ${type.error.message}`}</Notice>}
        <DropZone batch={batch} />
        {duplicates && !isKeyed && <Notice tone="warn">{warningOf(duplicates, batch.rows.length)}</Notice>}
        <ReadingNotes batch={batch} />
        <details>
          <summary>Fill in a form instead</summary>
          <ResourceView of={type} again={again}>
            {({ name, schema }) => <Form key={name} name={name} schema={schema} batch={batch} />}
          </ResourceView>
        </details>
      </section>
      {areAllThere && <Notice>All of these records are on the ledger already.</Notice>}
      {batch.rows.length > 0 && recordType !== undefined && isKeyed ? (
        <KeyedRows
          key={`${recordType}/${batch.file?.name}`}
          batch={batch}
          type={recordType}
          terms={terms}
          begin={load}
        />
      ) : (
        batch.rows.length > 0 && (
          <>
            <ResourceView of={parties} again={askAgain}>
              {() => (
                <PlanChoice
                  plan={plan}
                  isPrivate={privateTo !== undefined}
                  chosen={proposalTerms}
                  choose={chooseProposalTerms}
                />
              )}
            </ResourceView>
            <Rows key={batch.file?.name} batch={batch} />
            <div class="tally row">
              <span role="status">
                {batch.isReading && "Reading … "}
                {counted(batch.good, "record")} ready
              </span>
              {batch.bad > 0 && <Mark tone="bad">{batch.bad.toLocaleString()} with faults</Mark>}
              {problem !== undefined && <span class="quiet small">{problem}</span>}
              <Action class="main" disabled={problem !== undefined || batch.isReading} run={submit}>
                {plan.sets.length > 0 ? "Sign, and ask the others" : "Sign and submit"}
              </Action>
            </div>
          </>
        )
      )}
      {batch.isReading && batch.rows.length === 0 && <p class="quiet">Reading {batch.file?.name} …</p>}
    </>
  );
}

interface PreviewProps {
  readonly records: readonly unknown[];
  /** How many of them need nobody else. */
  readonly alone: number;
  readonly plan: Plan;
  readonly terms: Terms;
  readonly warning: string | undefined;
  /** How many others were submitted before an interruption. */
  readonly leftOut: number;
  /** How many more were, and are not among these as they were then. */
  readonly changed: number;
}

/** What is signed, and what will happen then. */
function Preview({ records, alone, plan, terms, warning, leftOut, changed }: PreviewProps) {
  const own = useSession().me.identity.organisation;
  const { recordType, privateTo, keepForMs } = terms;
  const holders = [...new Set([own, ...(privateTo ?? [])])].join(", ");
  const each =
    alone < records.length ? "Each record that needs nobody else" : alone === 1 ? "The record" : "Each record";
  const ofType = recordType === undefined ? "" : ` of the type ${recordType}`;
  return (
    <>
      <p>
        {alone > 0 && `${each} becomes a transaction${ofType}, which stays on the ledger for ever. `}
        {privateTo ? `Only ${holders} can read the record.` : "All members can read it."}
        {keepForMs !== undefined && ` They destroy it after ${keepForMs / 86_400_000} days.`}
        {attachedInWords(terms)}
      </p>
      <PlanView of={plan} />
      {warning !== undefined && <Notice tone="warn">{warning}</Notice>}
      {changed > 0 && (
        <Notice tone="warn">
          {counted(changed, "record")} of the interrupted submission {changed === 1 ? "is" : "are"} on the ledger, and
          not found among these. If you corrected rows in this page then, leave them out now. Otherwise they get onto
          the ledger twice.
        </Notice>
      )}
      {leftOut > 0 && <p>{counted(leftOut, "other record")} of them left out, because they are on the ledger.</p>}
      <p class="quiet">
        You sign {records.length === 1 ? "this record" : `all of these ${counted(records.length, "record")}`}:
      </p>
      <Records of={records} columns={fieldsOf(batch.columns)} />
    </>
  );
}

/** Says which of so many records were submitted before. */
function warningOf(duplicates: Duplicates | undefined, all: number): string | undefined {
  if (duplicates === undefined) return undefined;
  const { count, time } = duplicates;
  const [were, them, theyAre] = count === 1 ? ["was", "it", "it is"] : ["were", "them", "they are"];
  const which = all === 1 ? "This record" : `${count === all ? "All" : count.toLocaleString()} of these records`;
  return (
    `${which} ${were} submitted from this browser already, the last time on ${new Date(time).toLocaleString()}. ` +
    `If you submit ${them} again, ${theyAre} on the ledger twice.`
  );
}

/** Why the records cannot be submitted yet. */
function problemOf({ bad, good }: Batch, terms: Terms): string | undefined {
  const { attachments = [] } = terms;
  if (bad > 0) return "Correct the faults, leave these records out, or drop the file again.";
  if (good === 0) return "There is no record.";
  if (attachments.length > 0 && good !== 1) return "Attachments belong to a single record.";
  return undefined;
}

interface Type extends Partial<api.RecordType> {
  readonly name: string | undefined;
}

async function typeOf({ ledger }: Session, name: string | undefined): Promise<Type> {
  return { name, ...(name !== undefined && (await ledger.entry("record-types", name)).value) };
}
