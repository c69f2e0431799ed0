/** A record that is about to be submitted, and what a person made of it in the page. */

import { writeJson } from "minidlt/browser";

import { isObject, readJson, textOf } from "../../formats/json.js";
import type { RecordField } from "../../formats/record-fields.js";
import { type Input, recordOf, typed } from "./input.js";
import type { Column, ReadRecord, Reader } from "./reader.js";

export interface InputRow extends ReadRecord {
  /** What the person made of the whole record, as JSON. */
  readonly corrected?: string;
  /** What the person typed into cells of a table, by the names of the columns. */
  readonly retyped?: ReadonlyMap<string, string>;
  /** Whether it is not to be submitted. */
  readonly isLeftOut?: boolean;
}

/** Whether the person has worked on it. */
export function isChanged({ corrected, retyped, isLeftOut }: InputRow): boolean {
  return corrected !== undefined || retyped !== undefined || isLeftOut === true;
}

/** The record as JSON that a person wrote. */
export function rewritten(reader: Reader, row: InputRow, text: string): InputRow {
  return { ...row, cells: [], ...reader.check(text), corrected: text };
}

/** The row of a table with what a person typed into its cells. The other cells stay as they were read. */
export function withCells(
  reader: Reader,
  columns: readonly Column[],
  row: InputRow,
  retyped: ReadonlyMap<string, string>,
): InputRow {
  const refused = new Map(row.cells);
  const fields = columns.map((column): readonly [Column, Input] => {
    const [text, before] = [retyped.get(column.name), valueIn(row.value, column)];
    if (text !== undefined) return [column, typedCell(column.kind, text)];
    return [column, refused.has(column.name) || before === undefined ? {} : { json: writeJson(before) }];
  });
  const cells = fields.flatMap(([{ name }, { wrong }]) => {
    const text = retyped.get(name) ?? refused.get(name);
    const isRefused = retyped.has(name) ? wrong !== undefined : refused.has(name);
    return isRefused && text !== undefined ? [[name, text] as const] : [];
  });
  const checked = reader.check(nested(fields.map(([column, input]) => [column.path, input])));
  const [first] = cells;
  // What cannot be a record has no value. The cells that were read must not be lost with it.
  const value = checked.value === undefined ? row.value : checked.value;
  return { ...row, ...checked, value, cells, retyped, ...(first && { fault: refusalOf(columns, first) }) };
}

function typedCell(kind: Column["kind"], text: string): Input {
  const input = typed(kind, text);
  try {
    if (kind === "json" && input.json !== undefined) readJson(input.json);
    return input;
  } catch {
    return { wrong: `“${text}” is not JSON. Write a list like ["a", "b"]` };
  }
}

/** Puts cells together as a record, each in its place. */
function nested(cells: readonly (readonly [path: readonly string[], input: Input])[]): string {
  const given = cells.filter(([, { json }]) => json !== undefined);
  const names = new Set(given.map(([[name = ""]]) => name));
  return recordOf(
    [...names].map((name) => {
      const within = given.flatMap(([[first, ...rest], input]) => (first === name ? [[rest, input] as const] : []));
      return [name, within.find(([rest]) => rest.length === 0)?.[1] ?? { json: nested(within) }];
    }),
  );
}

/** The fields at the top level that a table has columns for. */
export function fieldsOf(columns: readonly Column[]): readonly string[] {
  return [...new Set(columns.map((column) => column.path[0] ?? ""))];
}

export function valueIn(record: unknown, column: Column): unknown {
  const within = (value: unknown, name: string) =>
    isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
  return column.path.reduce(within, record);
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
export function refusalOf(columns: readonly Column[], [name, text]: readonly [column: string, text: string]): string {
  const { kind = "number" } = columns.find((column) => column.name === name) ?? {};
  // The file may write numbers in another way than people do here.
  const otherwise = kind === "number" ? "is ambiguous. Write it like 1234.5" : "does not fit this field";
  return typedCell(kind, text).wrong ?? `“${text}” ${otherwise}`;
}

/** What stands in a cell. */
export function textAt({ cells = [], value, retyped }: InputRow, column: Column): string {
  const own = retyped?.get(column.name);
  if (own !== undefined) return own;
  const refused = cells.find(([name]) => name === column.name);
  return refused ? refused[1] : textOf(valueIn(value, column));
}

/** A row that was read again, as the person had changed it before. */
export function changedAgain(
  reader: Reader,
  columns: readonly Column[],
  row: ReadRecord,
  { corrected, retyped, isLeftOut }: InputRow,
): InputRow {
  const left = { ...row, ...(isLeftOut !== undefined && { isLeftOut }) };
  if (retyped !== undefined) return withCells(reader, columns, left, retyped);
  return corrected === undefined ? left : rewritten(reader, left, corrected);
}
