/** Records with a key, as nodes tell them. */

import type * as api from "../api.js";
import { parseJson, parseWithFloats } from "../encoding/json.js";
import { jsonOf } from "../encoding/values.js";

/** The fields of a record. */
export type Fields = Readonly<Record<string, unknown>>;

/** One revision of a record with a key. */
export type KeyedRecord<Content = Fields> = Omit<api.KeyedRecord, "content" | "holders"> & {
  readonly content: Content;
  /** Only of a private record. */
  readonly holders?: readonly string[];
};

/** The edit of a private record has its `holders`, and is never published. */
export type Edit = api.Edit & { readonly holders?: readonly string[] };

/** How to get the content of each record that was read, with `5.0` apart from `5`. */
const originals = new WeakMap<object, () => unknown>();

export type RecordsOf<Answer> = (answer: Answer) => readonly (api.KeyedRecord | null | undefined)[];

/** Reads an answer, and remembers the contents of its records as they were written. */
export function parseRecords<Answer>(text: string, recordsOf: RecordsOf<Answer>): Answer {
  const answer = parseJson(text) as Answer;
  let exact: ReturnType<typeof recordsOf> | undefined;
  for (const [at, record] of recordsOf(answer).entries()) {
    if (!record) continue;
    originals.set(record, () => (exact ??= recordsOf(parseWithFloats(text) as Answer))[at]?.content);
  }
  return answer;
}

/** Returns the edit that gives a record this content, or without one cancels it. */
export function editOf(record: KeyedRecord<unknown>, content?: object): Edit {
  const { type, owner, revision: replaces, holders } = record;
  return {
    type,
    owner,
    replaces,
    before: originalOf(record),
    ...(holders && { holders }),
    ...(content !== undefined && { content }),
  };
}

/** Returns a record's content with these fields on top. */
export function merged(record: KeyedRecord<unknown>, fields: object): Fields {
  return { ...originalOf(record), ...(jsonOf(fields, "") as object) };
}

/** Returns a record's content as the ledger has it. Of a record that the program has copied, its `content`. */
function originalOf(record: KeyedRecord<unknown>): Fields {
  return (originals.get(record)?.() ?? record.content) as Fields;
}
