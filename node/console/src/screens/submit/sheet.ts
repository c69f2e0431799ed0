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
  const paths = sheet.columns.map(pathOf);
  const ask = (contents: readonly Fields[]) => {
    const asked = rows.map(({ _revision, _owner }, at) => ({ ...contents[at], _revision, _owner }));
    return records.compare(asked, optionsOf(sheet));
  };
  let verdicts = await ask(contents);
  if (paths.some(({ length }) => length > 1)) {
    // Nodes replace a group of fields whole. The table may have only some of them, such as `address.city`.
    for (const [at, { changes = [] }] of verdicts.entries()) {
      const groups = changes.filter(({ field }) => paths.some((path) => path.length > 1 && path[0] === field));
      const before = Object.fromEntries(groups.map(({ field, from }) => [field, from]));
      contents[at] = completed(contents[at], before, paths);
    }
    verdicts = await ask(contents);
  }
  return verdicts.map((verdict, at) => ({ ...verdict, content: contents[at] ?? {} }));
}

/** A row, with what a record has that none of the paths leads to. */
function completed(row: unknown, record: unknown, paths: readonly (readonly string[])[]): Fields {
  const fields = new Map(isObject(row) ? Object.entries(row) : []);
  for (const [name, value] of isObject(record) ? Object.entries(record) : []) {
    const within = paths.flatMap(([first, ...rest]) => (first === name ? [rest] : []));
    if (within.length === 0 && !fields.has(name)) fields.set(name, value);
    if (within.length === 0 || within.some(({ length }) => length === 0)) continue;
    const group = completed(fields.get(name), value, within);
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
