/** The rows that are to be loaded, and what a node says of them. */

import type * as api from "../api.js";
import { askedJson, parseJson, writeJson } from "../encoding/json.js";
import { isBytes } from "../encoding/values.js";
import type { RowFault } from "../errors.js";
import { type Fields, editOf, merged } from "./record.js";

/** Limit: most rows in one request or transaction. */
const PART_ROWS = 1000;
/** Limit: most characters of JSON in one request or transaction. In UTF-8, each may take three bytes. */
const PART_CHARACTERS = 256 << 10;

export type Rows<Content> = Iterable<Content> | AsyncIterable<Content>;

/** What one proposal holds: the rows that need the same people, or one row. */
export type Per = "parties" | "row";

export interface CompareOptions {
  /** A table's columns: a record keeps the fields that are neither these nor in its row. Default: rows are whole. */
  readonly fields?: readonly string[];
  /** Allow a row to bring an earlier revision back, to have a suspicious key, or to publish a private record. */
  readonly insist?: boolean;
  /** Allow suspicious keys, and nothing else that `insist` allows. */
  readonly acceptKeys?: boolean;
}

export interface Row {
  /** Its place among the rows, from 0. */
  readonly at: number;
  readonly asked: api.SheetRow;
}

export interface Comparison extends Row {
  readonly verdict: api.ComparedRow;
}

/** A row that is new or changed. */
export interface Change extends Comparison {
  readonly edit: api.Edit;
}

/** Copies records. */
export async function readRecords(given: Rows<unknown>): Promise<unknown[]> {
  // Each character or byte would be a row.
  if (typeof given === "string" || isBytes(given)) throw new TypeError("a list of rows is expected: parse it");
  const copies: unknown[] = [];
  for await (const one of given) copies.push(parseJson(askedJson(one, `rows[${copies.length}]`)));
  return copies;
}

/** Copies rows, and takes `_revision` and `_owner` out of their contents. */
export async function readRows(given: Rows<unknown>): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [at, copy] of (await readRecords(given)).entries()) {
    if (typeof copy !== "object" || copy === null || Array.isArray(copy)) {
      throw new TypeError(`rows[${at}]: an object with fields is expected`);
    }
    const { _revision: revision, _owner: owner, ...content } = copy as { _revision?: number; _owner?: string };
    // In an export, the cells of a new row are empty.
    rows.push({ at, asked: { content, ...(revision && { revision }), ...(owner && { owner }) } });
  }
  return rows;
}

/** Returns why rows are not to be loaded. */
export function faultsOf(compared: readonly Comparison[], may: { amend: boolean; askPeople: boolean }): RowFault[] {
  const faults: RowFault[] = [];
  const first = new Map<string | null, number>();
  const names = new Set(compared.map(({ verdict }) => verdict.name));
  for (const { at, verdict } of compared) {
    const { name, status, refusal, changes = [], awaits = [] } = verdict;
    const missing = awaits.find((awaited) => !names.has(awaited));
    const fault = (kind: string, detail: string) => faults.push({ row: at, name, kind, detail, changes });
    const earlier = first.get(name);
    const people = verdict.waits_for;
    if (earlier === undefined && name !== null) first.set(name, at);
    if (earlier !== undefined) fault("bad-record-key", `rows[${earlier}] has the same key`);
    else if (refusal) fault(refusal.kind, refusal.detail);
    else if (name === null) fault("wrong-operation", "its type has no key; use submit");
    else if (missing) fault("bad-reference", `it names ${missing}, which is neither on the ledger nor in a row`);
    else if (status === "changed" && !may.amend) fault("record-exists", "the record differs; to amend it, give amend");
    else if (people && !may.askPeople) fault("policy-not-met", `it needs ${people}; give propose or endorsers`);
  }
  return faults;
}

/** Returns a text that is the same for rows that need the same signatures. */
export function signersOf(one: Comparison): string {
  return JSON.stringify([one.verdict.needs ?? [], waitsFor([one])]);
}

/** Groups rows that need the same signatures. */
export function byParties<One extends Comparison>(rows: readonly One[]): One[][] {
  const groups = new Map<string, One[]>();
  for (const one of rows) {
    const signers = signersOf(one);
    const group = groups.get(signers) ?? [];
    groups.set(signers, group);
    group.push(one);
  }
  return [...groups.values()];
}

/** Returns the people whose signatures a group of rows needs, in words. It is empty if it needs nobody's. */
export function waitsFor([first]: readonly Comparison[]): string {
  return first?.verdict.waits_for ?? "";
}

/** Cuts a group of rows into those of each transaction. */
export function cutOf<Item>(group: readonly Item[], per: Per = "parties", sent: (item: Item) => unknown): Item[][] {
  if (per !== "parties" && per !== "row") throw new TypeError('per: "parties" or "row" is expected');
  return per === "row" ? group.map((one) => [one]) : [...partsOf(group, sent)];
}

/** Returns a row with its edit. What is new in that is the user's, whatever the node says. */
export function changeOf(type: string, one: Comparison, fields: readonly string[] | undefined): Change {
  const [given, current] = [one.asked.content as Fields, one.verdict.current];
  if (!current) return { ...one, edit: { type, content: given } };
  const kept = Object.entries(current.content as Fields).filter(([field]) => one.verdict.kept?.includes(field));
  const row = { ...given, ...Object.fromEntries(kept) };
  // An empty cell may stand for an empty text.
  const filled = fields?.filter((field) => (current.content as Fields)[field] !== "");
  const emptied = Object.fromEntries(filled?.map((field) => [field, undefined]) ?? []);
  return { ...one, edit: { ...editOf(current, fields ? merged(current, { ...emptied, ...row }) : row), type } };
}

/** Cuts a list into parts of which each fits into a request. */
export function* partsOf<Item>(items: readonly Item[], sent: (item: Item) => unknown): Generator<Item[], void> {
  let [part, characters]: [Item[], number] = [[], 0];
  for (const item of items) {
    const size = writeJson(sent(item)).length;
    if (part.length === PART_ROWS || (part.length > 0 && characters + size > PART_CHARACTERS)) {
      yield part;
      [part, characters] = [[], 0];
    }
    part.push(item);
    characters += size;
  }
  if (part.length > 0) yield part;
}
