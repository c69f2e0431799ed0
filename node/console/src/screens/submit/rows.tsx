/** The records before they are signed, each with its errors, which can be corrected here. */

import { visible } from "minidlt/browser";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { childOf, clipped, textOf } from "../../formats/json.js";
import { pointerTo, stepsOf } from "../../formats/pointer.js";
import type { RecordField } from "../../formats/record-fields.js";
import { counted } from "../../formats/words.js";
import { Checkbox } from "../../ui/inputs.js";
import { Mark, type Tone } from "../../ui/notice.js";
import { Pager } from "../../ui/pager.js";
import type { Batch } from "./batch.js";
import { ChangeList, ShownValue } from "./changes.js";
import { type FieldError, titled } from "./field-errors.js";
import type { Column } from "./reader.js";
import { type Cell, type InputRow, cellAt, fieldAt, isChanged, textAt, valueIn } from "./row.js";
import { type SheetRow, type Verdict, statusOf } from "./sheet.js";
import { type Outcome, Outcomes, outcomeOf } from "./outcomes.js";

/** How many rows are drawn at once. */
const PAGE = 50;
/** How many of a record's first lines are drawn, and how many later ones with errors. */
const MAX_LINES = 20;
const MAX_TEXT = 400;

const TONES: Record<string, Tone> = { match: "good", break: "warn", new: "good", changed: "warn", refused: "bad" };

interface RowsProps {
  readonly batch: Batch;
  /** Those of the record type. */
  readonly fields: readonly RecordField[];
  /** What the ledger says of rows of a type with a key. */
  readonly verdicts?: ReadonlyMap<SheetRow, Verdict>;
}

