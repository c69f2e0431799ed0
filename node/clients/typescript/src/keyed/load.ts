/** Compares rows with the ledger and loads them, by tasks of the client core. Repeating a load is safe. */

import { platform } from "#platform";

import type * as api from "../api.js";
import type { Audience } from "../encoding/rows.js";
import type { Member } from "../encoding/transaction.js";
import { LedgerError, type RowFault } from "../errors.js";
import type { Attachable } from "../platform.js";
import { type CoreParties, type Parties, type Per, toParties } from "../proposals/parties.js";
import { type ProposeOptions, checkReason } from "../proposals/proposals.js";
import { type Files, readAttachments } from "../submissions/upload.js";
import { type Effects, type WithCoreEffects, splitEffects } from "./effects.js";
import { type ConsentOptions, consentOf } from "./intent.js";
import { parseRecords } from "./record.js";
import type { Table } from "./table.js";
import type { Prepared, Rows } from "./task.js";

export interface CompareOptions extends ConsentOptions {
  /** A table's columns: a record keeps the fields that are neither these nor in its row. Default: rows are whole. */
  readonly fields?: readonly string[];
  /** Instead of `fields`, for columns such as `["address", "city"]`, or whose empty cells are `null`. */
  readonly columns?: readonly { readonly path: readonly string[]; readonly hasEmptyNulls?: boolean }[];
  /** Allow a row to repeat what was submitted before: an earlier revision, or a declined or corrected proposal. */
  readonly force?: boolean;
  /** The rows are meant to be public. With `force`, even those that have the keys of private records. */
  readonly publicOnly?: boolean;
  /** Allow suspicious keys. */
  readonly acceptKeys?: boolean;
  /** The version of the type that all these records get. Default: new ones get the current one, and others keep theirs. */
  readonly typeVersion?: number;
  /** For each row, the document that it was read from. It is attached if the row is private, and new or changed. */
  readonly originals?: readonly (Attachable | undefined)[];
}

export interface LoadOptions extends CompareOptions, ProposeOptions {
  /** Amend the records that differ from their rows. `named`: only by rows with `_revision`. Default: an error. */
  readonly amend?: boolean | "named";
  /** Propose the records that other people must sign. Default: they are errors, unless there are `endorsers`. */
  readonly propose?: boolean;
  /** Propose rows again that were declined. Default: the others are loaded, and `IncompleteLoad` is thrown. */
  readonly repeatDeclined?: boolean;
  /** What one proposal holds. Default: `parties`. */
  readonly per?: Per;
  /** With `privateTo`: put many rows into one transaction or proposal, as a private type does. */
  readonly batch?: boolean;
  /** Files for the only row, if it is new or differs: in Node.js also their paths. Of a public one, all members get them. */
  readonly attachments?: readonly Attachable[];
  /** Users who sign what other people must sign. */
  readonly endorsers?: readonly Member[];
  /** Gets the report so far, after each transaction. */
  readonly onProgress?: (report: Readonly<LoadReport>) => void;
}

/** What became of the rows. */
export interface LoadReport {
  new: number;
  changed: number;
  unchanged: number;
  /** Skipped: the row is as it was exported, and its record has changed since. */
  outdated: number;
  /** Skipped: the record had this content when it was cancelled. */
  cancelled: number;
  /** New or changed, but not on the ledger until people have signed. */
  proposed: number;
  /** Skipped: the same change was proposed before, and declined. */
  declined: number;
  /** Equal to the other party's record. */
  matched: number;
  /** Among `proposed` and `declined`: different from the other party's record. */
  breaks: number;
  /** Among `new` and `unchanged`: the other party's row is still missing. */
  unmatched: number;
  /** Equal to a proposal that waited for the user, and is now signed. */
  signed: number;
  /** The ids of what was committed. */
  transactions: string[];
  /** The ids of what was proposed, now or by an earlier load. */
  proposals: string[];
  /** The terms that rows have accepted by `consent` without stating them, in words. Absent if there are none. */
  acceptedTerms?: readonly string[];
  /** Organisations that an amendment newly names, but that do not get the record. Absent if there are none. */
  outsiders?: readonly string[];
}

/** What a load with `amend` and `propose` would do. */
export interface Preview extends Effects {
  /** New and changed rows have the edit that would be signed. */
  readonly rows: readonly (api.ComparedRow & { readonly edit?: api.Edit })[];
  readonly errors: readonly RowFault[];
  /** The rows that other people must sign. */
  readonly parties: readonly Parties[];
  /** Who gets the private rows that are new or changed. */
  readonly audience: readonly Audience[];
  /** Organisations that an amendment newly names, but that do not get the record. */
  readonly outsiders: readonly string[];
  /** The terms that rows would accept by `consent` without stating them, in words. Absent if there are none. */
  readonly acceptedTerms?: readonly string[];
  /** Waiting proposals that equal these rows, and would be signed. */
  readonly signs: readonly { readonly proposal: string; readonly rows: readonly number[] }[];
}

