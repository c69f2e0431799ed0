/** Reads dropped files: documents, and perhaps their mapping and a table of parties. */

import { BadDocument, DocumentBatch, type MappedDocument, type MappedRecord, readParties } from "minidlt/browser";

import type { Parties } from "./parties.js";

/** Limit: most bytes of all files, which must fit into the page's memory. */
const MAX_BYTES = 128 << 20;
const MAPPING = /\.ya?ml$/i;
const TABLE = /\.[ct]sv$/i;

interface Refusal {
  readonly file: File;
  readonly error: BadDocument;
}

export interface Reading extends MappedDocument {
  readonly records: (MappedRecord & { readonly file: File })[];
  readonly refusals: Refusal[];
}

interface ReadingOptions {
  readonly schema: unknown;
  /** A table among the files adds to them. */
  readonly known: Parties;
  readonly acceptStatements: boolean;
  readonly onProgress: (files: number) => void;
  readonly signal: AbortSignal;
}

export function areDocuments(files: readonly File[]): boolean {
  return files.length > 1 || files.some(({ name }) => /\.(xml|pdf)$/i.test(name) || MAPPING.test(name));
}

export async function readAll(
  files: readonly File[],
  { schema, known, acceptStatements, onProgress, signal }: ReadingOptions,
): Promise<Reading> {
  if (files.reduce((bytes, { size }) => bytes + size, 0) > MAX_BYTES) {
    throw new Error("These files have more than 128 MiB. Choose fewer, or use the command minidlt submit.");
  }
  const documents = files.filter(({ name }) => !MAPPING.test(name) && !TABLE.test(name));
  if (documents.length === 0) throw new Error("Add XML or JSON documents. Sheets are submitted one at a time.");
  const mapping = await files.findLast(({ name }) => MAPPING.test(name))?.text();
  const table = await files.findLast(({ name }) => TABLE.test(name))?.text();
  const parties = { ...known, ...(table !== undefined && (await readParties(table))) };

  const batch = new DocumentBatch(schema, { mapping, parties, acceptStatements });
  const refusals: Refusal[] = [];
  const sources = new Map<MappedRecord, File>();
  for (const [done, file] of documents.entries()) {
    signal.throwIfAborted();
    onProgress(done);
    try {
      const document = await batch.add(file);
      for (const record of document.records) sources.set(record, file);
    } catch (error) {
      if (!(error instanceof BadDocument)) throw error;
      refusals.push({ file, error });
    }
  }

  // A refused file leaves a gap, so its own cause comes first.
  const combined = await batch.combine().catch((error: unknown): MappedDocument => {
    if (refusals.length === 0 || !(error instanceof BadDocument)) throw error;
    return { records: [], fields: [], notes: [] };
  });
  const records = combined.records.map((record) => ({ ...record, file: sources.get(record)! }));
  return { ...combined, records, refusals };
}
