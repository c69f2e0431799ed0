/** The records before they are signed, each with its faults, which can be corrected here. */

import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { clipped, textOf } from "../../formats/json.js";
import { changesText } from "../../operations/edit-titles.js";
import { Mark } from "../../ui/notice.js";
import { Pager } from "../../ui/pager.js";
import type { Batch } from "./batch.js";
import type { Column } from "./reader.js";
import { type Row, isChanged, pathOf, textAt } from "./row.js";
import type { Verdict } from "./sheet.js";

/** How many rows are drawn at once. */
const PAGE = 50;
const MAX_TEXT = 400;

/** What becomes of a row of a type with a key. */
const STATES: Readonly<Record<Verdict["status"], string>> = {
  new: "new",
  changed: "differs",
  unchanged: "unchanged",
  outdated: "amended since it was exported",
  cancelled: "cancelled",
  refused: "",
};

interface RowsProps {
  readonly batch: Batch;
  /** What the ledger says of rows of a type with a key. */
  readonly verdicts?: ReadonlyMap<Row, Verdict>;
}

export function Rows({ batch, verdicts }: RowsProps) {
  const isDisputed = (row: Row) => ["changed", "refused"].includes(verdicts?.get(row)?.status ?? "");
  // Changed records stay in sight, so that the person sees what became of them.
  const isOfInterest = (row: Row | undefined) => row && (row.fault !== null || isChanged(row) || isDisputed(row));
  const hasFaults = batch.bad > 0 || (verdicts !== undefined && batch.rows.some(isDisputed));
  /** What the person chose to see, with or without faults. When the last fault is corrected, they see all rows again. */
  const [choice, setChoice] = useState<{ readonly all: boolean; readonly hadFaults: boolean }>();
  /** A row of the page that is shown. It stays in sight when other rows come or go. */
  const [near, setNear] = useState(0);
  const hold = useHeld();
  const showsAll = choice?.hadFaults === hasFaults ? choice.all : !hasFaults;
  const places = [...batch.rows.keys()].filter((at) => showsAll || isOfInterest(batch.rows[at]));
  const found = places.findIndex((at) => at >= near);
  const first = Math.floor(Math.max(0, found === -1 ? places.length - 1 : found) / PAGE) * PAGE;
  const columns = batch.columns.length > 0 ? batch.columns : undefined;
  return (
    <section class="card" aria-label="Records">
      <div class="head">
        <h2>Records</h2>
        {batch.rows.some(isOfInterest) && (
          <label class="check">
            <input
              type="checkbox"
              checked={!showsAll}
              onChange={() => setChoice({ all: !showsAll, hadFaults: hasFaults })}
            />
            Only those with faults or changes
          </label>
        )}
      </div>
      <div class="table" tabIndex={0} role="group" aria-label="Table of records">
        <table class="record-table">
          <thead>
            <tr>
              <th>Place</th>
              {columns?.map(({ name }) => <th key={name}>{name}</th>) ?? <th>Record</th>}
              <th>State</th>
            </tr>
          </thead>
          {places.slice(first, first + PAGE).map((at) => {
            const row = batch.rows[at];
            const touch = (element: Element) => {
              hold(element);
              setNear(at);
            };
            return (
              row && (
                <RowView
                  key={at}
                  batch={batch}
                  at={at}
                  row={row}
                  verdict={verdicts?.get(row)}
                  columns={columns}
                  touch={touch}
                />
              )
            );
          })}
        </table>
      </div>
      <Pager count={places.length} size={PAGE} first={first} show={(first) => setNear(places[first] ?? 0)} />
    </section>
  );
}

/** Returns a function that keeps an element where it is on the screen while the page is drawn anew. */
function useHeld(): (element: Element) => void {
  const held = useRef<readonly [element: Element, top: number]>(null);
  useLayoutEffect(() => {
    const [element, top = 0] = held.current ?? [];
    held.current = null;
    if (element?.isConnected) scrollBy(0, element.getBoundingClientRect().top - top);
  });
  return (element) => (held.current = [element, element.getBoundingClientRect().top]);
}

