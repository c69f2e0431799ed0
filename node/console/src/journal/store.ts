/**
 * Where the journal of submissions stands in this browser. What belongs to all records of one, such as attachments, is
 * written once, and the records beside it in the parts in which they were sent.
 */

import type { Kept } from "minidlt/browser";

import { rangeOf, using } from "../browser/database.js";

const JOURNAL = { database: "minidlt-journal", store: "parts" };

/** The place of a submission: the network's id, the user, and when it was begun. */
export type Place = readonly [network: string, user: string, time: number];

/** What belongs to all records of a submission. */
export interface Terms {
  /** The name of the record type. */
  readonly recordType?: string;
  /** The organisations that get the records. Without it, all members do. */
  readonly privateTo?: readonly string[];
  readonly attachments?: readonly File[];
  /** After this time, all holders destroy private records. */
  readonly keepForMs?: number;
}

/** What a person began to submit. */
export interface Heading {
  readonly time: number;
  readonly total: number;
  /** The fingerprints of all its records. Older releases did not keep them. */
  readonly prints?: readonly string[];
  /** The name of the file. */
  readonly file?: string;
  readonly terms: Terms;
}

/** A record that may be on the ledger. */
export interface SentRecord {
  readonly kept: Kept;
  readonly json: string;
  readonly print: string;
}

/** Some records, which were sent together. */
export interface Part {
  readonly at: number;
  readonly sent: Set<SentRecord>;
  /** The fingerprints of those that are on the ledger. */
  readonly committed: string[];
}

export interface StoredLog {
  readonly of: Heading;
  readonly parts: readonly Part[];
}

type JournalItem = { readonly of: Heading } | (Part & { readonly time: number });

/** Returns the submissions at a place or below it. The oldest comes first. */
export async function readLogs(place: readonly (string | number)[]): Promise<readonly StoredLog[]> {
  const rows = await using(JOURNAL, "readonly", (store) => store.getAll(rangeOf(place)) as IDBRequest<JournalItem[]>);
  return rows.flatMap((row) => {
    if (!("of" in row)) return [];
    const { of } = row;
    return { of, parts: rows.flatMap((part) => ("time" in part && part.time === of.time ? part : [])) };
  });
}

/** Writes down what is begun, in place of another submission if it is the rest of that: all of it, or nothing. */
export async function writeHeading(place: Place, { of, parts }: StoredLog, before?: Place): Promise<void> {
  await using(JOURNAL, "readwrite", (store) => {
    if (before) store.delete(rangeOf(before));
    for (const part of parts) put(store, place, part);
    return store.put({ of }, [...place]);
  });
}

export async function writePart(place: Place, part: Part): Promise<void> {
  await using(JOURNAL, "readwrite", (store) => put(store, place, part));
}

export async function remove(place: Place): Promise<void> {
  await using(JOURNAL, "readwrite", (store) => store.delete(rangeOf(place)));
}

/** Returns the places of a user's submissions, also to networks that had this address before. */
export async function placesOf(user: string): Promise<readonly Place[]> {
  const keys = await using(JOURNAL, "readonly", (store) => store.getAllKeys() as IDBRequest<unknown[][]>);
  return keys.filter((key): key is [string, string, number] => key.length === 3 && key[1] === user);
}

function put(store: IDBObjectStore, place: Place, part: Part): IDBRequest<IDBValidKey> {
  return store.put({ ...part, time: place[2] }, [...place, part.at]);
}