/** A result as the core gives it. */
type WithCoreTerms<Result> = Result & { readonly accepted_terms?: readonly string[] };

function renameTerms<Result>({ accepted_terms = [], ...rest }: WithCoreTerms<Result>) {
  return { ...rest, ...(accepted_terms.length > 0 && { acceptedTerms: accepted_terms }) };
}

/** A load has skipped rows whose proposals were declined. It has loaded the others, as its `report` shows. */
export class IncompleteLoad extends LedgerError {
  declare readonly report: LoadReport;

  /** @internal */
  constructor(type: string, report: LoadReport) {
    const skipped = `rows of type ${type} skipped because their proposals were declined: ${report.declined}`;
    super(`${skipped}; correct them, or give repeatDeclined`);
    // Not a plain member, so that private terms are not printed with the error.
    Object.defineProperty(this, "report", { value: report });
  }
}

export function logOutsiders(outsiders: readonly string[] = []): void {
  if (outsiders.length === 0) return;
  platform.log(`naming ${outsiders.join(", ")} in a field does not give them the record: they are no holders`);
}

function sheetOf(options: LoadOptions): object {
  const { fields, columns, force, acceptKeys, amend, batch, typeVersion } = options;
  const which = amend === "named" ? amend : amend ? "all" : "none";
  return {
    fields,
    columns,
    force: Boolean(force),
    accept_keys: Boolean(acceptKeys),
    amend: which,
    batch: Boolean(batch),
    version: typeVersion,
    ...consentOf(options),
  };
}

async function originalsOf({ originals = [] }: CompareOptions): Promise<(api.Attachment | null)[]> {
  const attachments = [];
  for (const file of originals) attachments.push(file === undefined ? null : await platform.attachmentOf(file));
  return attachments;
}

export function compare(table: Table, rows: Rows<unknown>, options: CompareOptions): Promise<api.ComparedRow[]> {
  const recordsOf = ({ ok }: { ok?: { done?: api.ComparedRow[] } }) => ok?.done?.map(({ current }) => current) ?? [];
  const parse = (step: string) => parseRecords(step, recordsOf);
  return table.run({ compare: {} }, rows, sheetOf(options), { parse });
}

export async function preview(table: Table, rows: Rows<unknown>, options: CompareOptions, signal?: AbortSignal) {
  type Answer = Omit<WithCoreEffects<Preview>, "parties"> & { parties: CoreParties[] };
  const sheet = { ...sheetOf({ ...options, amend: true }), originals: await originalsOf(options) };
  const answer = await table.run<WithCoreTerms<Answer>>({ preview: {} }, rows, sheet, { signal });
  return { ...splitEffects(renameTerms(answer)), parties: answer.parties.map(toParties) };
}

/** How a task commits and proposes its transactions, and signs those of others. */
export function deliveryOf(table: Table, options: LoadOptions, files?: Files) {
  const { session } = table;
  const { endorsers = [], replaces, reason } = options;
  const send = async (transaction: Prepared, isProposal: boolean) => {
    const original = transaction.original === undefined ? undefined : options.originals?.[transaction.original];
    const own = original ? new Map([...(files ?? []), ...(await readAttachments([original])).files]) : files;
    const signing = { endorsers, ...(own && { files: own }) };
    if (isProposal) {
      const lifetimeMs = await session.proposals.lifetimeOr(options.lifetimeMs);
      const draft = await table.draft(transaction, { ...signing, lifetimeMs });
      await session.proposals.propose(draft, { replaces, reason });
      return draft.id;
    }
    return table.commit(transaction, signing);
  };
  return { send, sign: (id: string) => session.proposals.signAndWait(id) };
}

export async function load(table: Table, rows: Rows<unknown>, options: LoadOptions): Promise<LoadReport> {
  checkReason(options);
  const { propose, per, endorsers = [], replaces } = options;
  const { attachments, files } = await readAttachments(options.attachments);
  const { send, sign } = deliveryOf(table, options, files);
  // The core leaves these counts out if they are 0, and reports each id once.
  const zeros: Partial<LoadReport> = { matched: 0, breaks: 0, unmatched: 0, signed: 0 };
  const ids = { transactions: [] as string[], proposals: [] as string[] };
  const onProgress = (report: LoadReport) => {
    ids.transactions.push(...report.transactions);
    ids.proposals.push(...report.proposals);
    options.onProgress?.({ ...zeros, ...report, ...ids });
  };
  const load = { propose: Boolean(propose), per, endorsers: endorsers.length > 0, replaces: replaces !== undefined };
  const originals = await originalsOf(options);
  const sheet = { ...sheetOf(options), attachments, originals, repeat_declined: Boolean(options.repeatDeclined) };
  const handlers = { send, sign, onProgress };
  const report = renameTerms(await table.run<WithCoreTerms<LoadReport>, LoadReport>({ load }, rows, sheet, handlers));

  logOutsiders(report.outsiders);
  const whole = { ...zeros, ...report };
  if (whole.declined > 0) throw new IncompleteLoad(table.type, whole);
  return whole;
}
