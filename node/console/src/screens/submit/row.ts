/** A record that is about to be submitted, and what a person made of it in the page. */

import { writeJson } from "minidlt/browser";

import { textOf } from "../../formats/json.js";
import { type Input, recordOf, typed } from "./input.js";
import type { Column, ReadRecord, Reader } from "./reader.js";

export interface Row extends ReadRecord {
  /** What the person made of the whole record, as JSON. */
  readonly corrected?: string;
  /** What the person typed into cells of a table, by the names of the columns. */
  readonly retyped?: ReadonlyMap<string, string>;
  /** Whether it was written in the page, and stands in no file. */
  readonly isTyped?: boolean;
  /** Whether it is not to be submitted. */
  readonly isLeftOut?: boolean;
}

/** Whether the person has worked on it. */
export function isChanged({ corrected, retyped, isTyped, isLeftOut }: Row): boolean {
  return corrected !== undefined || retyped !== undefined || isTyped === true || isLeftOut === true;
}

/** The record as JSON that a person wrote. */
export function rewritten(reader: Reader, row: Row, text: string): Row {
  return { ...row, cells: [], ...reader.check(text), corrected: text };
}

/** The row of a table with what a person typed into its cells. The other cells stay as they were read. */
export function withCells(
  reader: Reader,
  columns: readonly Column[],
  row: Row,
  retyped: ReadonlyMap<string, string>,
): Row {
  const before = (row.value ?? {}) as Readonly<Record<string, unknown>>;
  const refused = new Map(row.cells);
  const fields = columns.map(({ name, kind }): readonly [string, Input] => {
    const text = retyped.get(name);
    if (text !== undefined) return [name, typed(kind, text)];
    return [name, refused.has(name) || before[name] === undefined ? {} : { json: writeJson(before[name]) }];
  });
  const cells = fields.flatMap(([name, { wrong }]) => {
    const text = retyped.get(name) ?? refused.get(name);
    const isRefused = retyped.has(name) ? wrong !== undefined : refused.has(name);
    return isRefused && text !== undefined ? [[name, text] as const] : [];
  });
  const checked = reader.check(recordOf(fields));
  const [first] = cells;
  // What cannot be a record has no value. The cells that were read must not be lost with it.
  const value = checked.value === undefined ? row.value : checked.value;
  return { ...row, ...checked, value, cells, retyped, ...(first && { fault: refusalOf(columns, first) }) };
}

/** Says why a cell does not fit its column. */
export function refusalOf(columns: readonly Column[], [name, text]: readonly [column: string, text: string]): string {
  const { kind = "number" } = columns.find((column) => column.name === name) ?? {};
  // The file may write numbers in another way than people do here.
  return `${name}: ${typed(kind, text).wrong ?? `“${text}” may mean two numbers. Write it like 1234.5`}`;
}

/** What stands in a cell. */
export function textAt({ cells = [], value, retyped }: Row, column: string): string {
  const own = retyped?.get(column);
  if (own !== undefined) return own;
  const refused = cells.find(([name]) => name === column);
  return refused ? refused[1] : textOf((value as Readonly<Record<string, unknown>> | null)?.[column]);
}

/** A row that was read again, as the person had changed it before. */
export function changedAgain(
  reader: Reader,
  columns: readonly Column[],
  row: ReadRecord,
  { corrected, retyped, isLeftOut }: Row,
): Row {
  const left = { ...row, ...(isLeftOut !== undefined && { isLeftOut }) };
  if (retyped !== undefined) return withCells(reader, columns, left, retyped);
  return corrected === undefined ? left : rewritten(reader, left, corrected);
}
