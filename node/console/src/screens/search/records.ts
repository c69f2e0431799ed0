/** Finds records: by key and in indexed fields with the node's help, and by a part of any value here. */

import { type api, writeJson } from "minidlt/browser";

import { isObject, textOf } from "../../formats/json.js";
import { beginningWith, canEqual } from "../../ledger/field-values.js";
import { pagesOf, recordPages } from "../../ledger/lookups.js";
import { getIfThere } from "../../ledger/requests.js";
import type { RecordType } from "../../registry/record-types.js";
import type { Hit, Question } from "./hits.js";

/** Limit: most records of an answer that the node has chosen. */
const FOUND = 20;
/** Limit: most records, and most transactions, that one request brings to be looked through here. */
const READ = { records: 1000, transactions: 100 };

/** By their keys, or the beginnings of these. */
export function byKey(text: string, type: RecordType, organisations: readonly string[]): readonly Question[] {
  const [field, ...others] = type.keyed?.key ?? [];
  if (field === undefined) return [];
  const about = `the keys of ${type.title}`;
  if (others.length > 0) return [{ about, isDecisive: true, ask: (signal) => byName(text, type, signal) }];
  const owner = type.keyed?.common ? undefined : organisations.find((name) => text.endsWith(`@${name}`));
  const typed = owner ? text.slice(0, -owner.length - 1) : text;
  // Most keys are in capitals, and most people type none.
  const keys = [...new Set([typed, typed.toUpperCase()])];
  const conditions = keys
    .map((key) => beginningWith(field, fieldOf(type, field), key))
    .filter((one) => one !== undefined);
  if (/^-?\d+$/.test(typed) || conditions.length === 0) conditions.push([equals(field, typed)]);
  const hitOf = (record: api.KeyedRecord): Hit => ({ is: "record", record, type, isExact: keys.includes(record.key) });
  return conditions.map((where) => ({
    about,
    isDecisive: true,
    ask: recordPages(type.name, { where, owner, cancelled: true, limit: FOUND }, hitOf),
  }));
}

/** A key of several fields has no index but its whole name. */
async function byName(name: string, type: RecordType, signal: AbortSignal) {
  const path = `/v1/records/${type.name}/${encodeURIComponent(name)}?private=true`;
  const record = name.includes("/")
    ? await getIfThere<api.KeyedRecord>(path, signal, [400, 403, 404, 409, 422])
    : undefined;
  const hits: Hit[] = record ? [{ is: "record", record, type, isExact: !record.other_owners?.length }] : [];
  return { hits };
}

/** By the whole value of a field that the type has an index for. */
export function byIndex(text: string, type: RecordType): readonly Question[] {
  const indexed = new Set([...Object.keys(type.keyed?.references ?? {}), ...(type.indexes ?? [])]);
  const fields = [...indexed].filter((field) => canEqual(fieldOf(type, field), text));
  if (!type.keyed) return fields.map((field) => byNodeIndex(text, field, type.name));
  return fields.map((field) => ({
    about: `${type.title} by ${fieldOf(type, field)?.title ?? field}`,
    ask: recordPages(type.name, { where: equals(field, text), limit: FOUND }, (record): Hit => {
      return { is: "record", record, type, field: field.split(".")[0]! };
    }),
  }));
}

/** The same for records without a key. */
export function byNodeIndex(text: string, field: string, type?: string): Question {
  const query = { where: equals(field, text), type, operation: "record", order: "desc", limit: FOUND };
  const hitsOf = ({ transaction, matches: [at = 0] }: api.FoundTransaction): Hit => {
    return { is: "transaction", transaction, record: transaction.operation.record?.contents[at] };
  };
  const pick = ({ transactions }: api.FoundTransactions) => ({ hits: transactions.map(hitsOf) });
  return { about: `the records by ${field}`, ask: pagesOf("/v1/transactions", query, pick) };
}

function fieldOf({ fields }: RecordType, name: string) {
  return fields.find(({ path }) => path === name);
}

/** Without quotation marks, a number matches the same text, too. */
function equals(field: string, text: string): string {
  return `${field}:eq:${/^-?\d+(\.\d+)?$/.test(text) ? text : writeJson(text)}`;
}

/** By a part of the key or of any value. */
export function byReading(text: string, type: RecordType): readonly Question[] {
  const hitOf = (record: api.KeyedRecord): Hit | undefined => {
    if (holds(record.key, text)) return { is: "record", record, type };
    const [field] =
      Object.entries(isObject(record.content) ? record.content : {}).find(([, one]) => holds(one, text)) ?? [];
    return field === undefined ? undefined : { is: "record", record, type, field };
  };
  const ask = recordPages(type.name, { limit: READ.records }, hitOf);
  return type.keyed ? [{ about: `the records of ${type.title}`, ask }] : [];
}

/** The same for what only transactions have: records without a key. The newest come first. */
export function byReadingTransactions(text: string): readonly Question[] {
  const hitsOf = ({ transaction, result }: api.FoundTransaction): readonly Hit[] => {
    const { operation, content } = transaction;
    if (operation.private?.keyed) return [];
    const record = (operation.record?.contents ?? [content]).find((one) => holds(one, text));
    return record === undefined || result.status === "failed" ? [] : [{ is: "transaction", transaction, record }];
  };
  const pick = ({ transactions }: api.FoundTransactions) => ({
    hits: transactions.flatMap(hitsOf),
    read: transactions.length,
  });
  const ask = (operation: string) =>
    pagesOf("/v1/transactions", { operation, order: "desc", limit: READ.transactions }, pick);
  return [
    { about: "the transactions of records without a key", ask: ask("record") },
    { about: "the private records without a key", ask: ask("private") },
  ];
}

/** A text matches by any part and in any case, all else only as a whole. */
function holds(value: unknown, text: string): boolean {
  if (typeof value === "string") return value.toLowerCase().includes(text.toLowerCase());
  if (value === null || value === undefined) return false;
  return typeof value === "object" ? Object.values(value).some((one) => holds(one, text)) : textOf(value) === text;
}
