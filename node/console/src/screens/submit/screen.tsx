/** Submits records from a form or a file, and amends one. */

import { useEffect, useLayoutEffect, useState } from "preact/hooks";

import { type ScreenProps, href, usePath } from "../../browser/router.js";
import type { Log } from "../../journal/log.js";
import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import { useObservable } from "../../ui/observable.js";
import { Amendment } from "./amendment.js";
import { Batch } from "./batch.js";
import { Interruption, MissingRecords } from "./interruption.js";
import type { Load } from "./load.js";
import { LoadProgress } from "./load-progress.js";
import { Preparation } from "./preparation.js";
import { Progress } from "./progress.js";
import { ProposalProgress } from "./proposal-progress.js";
import type { ProposalRun } from "./proposal-run.js";
import { Run } from "./run.js";
import "./screen.css";
import { type Choice, chosen } from "./terms.js";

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

/** `TYPE` chooses the type. `TYPE/amend/NAME` amends a record; the holders of a private one follow, with commas. */
export function Submit({ path }: ScreenProps) {
  const [type, verb, name, holders] = path;
  if (!type || verb !== "amend" || name === undefined) return <Submission />;
  return <Amendment key={href(...path)} type={type} name={name} holders={holders} />;
}

/** Takes the type of the address, and clears away what is no loss, so that the form is ready. */
function open(recordType: string): Partial<State> {
  const { choice, load, run, proposing } = current;
  if (!batch.isChanged && !load) batch.clear();
  return {
    choice: { ...choice, recordType },
    ...(load?.isDone && !load.error && { load: undefined }),
    ...(run?.isDone && run.committed.length === run.records.length && { run: undefined }),
    ...(proposing?.results?.every(({ error }) => !error) && { proposing: undefined }),
  };
}

function Submission() {
  const path = usePath();
  const { ledger, journal } = useSession();
  const [{ run, load, proposing, choice, usual, rest, again }, setState] = useState(current);
  const keep = (change: Partial<State>) => setState((current = { ...current, ...change }));
  useLayoutEffect(() => {
    const [screen, type, verb] = path;
    if (screen === "submit" && type && verb === undefined) keep(open(type));
  }, [path]);
  const choose = (change: Choice) => {
    // Behind the router's back, which would move the focus.
    if ("recordType" in change) history.replaceState(null, "", href("submit", ...[change.recordType ?? []].flat()));
    keep({ choice: { ...current.choice, ...change } });
  };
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
          batch={batch}
          terms={terms}
          choose={choose}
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
          begin={({ run, proposing }) => {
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
