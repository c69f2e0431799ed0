/** How far the records are, and what became of them. */

import { type Committed, csv } from "minidlt/browser";
import { useState } from "preact/hooks";

import { save } from "../../browser/download.js";
import { clipped, textOf } from "../../formats/json.js";
import type { PrivateRows } from "../../formats/private-rows.js";
import { Action } from "../../ui/action.js";
import { Notice } from "../../ui/notice.js";
import { PrivateChoice } from "../../ui/private-choice.js";
import { Table } from "../../ui/table.js";
import { BlockLink, TransactionLink } from "../../ui/values.js";
import type { Run } from "./run.js";

/** How many of each kind are listed. */
const LISTED = 100;
const MAX_TEXT = 160;

interface ProgressProps {
  readonly run: Run;
  /** Begins anew, with these records. */
  readonly next: (records: readonly unknown[]) => void;
}

export function Progress({ run, next }: ProgressProps) {
  const { committed, refused, lost, records, isDone } = run;
  const count = records.length;

  const [mustChoose, setMustChoose] = useState(false);
  const askOrSave = () => (run.terms.privateTo ? setMustChoose(true) : saveList(committed, true));
  const choose = (choice: PrivateRows) => {
    setMustChoose(false);
    saveList(committed, choice === "included");
  };

  return (
    <>
      <section class="card" aria-label="Progress">
        <label class="progress">
          <span class="number">{committed.length.toLocaleString()}</span>
          of {count.toLocaleString()} {count === 1 ? "record" : "records"} committed
          <progress max={count} value={committed.length} />
        </label>
        {!isDone && <p class="quiet">You can use other screens while this runs. Do not close the page.</p>}
        {isDone && committed.length === count && <Notice tone="good">All of them are on the ledger.</Notice>}
        {isDone && lost.length > 0 && (
          <div class="notice warn row" role="alert">
            <span>
              No response for {lost.length.toLocaleString()} of the records. They may still be committed, so do not
              submit them again.
            </span>
            <button onClick={() => run.wait()}>Ask again</button>
          </div>
        )}
        {refused.length > 0 && <Refusals run={run} next={next} />}
        {isDone && lost.length === 0 && (
          <div class="row">
            <button onClick={() => next([])}>Submit more</button>
            {committed.length > 0 && <button onClick={askOrSave}>Save the list (CSV)</button>}
          </div>
        )}
        {mustChoose && <PrivateChoice choose={choose} />}
      </section>
      {committed.length > 0 && <Results committed={committed} />}
    </>
  );
}

function Refusals({ run: { refused, isDone, lost, resumed }, next }: ProgressProps) {
  return (
    <div class="notice bad stack" role="alert">
      <strong>{refused.length.toLocaleString()} not committed</strong>
      <ul class="faults">
        {refused.slice(0, LISTED).map(({ record, reason }, at) => (
          <li key={at}>
            {reason} <code>{clipped(record, MAX_TEXT)}</code>
          </li>
        ))}
      </ul>
      {/* After an interruption, they come again with the rest of their file. */}
      {isDone && lost.length === 0 && resumed.length === 0 && (
        <div>
          <button onClick={() => next(refused.map(({ record }) => record))}>Correct and submit these again</button>
        </div>
      )}
    </div>
  );
}

function Results({ committed }: { readonly committed: readonly Committed[] }) {
  return (
    <section class="card">
      <h2>Transactions</h2>
      <Table
        columns={["Transaction", "Block", "Record", "Receipt"]}
        rows={committed.slice(0, LISTED).map((one) => ({
          key: one.id,
          cells: [
            <TransactionLink id={one.id} />,
            <BlockLink height={one.height} />,
            <code>{clipped(one.record, MAX_TEXT)}</code>,
            <Receipt of={one} />,
          ],
        }))}
      />
      {committed.length > LISTED && (
        <p class="quiet small">These are the first {LISTED}. The saved list has all of them.</p>
      )}
    </section>
  );
}

/** Saves the proof that a transaction was committed. It is checked before. */
function Receipt({ of: committed }: { readonly of: Committed }) {
  const fetchAndSave = async () => {
    const receipt = await committed.receipt();
    await receipt.verify();
    save(`${committed.id}.json`, receipt.text);
  };
  return (
    <Action
      run={fetchAndSave}
      class="plain"
      working="Fetching …"
      label={`Save the receipt of ${committed.id.slice(0, 12)}`}
    >
      Save
    </Action>
  );
}

function saveList(committed: readonly Committed[], hasRecords: boolean): void {
  const lines = committed.map(({ id, height, record }) => csv.lineOf([id, height, hasRecords ? textOf(record) : ""]));
  save("transactions.csv", [csv.headingOf(["transaction", "block", "record"]), ...lines].join(""));
}
