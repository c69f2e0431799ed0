/** The rows and columns of the table of what was found. */

import { type Found, type api, csv, editsIn } from "minidlt/browser";

import { inUtc } from "../../formats/comparison.js";
import { amountOf, compareDecimals, isNumber } from "../../formats/decimal.js";
import { isObject } from "../../formats/json.js";
import { privateEditOf } from "../../formats/keys.js";
import { type PrivateRow, privateRowsOf } from "../../formats/operation.js";
import { nameOf } from "../../formats/words.js";

/** A record, or a transaction that holds none that this user sees. */
export interface LedgerRow {
  readonly found: Found;
  /** The record's place in its transaction. */
  readonly index: number;
  readonly record?: unknown;
  /** Of a keyed record: what was done to it. A cancellation has no `record`. */
  readonly edit?: api.Edit;
  readonly secret?: PrivateRow;
  /** Whether a later revision has replaced it. Nodes tell that of what was searched for. */
  readonly isSuperseded?: boolean;
  /** How many more records of this transaction are not in the table. */
  readonly left: number;
}

const DEFAULT_COLUMNS = 6;
const DEEPEST = 3;

/** Returns the records of a transaction that were searched for: all, if there was no condition. */
export function rowsOf(found: Found, most = Infinity): readonly LedgerRow[] {
  const { transaction, result } = found;
  const { operation, records, revisions } = transaction;
  const [edits, secrets] = [editsIn(operation), privateRowsOf({ ...transaction.json, operation })];
  const hasRows = (operation.revise ?? operation.batch) !== undefined;
  const contents = hasRows ? [...edits.map(({ content }) => content ?? undefined), ...secrets.map(contentOf)] : records;
  const matches = hasRows ? found.edits : found.matches;
  const isHidden = operation.batch && edits.length === 0 && secrets.every(({ content }) => content === undefined);
  const places = result.status === "failed" || isHidden ? [] : matches.length > 0 ? matches : [...contents.keys()];
  if (places.length === 0) return [{ found, index: 0, left: 0 }];
  const shown = places.slice(0, most);
  const left = places.length - shown.length;
  return shown.map((index, at) => {
    const [edit, secret, status] = [edits[index], secrets[index - edits.length], revisions[at]];
    return {
      found,
      index,
      record: contents[index],
      ...(secret && { secret }),
      ...(edit && { edit }),
      ...(status && { isSuperseded: status.current > status.revision }),
      left: at === shown.length - 1 ? left : 0,
    };
  });
}

function contentOf({ terms, content }: PrivateRow): unknown {
  return privateEditOf(terms)?.is === "cancel" ? undefined : (content ?? undefined);
}

/** Returns the fields of all records, those first that most records have. Those within others are paths with dots. */
export function fieldsOf(rows: readonly LedgerRow[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const { record } of rows) {
    for (const path of pathsOf(record)) counts.set(path, (counts.get(path) ?? 0) + 1);
  }
  return [...counts].sort(([, one], [, other]) => other - one).map(([field]) => field);
}

export function defaultColumns(fields: readonly string[]): readonly string[] {
  return fields.slice(0, DEFAULT_COLUMNS).sort((one, other) => one.localeCompare(other));
}

function pathsOf(record: unknown, depth = 1): readonly string[] {
  if (!isObject(record)) return [];
  return Object.entries(record).flatMap(([name, value]) => {
    const within = depth < DEEPEST ? pathsOf(value, depth + 1) : [];
    return within.length > 0 ? within.map((path) => `${name}.${path}`) : [name];
  });
}

/** Returns the field with this name. If there is none, the name is a path with dots, as in searches. */
export function valueAt(record: unknown, field: string): unknown {
  if (!isObject(record)) return undefined;
  if (Object.hasOwn(record, field)) return record[field];
  let value: unknown = record;
  for (const name of field.split(".")) {
    if (!isObject(value) || !Object.hasOwn(value, name)) return undefined;
    value = value[name];
  }
  return value;
}

/** The column of authors. Records may have a field with any name. */
export const AUTHOR = Symbol("author");

export interface Order {
  /** A field of the records, or `AUTHOR`. */
  readonly column: string | typeof AUTHOR;
  readonly isFalling: boolean;
}

export function sorted(rows: readonly LedgerRow[], { column, isFalling }: Order): readonly LedgerRow[] {
  const valueOf = (row: LedgerRow) =>
    column === AUTHOR ? nameOf(row.found.transaction.author) : valueAt(row.record, column);
  return sortedBy(rows, valueOf, isFalling);
}

/** Sorts amounts by value, then texts, with times as instants. Rows without a value come last. */
export function sortedBy<Row>(
  rows: readonly Row[],
  valueOf: (row: Row) => unknown,
  isFalling: boolean,
): readonly Row[] {
  const keyed = rows.map((row) => {
    const value = valueOf(row);
    // Without the offset, whose sign a collation puts after the point of a fraction.
    const text = inUtc(csv.cellOf(value)).replace(/\+00:00$/, "");
    return { row, value: value ?? undefined, amount: amountOf(value), text };
  });
  // Among codes such as "01067", "99998" is a code, too.
  if (keyed.some(({ value, amount }) => !amount && value !== undefined && value !== "")) {
    for (const one of keyed) if (!isNumber(one.value)) one.amount = undefined;
  }
  type Keyed = (typeof keyed)[number];
  const rank = ({ amount, value }: Keyed) => (amount ? -1 : ["boolean", "string", "object"].indexOf(typeof value));
  const compare = (one: Keyed, other: Keyed) =>
    one.amount && other.amount
      ? compareDecimals(one.amount, other.amount)
      : rank(one) - rank(other) || one.text.localeCompare(other.text);
  return keyed
    .sort((one, other) => {
      const missing = Number(one.value === undefined) - Number(other.value === undefined);
      return missing || (isFalling ? compare(other, one) : compare(one, other));
    })
    .map(({ row }) => row);
}
