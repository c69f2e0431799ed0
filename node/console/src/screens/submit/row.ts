/** A record that is about to be submitted, and what a person made of it in the page. */

import { writeJson } from "minidlt/browser";

import { childOf, isObject, omitted, readJson, textOf } from "../../formats/json.js";
import type { RecordField } from "../../formats/record-fields.js";
import { type Input, type Kind, recordOf, typed } from "./input.js";
import type { Column, ReadRecord, Reader } from "./reader.js";

export interface InputRow extends ReadRecord {
  /** What the person made of the whole record, as JSON. */
  readonly corrected?: string;
  /** What the person typed into cells of a table, by the names of the columns. */
  readonly retyped?: ReadonlyMap<string, string>;
  /** Whether it is not to be submitted. */
  readonly isLeftOut?: boolean;
}

/** A column in one record. In a line, its name and path have the index of the item: `lines.1.price`. */
export type Cell = Omit<Column, "kind"> & { readonly kind: Kind };

export function cellAt(column: Cell, item: number): Cell {
  const path = column.path.toSpliced(1, 0, String(item));
  return column.isLine ? { ...column, path, name: path.join(".") } : column;
}

export function cellsOf(columns: readonly Cell[], { lines = [] }: ReadRecord): readonly Cell[] {
  return columns.flatMap((column) => (column.isLine ? lines.map((_, item) => cellAt(column, item)) : column));
}

/** Empties the cells that contradict others, so that the person decides, and keeps the reasons. */
export function withConflicts(row: ReadRecord): ReadRecord {
  const cells = row.cells?.map((cell, at) => {
    const error = row.errors?.[at];
    return error?.code === "conflicting-cell"
      ? ([cell[0], "", `“${cell[1]}” in line ${error.values.line}: ${error.message}`] as const)
      : cell;
  });
  return cells?.[0] ? { ...row, cells } : row;
}

/** Whether the person has worked on it. */
export function isChanged({ corrected, retyped, isLeftOut }: InputRow): boolean {
  return corrected !== undefined || retyped !== undefined || isLeftOut === true;
}

/** Without the fields that were computed, so that they follow a correction. */
export function givenValue({ value, computed }: InputRow): unknown {
  return computed && isObject(value) ? omitted(value, computed) : value;
}

/** The record as JSON that a person wrote. */
export function rewritten(reader: Reader, row: InputRow, text: string): InputRow {
  return { ...row, cells: [], ...reader.check(text), corrected: text };
}

/** The row of a table with what a person typed into its cells. The other cells stay as they were read. */
export function withCells(
  reader: Reader,
  columns: readonly Cell[],
  row: InputRow,
  retyped: ReadonlyMap<string, string>,
): InputRow {
  const all = cellsOf(columns, row);
  const edits = all.flatMap(({ name, path, kind }) => {
    const text = retyped.get(name);
    return text === undefined ? [] : { name, path, text, ...typedCell(kind, text) };
  });
  const refused = edits.filter(({ wrong }) => wrong).map(({ name, text }) => [name, text] as const);
  const cells = [...(row.cells ?? []).filter(([name]) => !retyped.has(name)), ...refused];
  const checked = reader.check(patched(givenValue(row), edits) ?? "{}");
  const [first] = cells;
  // What cannot be a record has no value. The cells that were read must not be lost with it.
  const value = checked.value === undefined ? row.value : checked.value;
  return { ...row, ...checked, value, cells, retyped, ...(first && { fault: refusalOf(all, first) }) };
}

function typedCell(kind: Kind, text: string): Input {
  const input = typed(kind, text);
  try {
    if (kind === "json" && input.json !== undefined) readJson(input.json);
    return input;
  } catch {
    return { wrong: `“${text}” is not JSON. Write a list like ["a", "b"]` };
  }
}

/** The JSON of a value with edits applied. They stay text, so that no number is rounded before the reader sees it. */
function patched(value: unknown, edits: readonly (Input & Pick<Cell, "path">)[], depth = 0): string | undefined {
  if (edits[0] === undefined) return writeJson(value);
  if (edits[0].path.length === depth) return edits[0].json;
  const editsOf = (step: string) => edits.filter(({ path }) => path[depth] === step);
  const child = (step: string) => patched(childOf(value, step), editsOf(step), depth + 1);
  if (Array.isArray(value)) return `[${value.map((_, item) => child(String(item)) ?? "{}").join()}]`;
  const names = new Set([...Object.keys(isObject(value) ? value : {}), ...edits.map(({ path }) => path[depth]!)]);
  const json = recordOf([...names].map((name) => [name, { json: child(name) }]));
  return json === "{}" ? undefined : json;
}

/** The fields at the top level that a table has columns for. */
export function fieldsOf(columns: readonly Column[]): readonly string[] {
  return [...new Set(columns.map((column) => column.path[0] ?? ""))];
}

export function valueIn(record: unknown, { path }: Cell): unknown {
  return path.reduce<unknown>(childOf, record);
}

/** The field that these names lead to, and its title after those of the groups that it stands in. */
export function fieldAt(fields: readonly RecordField[], steps: readonly string[]) {
  let field: RecordField | undefined;
  const titles = steps.map((step, at) => {
    if (field?.isList && /^\d+$/.test(step)) return String(Number(step) + 1);
    field = (at === 0 ? fields : field?.fields)?.find(({ name }) => name === step);
    return field?.title ?? step;
  });
  return { field, title: titles.join(" / ") };
}

/** Says why a cell does not fit its column. */
export function refusalOf(columns: readonly Cell[], [name, text, reason]: readonly [string, string, string?]): string {
  const { kind = "number" } = columns.find((column) => column.name === name) ?? {};
  // The file may write numbers in another way than people do here.
  const otherwise = kind === "number" ? "is ambiguous. Write it like 1234.5" : "does not fit this field";
  return reason ?? typedCell(kind, text).wrong ?? `“${text}” ${otherwise}`;
}

/** What stands in a cell. */
export function textAt({ cells = [], value, retyped }: InputRow, column: Cell): string {
  const own = retyped?.get(column.name);
  if (own !== undefined) return own;
  const refused = cells.find(([name]) => name === column.name);
  return refused ? refused[1] : textOf(valueIn(value, column));
}

/** A row that was read again, as the person had changed it before. */
export function changedAgain(
  reader: Reader,
  columns: readonly Cell[],
  row: ReadRecord,
  { corrected, retyped, isLeftOut }: InputRow,
): InputRow {
  const left = { ...row, ...(isLeftOut !== undefined && { isLeftOut }) };
  if (retyped !== undefined) return withCells(reader, columns, left, retyped);
  return corrected === undefined ? left : rewritten(reader, left, corrected);
}
