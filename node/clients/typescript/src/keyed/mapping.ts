/** Reads XML and JSON documents, such as e-invoices, with the same code as `minidlt submit`. */

import { platform } from "#platform";

import { concat, toBase64 } from "../encoding/bytes.js";
import { BadRows, LedgerError } from "../errors.js";
import type { Attachable } from "../platform.js";
import { ask } from "../proofs/proof.js";
import { piecesOf } from "../proofs/statement.js";
import { route } from "../transport/connection.js";
import { type LoadOptions, type LoadReport, load } from "./load.js";
import type { Fields } from "./record.js";
import type { Table } from "./table.js";

/** A mapping refuses more, so the rest of a file is not read. */
const MAX_BYTES = 32 << 20;

export interface MappingOptions {
  /** `en16931`, `camt.053`, or the text of your own. Default: the built-in one that fits. */
  readonly mapping?: string | undefined;
  /** Members by their VAT numbers, IBANs or other identifiers. See `readParties`. */
  readonly parties?: Readonly<Record<string, string>> | undefined;
  /** Whether bank statements are loaded even if they do not add up. */
  readonly acceptStatements?: boolean | undefined;
}

export type DocumentOptions = MappingOptions & Omit<LoadOptions, "fields" | "columns" | "originals" | "attachments">;

export interface MappedRecord {
  /** The file's name and, if it has several records, the place in it. */
  readonly place: string;
  readonly value: Fields;
  /** The bytes that were read, if they are to be attached to this record. */
  readonly original: File | undefined;
}

export interface MappedDocument {
  readonly records: readonly MappedRecord[];
  /** Those that the mapping gives. A record on the ledger keeps its others. */
  readonly fields: readonly string[];
  readonly notes: readonly string[];
  /** How many values the mapping leaves out, by their paths. */
  readonly leftOut?: Readonly<Record<string, number>>;
}

/** A document cannot be read. The message has its name, the place and the cause. */
export class BadDocument extends LedgerError {
  /** If the cause is a party that `parties` lacks, its identifier. */
  unknownParty: string | undefined;
  /** If the cause is that bank statements do not add up, why they do not. */
  doubts: string | undefined;
}

interface Answer {
  readonly records: readonly Omit<MappedRecord, "original">[];
  readonly fields: readonly string[];
  readonly notes: readonly string[];
  readonly original: string | null;
  readonly attached_to: number;
  readonly left_out: Readonly<Record<string, number>>;
  readonly is_statement: boolean;
  readonly evidence: readonly unknown[];
}

interface Combination {
  readonly superfluous: readonly number[];
  readonly doubts: string | null;
}

interface Refusal {
  readonly refusal: string;
  readonly unknown_party: string | null;
}

/** Reads a table in CSV that has a column `organisation`, and others with identifiers. */
export async function readParties(table: string): Promise<Record<string, string>> {
  return (await ask({ read_parties: { table } }, TypeError)) as Record<string, string>;
}

/** Returns the records of a document, for a type with this schema. Throws `BadDocument`. No node is asked. */
export async function readDocument(
  file: Attachable,
  schema: unknown,
  options: MappingOptions = {},
): Promise<MappedDocument> {
  return new DocumentBatch(schema, options).add(file);
}

/** The documents of one load. A booking that several statements have counts once. */
export class DocumentBatch {
  readonly #schema: unknown;
  readonly #options: MappingOptions;
  readonly #documents: MappedDocument[] = [];
  /** One for each record, and `null` unless it is from a bank statement. */
  readonly #bookings: (Fields | null)[] = [];
  readonly #evidence: unknown[] = [];

  constructor(schema: unknown, options: MappingOptions = {}) {
    this.#schema = schema;
    this.#options = options;
  }

  /** Returns the records of this document alone. Throws `BadDocument`, and then adds nothing. */
  async add(file: Attachable): Promise<MappedDocument> {
    const name = typeof file === "string" ? file : file.name;
    const bytes = await bytesOf(file);
    const { mapping, parties = {} } = this.#options;
    const request = { name, bytes: toBase64(bytes), schema: this.#schema, mapping, parties };
    const answer = (await ask({ map_document: request }, TypeError)) as Answer | Refusal;
    if ("refusal" in answer) {
      throw Object.assign(new BadDocument(answer.refusal), { unknownParty: answer.unknown_party ?? undefined });
    }

    const original = answer.original === null ? undefined : new File([bytes], answer.original);
    const records = answer.records.map((record, at) => ({
      ...record,
      original: at === answer.attached_to ? original : undefined,
    }));
    const document = { records, fields: answer.fields, notes: answer.notes, leftOut: answer.left_out };

    this.#documents.push(document);
    for (const { value } of records) this.#bookings.push(answer.is_statement ? value : null);
    for (const one of answer.evidence) this.#evidence.push(one);
    return document;
  }

  /** Returns the records of all documents that were added. Throws `BadDocument` unless the statements add up. */
  async combine(): Promise<MappedDocument> {
    const documents = this.#documents;
    const request = { bookings: this.#bookings, evidence: this.#evidence };
    const { superfluous, doubts } = (await ask({ combine_statements: request }, TypeError)) as Combination;
    if (doubts !== null && !this.#options.acceptStatements) {
      throw Object.assign(new BadDocument(`${doubts}; or set acceptStatements to load them as they are`), { doubts });
    }

    const skipped = new Set(superfluous);
    const records = documents.flatMap((document) => document.records).filter((_record, row) => !skipped.has(row));

    const leftOut = new Map<string, number>();
    for (const [path, count] of documents.flatMap((document) => Object.entries(document.leftOut ?? {}))) {
      leftOut.set(path, (leftOut.get(path) ?? 0) + count);
    }

    const notes = new Set(documents.flatMap((document) => document.notes));
    const fields = new Set(documents.flatMap((document) => document.fields));
    return { records, fields: [...fields], notes: [...notes], leftOut: Object.fromEntries(leftOut) };
  }
}

async function bytesOf(file: Attachable): Promise<Uint8Array<ArrayBuffer>> {
  const pieces: Uint8Array[] = [];
  let size = 0;
  for await (const piece of typeof file === "string" ? platform.read(file) : piecesOf(file)) {
    pieces.push(piece);
    size += piece.length;
    if (size > MAX_BYTES) break;
  }
  return new Uint8Array(concat(...pieces));
}

export async function loadDocuments(
  table: Table,
  files: readonly Attachable[],
  options: DocumentOptions,
): Promise<LoadReport> {
  const type = await table.session.connection.json<{ value: { schema: unknown } }>(
    route`/v1/record-types/${table.type}`,
  );
  const batch = new DocumentBatch(type.value.schema, options);
  for (const file of files) await batch.add(file);
  const { records, fields, notes } = await batch.combine();
  for (const note of notes) platform.warn(note);

  const rows = records.map(({ value }) => value);
  try {
    return await load(table, rows, { ...options, fields, originals: records.map(({ original }) => original) });
  } catch (error) {
    if (error instanceof BadRows) error.message += `; the first is from ${records[error.faults[0]?.row ?? 0]?.place}`;
    throw error;
  }
}