export function Rows({ batch, fields, verdicts }: RowsProps) {
  const outcomes = batch.rows.map((row) => outcomeOf(row, verdicts?.get(row)));
  // At first, what needs a look most. When the last fault is corrected, the others come into sight.
  const usual = (
    [
      ["refused", "changed", "break"],
      ["new", "match", "to sign"],
    ] as const
  ).find((some) => some.some((one) => outcomes.includes(one)));
  const [choice, setChoice] = useState<{ readonly only: readonly Outcome[] | undefined; readonly over: unknown }>();
  const only = choice && choice.over === usual?.[0] ? choice.only : usual;
  const show = (only: readonly Outcome[] | undefined) => setChoice({ only, over: usual?.[0] });
  /** A row of the page that is shown. It stays in sight when other rows come or go. */
  const [near, setNear] = useState(0);
  const hold = useHeld();
  // What the person has worked on stays in sight, so that they see what became of it.
  const isShown = (row: InputRow, at: number) => !only || isChanged(row) || only.some((one) => one === outcomes[at]);
  const places = batch.rows.flatMap((row, at) => (isShown(row, at) ? [at] : []));
  const found = places.findIndex((at) => at >= near);
  const first = Math.floor(Math.max(0, found === -1 ? places.length - 1 : found) / PAGE) * PAGE;
  const columns = batch.columns.length > 0 ? batch.columns : undefined;
  return (
    <section class="card" aria-label="Records">
      {verdicts && <Outcomes of={outcomes} only={only} show={show} />}
      <div class="head">
        <h2>Records</h2>
        {(only ?? usual) && (
          <Checkbox
            label={`Show all ${batch.rows.length.toLocaleString()}`}
            checked={!only}
            set={() => show(only ? undefined : usual)}
          />
        )}
      </div>
      <div class="table" tabIndex={0} role="group" aria-label="Table of records">
        <table class="record-table">
          <thead>
            <tr>
              <th>Position</th>
              <th>{verdicts ? "Comparison" : <span class="unseen">State</span>}</th>
              {columns?.map((column) => (
                <th key={column.name} class={classOf(column)}>
                  <bdi>{visible(fieldAt(fields, column.path).title)}</bdi>
                </th>
              )) ?? <th>Record</th>}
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
                  fields={fields}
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

interface RowProps extends Omit<RowsProps, "verdicts"> {
  readonly at: number;
  readonly row: InputRow;
  readonly verdict: Verdict | undefined;
  /** Of a table. */
  readonly columns: readonly Column[] | undefined;
  /** Told of the row before the person changes it. */
  readonly touch: (row: Element) => void;
}

function RowView({ batch, at, row, verdict, columns, fields, touch }: RowProps) {
  const { place, fault, isLeftOut, corrected, retyped, lines = [] } = row;
  const isCorrected = corrected !== undefined || retyped !== undefined;
  const { refusal, changes = [] } = verdict ?? {};
  const isBad = (fault !== null || Boolean(refusal)) && !isLeftOut;
  const differs = verdict?.status === "changed" && verdict.matching !== "match";
  // What was corrected can be corrected again.
  const isOpen = !isLeftOut && (isBad || isCorrected);
  const errors = isBad ? (verdict?.errors ?? batch.errorsOf(row)) : [];
  const status = isBad ? "refused" : verdict && statusOf(verdict);
  const reason = isBad ? `fault-${at}` : undefined;
  const body = useRef<HTMLTableSectionElement>(null);
  const change = (work: () => void) => {
    if (body.current) touch(body.current);
    work();
  };
  const leaveOut = (
    <button class="plain" onClick={() => change(() => batch.leaveOut(at, !isLeftOut))}>
      {isLeftOut ? "Include" : "Skip"}
    </button>
  );
  const list = columns?.find(({ isLine }) => isLine)?.path[0] ?? "";
  const itemOf = ([pointer]: FieldError) => (stepsOf(pointer)[0] === list ? Number(stepsOf(pointer)[1]) : NaN);
  const lineOf = (error: FieldError) => (itemOf(error) in lines ? ` (line ${lines[itemOf(error)]})` : "");
  // A corrected line stays in sight.
  const { current: marked } = useRef(new Set<number>());
  for (const error of errors.slice(0, MAX_LINES)) marked.add(itemOf(error));
  const items = [...lines.keys()].filter((item) => item < MAX_LINES || marked.has(item));
  const hidden = lines.length - items.length;
  const cellView = (column: Column, item: number) => {
    if (column.isLine ? lines.length === 0 : item > 0) return <td key={column.name} />;
    const cell = cellAt(column, item);
    const [text, value] = [textAt(row, cell), valueIn(row.value, cell)];
    const { field, title } = fieldAt(fields, column.path);
    const within = column.isLine ? [childOf(childOf(row.value, list), String(item)), row.value] : [row.value];
    return (
      <td key={column.name} class={classOf(column)}>
        {isOpen ? (
          <input
            // What is being typed stays when the row is drawn anew.
            defaultValue={text}
            size={Math.min(80, Math.max(6, text.length + 2))}
            aria-label={`${title}, ${column.isLine ? `line ${lines[item]}` : place}`}
            aria-invalid={hasError(cell, errors)}
            aria-describedby={reason}
            onChange={({ currentTarget: { value } }) => change(() => batch.correctCell(at, cell.name, value))}
          />
        ) : field && value !== undefined ? (
          <ShownValue field={field} value={value} within={within} isBrief />
        ) : (
          clipped(text, MAX_TEXT)
        )}
      </td>
    );
  };
  return (
    <tbody ref={body} class={isBad ? "bad" : isLeftOut ? "out" : differs ? "differs" : ""}>
      <tr>
        <td class="quiet">{place}</td>
        <td>
          {isLeftOut && leaveOut}
          {status && (
            <Mark tone={TONES[status]}>{status === "outdated" ? "amended since it was exported" : status}</Mark>
          )}{" "}
          {status === "unchanged" && verdict?.matching === "unmatched" && <Mark>unmatched</Mark>}
          {isCorrected && !isBad && !isLeftOut && <Mark tone="good">corrected</Mark>}
        </td>
        {columns ? (
          columns.map((column) => cellView(column, 0))
        ) : (
          <td>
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
      </tr>
      {items.slice(1).map((item) => (
        <tr key={item}>
          <td class="quiet">line {lines[item]}</td>
          <td class="quiet">{item === items.at(-1) && hidden > 0 && `and ${counted(hidden, "more line")}`}</td>
          {columns?.map((column) => cellView(column, item))}
        </tr>
      ))}
      {(isBad || differs) && (
        <tr class="why">
          <td />
          <td colSpan={(columns?.length ?? 1) + 1}>
            <div class="row">
              <div id={reason}>
                <ul class="bare">
                  {errors.map((fault) => (
                    <li key={fault.join()}>{titled(fields, fault) + lineOf(fault)}</li>
                  ))}
                </ul>
                {changes.length > 0 && (
                  <ChangeList of={changes} fields={fields} content={verdict?.edit?.content ?? row.value} />
                )}
              </div>
              {leaveOut}
            </div>
          </td>
        </tr>
      )}
    </tbody>
  );
}

function classOf({ kind }: Column): string {
  return kind === "number" ? "amount" : "";
}

function hasError({ path }: Cell, errors: readonly FieldError[]): boolean {
  return errors.some(([pointer]) => `${pointer}/`.startsWith(`${path.reduce(pointerTo, "")}/`));
}
