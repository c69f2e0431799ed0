/** Reads dropped files: documents, and perhaps their mapping and a table of parties. */

import { BadDocument, type MappedRecord, readDocument, readParties } from "minidlt/browser";

import type { Parties } from "./parties.js";

/** Limit: most bytes of all files, which must fit into the page's memory. */
const MAX_BYTES = 128 << 20;
const MAPPING = /\.ya?ml$/i;
const TABLE = /\.[ct]sv$/i;

export interface Reading {
  readonly records: (MappedRecord & { readonly file: File })[];
  readonly refusals: { readonly file: File; readonly error: BadDocument }[];
  readonly fields: Set<string>;
  readonly notes: string[];
}

interface ReadingOptions {
  readonly schema: unknown;
  /** A table among the files adds to them. */
  readonly known: Parties;
  readonly onProgress: (files: number) => void;
  readonly signal: AbortSignal;
}

export function areDocuments(files: readonly File[]): boolean {
  return files.length > 1 || files.some(({ name }) => /\.(xml|pdf)$/i.test(name) || MAPPING.test(name));
}

export async function readAll(
  files: readonly File[],
  { schema, known, onProgress, signal }: ReadingOptions,
): Promise<Reading> {
  if (files.reduce((bytes, { size }) => bytes + size, 0) > MAX_BYTES) {
    throw new Error("These files have more than 128 MiB. Choose fewer, or use the command minidlt submit.");
  }
  const documents = files.filter(({ name }) => !MAPPING.test(name) && !TABLE.test(name));
  if (documents.length === 0) throw new Error("Add XML or JSON documents. Sheets are submitted one at a time.");
  const mapping = await files.findLast(({ name }) => MAPPING.test(name))?.text();
  const table = await files.findLast(({ name }) => TABLE.test(name))?.text();
  const parties = { ...known, ...(table !== undefined && (await readParties(table))) };
  const reading: Reading = { records: [], refusals: [], fields: new Set(), notes: [] };
  for (const [done, file] of documents.entries()) {
    signal.throwIfAborted();
    onProgress(done);
    try {
      const { records, fields, notes } = await readDocument(file, schema, { mapping, parties });
      for (const record of records) reading.records.push({ ...record, file });
      for (const field of fields) reading.fields.add(field);
      reading.notes.push(...notes);
    } catch (error) {
      if (!(error instanceof BadDocument)) throw error;
      reading.refusals.push({ file, error });
    }
  }
  return reading;
}