interface RowProps {
  readonly batch: Batch;
  readonly at: number;
  readonly row: Row;
  readonly verdict: Verdict | undefined;
  /** Of a table. */
  readonly columns: readonly Column[] | undefined;
  /** Told of the row before the person changes it. */
  readonly touch: (row: Element) => void;
}

function RowView({ batch, at, row, verdict, columns, touch }: RowProps) {
  const { place, fault, isLeftOut, corrected, retyped } = row;
  const isCorrected = corrected !== undefined || retyped !== undefined;
  const { refusal, changes = [] } = verdict ?? {};
  const isBad = (fault !== null || Boolean(refusal)) && !isLeftOut;
  const differs = verdict?.status === "changed";
  // What was corrected can be corrected again.
  const isOpen = !isLeftOut && (isBad || isCorrected);
  const isTable = columns !== undefined && !row.isTyped;
  const faults = !isBad ? [] : refusal ? [refusal.detail] : batch.faultsOf(row);
  const reason = isBad ? `fault-${at}` : undefined;
  const body = useRef<HTMLTableSectionElement>(null);
  const change = (work: () => void) => {
    if (body.current) touch(body.current);
    work();
  };
  const leaveOut = (
    <button class="plain" onClick={() => change(() => batch.leaveOut(at, !isLeftOut))}>
      {isLeftOut ? "Take in again" : "Leave out"}
    </button>
  );
  return (
    <tbody ref={body} class={isBad ? "bad" : isLeftOut ? "out" : differs ? "differs" : ""}>
      <tr>
        <td class="quiet">{place}</td>
        {isTable ? (
          columns.map((column) => {
            const { name } = column;
            const text = textAt(row, column);
            if (!isOpen) return <td key={name}>{clipped(text, MAX_TEXT)}</td>;
            return (
              <td key={name}>
                <input
                  // What is being typed stays when the row is drawn anew.
                  defaultValue={text}
                  size={Math.min(30, Math.max(6, text.length))}
                  aria-label={`${name}, ${place}`}
                  aria-invalid={isBad && isAt(row, column, faults)}
                  aria-describedby={reason}
                  onChange={({ currentTarget: { value } }) => change(() => batch.correctCell(at, name, value))}
                />
              </td>
            );
          })
        ) : (
          <td colSpan={columns?.length}>
            {isOpen && row.value !== null ? (
              <textarea
                rows={4}
                aria-label={place}
                aria-invalid={isBad}
                aria-describedby={reason}
                onChange={({ currentTarget: { value } }) => change(() => batch.correct(at, value))}
              >
                {corrected ?? textOf(row.value)}
              </textarea>
            ) : (
              <code>{clipped(row.value, MAX_TEXT)}</code>
            )}
          </td>
        )}
        <td>
          {isLeftOut ? leaveOut : !isBad && isCorrected && <Mark tone="good">corrected</Mark>}{" "}
          {verdict && !isBad && (
            <Mark tone={differs ? "warn" : verdict.status === "new" ? "good" : undefined}>
              {STATES[verdict.status]}
            </Mark>
          )}
        </td>
      </tr>
      {(isBad || differs) && (
        <tr class="why">
          <td />
          <td colSpan={(columns?.length ?? 1) + 1}>
            <ul id={reason} class="bare">
              {faults.map((fault) => (
                <li key={fault}>{fault}</li>
              ))}
              {changes.length > 0 && (
                <li>
                  From the ledger to this row: <bdi>{changesText(changes)}</bdi>
                </li>
              )}
            </ul>
            {leaveOut}
          </td>
        </tr>
      )}
    </tbody>
  );
}

/** Whether a fault is about this field. The checker names it by a pointer, such as `at /price`. */
function isAt({ cells = [] }: Row, column: Column, faults: readonly string[]): boolean {
  const { name } = column;
  const pointer = `at /${pathOf(column)
    .map((step) => step.replaceAll("~", "~0").replaceAll("/", "~1"))
    .join("/")}`;
  // One fault can name several fields.
  const isNamed = (fault: string) =>
    [`${pointer}:`, `${pointer}/`, `at /: missing properties '${name}'`].some((start) => fault.includes(start));
  return cells.some(([refused]) => refused === name) || faults.some(isNamed);
}
