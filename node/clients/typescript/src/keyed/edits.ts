/**
 * What `Ledger.revise` takes. An edit of a record names its revision, so it has no effect if the record has changed since
 * it was read.
 */

import { type Edit, type KeyedRecord, editOf, merged } from "./record.js";

/** Creates a record. */
export function create(type: string, content: object): Edit {
  return { type, content: given(content) };
}

/** Gives a record a whole new content. */
export function amend(record: KeyedRecord<unknown>, content: object): Edit {
  return editOf(record, given(content));
}

/** Changes some fields of a record, and keeps the others. A field that is given as `undefined` is removed. */
export function set(record: KeyedRecord<unknown>, fields: object): Edit {
  return amend(record, merged(record, fields));
}

/** Cancels a record, for ever. Its key stays taken. */
export function cancel(record: KeyedRecord<unknown>): Edit {
  return editOf(record);
}

/** Without a content, an amendment would be a cancellation. */
function given(content: unknown): object {
  if (typeof content !== "object" || content === null) throw new TypeError("content: an object is expected");
  return content;
}
