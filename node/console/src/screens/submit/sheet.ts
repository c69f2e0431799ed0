/** What the ledger says of rows of a type with a key, and what would be signed for them. */

import { type Fields, type Ledger, type api, writeJson } from "minidlt/browser";

import { isObject } from "../../formats/json.js";
import type { PartySet } from "./plan.js";
import type { Column } from "./reader.js";
import { type Row, fieldsOf, pathOf } from "./row.js";

export interface Verdict extends api.ComparedRow {
  /** The row as it was compared, without `_revision` and `_owner`. */
  readonly content: Fields;
}

/** How rows are to be taken. */
export interface Sheet {
  readonly type: string;
  /** Of private records: who gets them besides the person's organisation. */
  readonly privateTo: readonly string[] | undefined;
  /** Those of a table. Without any, each row is a whole record. */
  readonly columns: readonly Column[];
  /** Whether a row may bring an earlier revision back. */
  readonly insist: boolean;
}

export function recordsOf(ledger: Ledger, { type, privateTo }: Pick<Sheet, "type" | "privateTo">) {
  return ledger.records(type, privateTo && { privateTo });
}

/** What follows the name of a private record in an address. */
export function holdersOf({ privateTo }: Sheet, own: string): readonly string[] {
  return privateTo ? [[...new Set([own, ...privateTo])].sort().join()] : [];
}

export function optionsOf({ columns, insist }: Sheet): { fields?: readonly string[]; insist: boolean } {
  const fields = fieldsOf(columns);
  return { insist, ...(fields.length > 0 && { fields }) };
}

/** Returns the verdict on each row. */
export async function compare(ledger: Ledger, sheet: Sheet, rows: readonly Row[]): Promise<readonly Verdict[]> {
  const records = recordsOf(ledger, sheet);
  const contents = rows.map(({ value }) => value as Fields);
  const ask = (contents: readonly Fields[]) => {
    const asked = rows.map(({ _revision, _owner }, at) => ({ ...contents[at], _revision, _owner }));
    return records.compare(asked, optionsOf(sheet));
  };
  let verdicts = await ask(contents);
  // Nodes replace a field whole. The table may have only a part of it, such as `address.city`, or `null` for an empty cell.
  const columns = sheet.columns.filter((column) => pathOf(column).length > 1 || column.hasEmptyNulls);
  const fields = fieldsOf(columns);
  const changed = verdicts.map(({ changes = [] }) => changes.filter(({ field }) => fields.includes(field)));
  if (changed.some(({ length }) => length > 0)) {
    for (const [at, changes] of changed.entries()) {
      const before = Object.fromEntries(changes.map(({ field, from }) => [field, from]));
      contents[at] = completed(contents[at], before, sheet.columns);
    }
    verdicts = await ask(contents);
  }
  return verdicts.map((verdict, at) => ({ ...verdict, content: contents[at] ?? {} }));
}

/** A row, with what a record has that no column leads to, and with its empty texts where cells are empty. */
export function completed(row: unknown, record: unknown, columns: readonly Column[], depth = 0): Fields {
  const fields = new Map(isObject(row) ? Object.entries(row) : []);
  for (const [name, value] of isObject(record) ? Object.entries(record) : []) {
    const within = columns.filter((column) => pathOf(column)[depth] === name);
    const own = within.find((column) => pathOf(column).length === depth + 1);
    const isEmpty = !fields.has(name) || (own?.hasEmptyNulls && fields.get(name) === null);
    if (isEmpty && (within.length === 0 || value === "")) fields.set(name, value);
    if (within.length === 0 || own) continue;
    const group = completed(fields.get(name), value, within, depth + 1);
    if (Object.keys(group).length > 0) fields.set(name, group);
  }
  return Object.fromEntries(fields);
}

/** The edit that a row makes which is new or differs. */
export function editOf(sheet: Sheet, { content, current }: Verdict): api.Edit {
  const { type } = sheet;
  if (!current) return { type, content };
  const { fields } = optionsOf(sheet);
  const stays = ([name, value]: [string, unknown]) => fields && (!fields.includes(name) || value === "");
  const kept = Object.entries(current.content as Fields).filter(stays);
  const { owner, revision: replaces, content: before } = current;
  return { type, owner, replaces, before, content: { ...Object.fromEntries(kept), ...content } };
}

/** Groups the rows that others must sign, as `Load` proposes them: new ones apart from amendments. */
export function setsOf(verdicts: readonly Verdict[]): readonly PartySet[] {
  const sets = new Map<string, PartySet>();
  for (const { current, needs, waits_for: waitsFor } of verdicts) {
    const key = writeJson([Boolean(current), needs, waitsFor]);
    if (waitsFor) sets.set(key, { count: (sets.get(key)?.count ?? 0) + 1, waitsFor });
  }
  return [...sets.values()];
}
