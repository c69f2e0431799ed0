/**
 * Loads rows. The node judges them, so no journal is needed, and repeating is safe.
 *
 * ```text
 * compare all ─ a fault? ─▶ BadRows
 *      ▲      └───────────▶ submit or propose in parts ─ conflicts? ─┐
 *      └──────────────────────────── the rows of those parts ◀───────┘
 * ```
 */

import type { Member } from "../encoding/transaction.js";
import { BadRows, LedgerError } from "../errors.js";
import type { Attachable } from "../platform.js";
import { type ProposeOptions, checkReplacement } from "../proposals/proposals.js";
import type { Submission } from "../submissions/submission.js";
import { batchesOf } from "./order.js";
import {
  type Change,
  type CompareOptions,
  type Comparison,
  type Per,
  type Row,
  changeOf,
  cutOf,
  faultsOf,
  waitsFor,
} from "./sheet.js";
import { type Table, isConflict, isOversized } from "./table.js";

/** Limit: rows are compared again after conflicts until so many rounds have settled none of them. */
const IDLE_ROUNDS = 4;
/** Limit: most transactions with private records that are on their way. Public ones go in turn: they may name others. */
const PRIVATE_AT_ONCE = 100;

export interface LoadOptions extends CompareOptions, ProposeOptions {
  /** Amend the records that differ from their rows. Default: such a row is a fault. */
  readonly amend?: boolean;
  /** Propose the records that other people must sign. Default: they are faults, unless there are `endorsers`. */
  readonly propose?: boolean;
  /** What one proposal holds. Default: `parties`. A private record always has its own. */
  readonly per?: Per;
  /** Files for the only row, if it is new or differs: in Node.js also their paths. Of a public one, all members get them. */
  readonly attachments?: readonly Attachable[];
  /** Users who sign what other people must sign. */
  readonly endorsers?: readonly Member[];
  /** Gets the report so far, after each transaction. */
  readonly onProgress?: (report: Readonly<LoadReport>) => void;
}

/** What became of the rows. Each is counted once. */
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
  /** The ids of what was committed. */
  transactions: string[];
  /** The ids of what was proposed. */
  proposals: string[];
}

/** The changes of one transaction. */
type Part = readonly Change[];

export class Load {
  readonly #report: LoadReport = {
    new: 0,
    changed: 0,
    unchanged: 0,
    outdated: 0,
    cancelled: 0,
    proposed: 0,
    transactions: [],
    proposals: [],
  };
  readonly #sent: [Part, Submission][] = [];
  /** The rows of this round that have met a conflict, and the last of these. */
  #again: Row[] = [];
  #conflict: unknown = new LedgerError("the node does not have the holders' secret yet; load the rows again");
  /** The proposal that is still to be replaced. */
  #replacement: Pick<ProposeOptions, "replaces" | "reason">;

  constructor(
    readonly table: Table,
    readonly options: LoadOptions,
  ) {
    this.#replacement = { replaces: options.replaces, reason: options.reason };
  }

  async run(rows: readonly Row[]): Promise<LoadReport> {
    const { fields, insist, acceptKeys, amend = false, propose = false, endorsers = [], attachments } = this.options;
    if (attachments && rows.length !== 1) {
      throw new TypeError("attachments belong to a single record: give one row");
    }
    const seen = new Map<number, number | undefined>();
    for (let left = rows, idle = 0; left.length > 0; left = this.#again) {
      const compared = await this.table.compare(left, { fields, insist, acceptKeys });
      const faults = faultsOf(compared, { amend, askPeople: propose || endorsers.length > 0 });
      for (const { at, verdict } of compared) {
        const { status, name, current, changes = [] } = verdict;
        if (!seen.has(at)) seen.set(at, current?.revision);
        if (status !== "changed" || !amend || seen.get(at) === current?.revision) continue;
        faults.push({ row: at, name, kind: "stale-revision", detail: "somebody has changed it meanwhile", changes });
      }
      if (faults.length > 0) throw new BadRows(faults, this.table.holders !== undefined);
      this.#again = [];
      await this.#round(this.#plan(compared));
      if (this.#again.length === left.length && ++idle === IDLE_ROUNDS) throw this.#conflict;
    }
    return this.#report;
  }

  /** Counts the rows that are skipped, and returns the others. Rows that need different signatures are apart. */
  #plan(compared: readonly Comparison[]): Part[] {
    const changes: Change[] = [];
    for (const one of compared) {
      const { status } = one.verdict;
      if (status === "new" || status === "changed") changes.push(changeOf(this.table.type, one, this.options.fields));
      else if (status !== "refused") this.#report[status]++;
    }
    const parts = batchesOf(changes).flatMap((batch) => {
      if (this.table.holders) return batch.flat().map((change) => [change]);
      const per = this.#isProposed(batch.flat()) ? this.options.per : "parties";
      return cutOf(batch, per, (group) => group.map(({ edit }) => edit)).map((part) => part.flat());
    });
    checkReplacement(this.#replacement, parts.filter((part) => this.#isProposed(part)).length);
    return parts;
  }

  #isProposed(part: Part): boolean {
    return this.options.propose === true && waitsFor(part) !== "";
  }

  async #round(parts: readonly Part[]): Promise<void> {
    const { holders } = this.table;
    if (holders && parts.flat().some(({ verdict }) => !verdict.private)) {
      this.#again = parts.flat();
      return this.table.makeSecret(holders);
    }
    for (const part of parts) await this.#send(part);
    await this.#settle();
  }

  async #send(part: Part): Promise<void> {
    // Without the rows that failed, a key could mean another organisation's record.
    const mustWait = this.#again.length > 0 && part.some(({ verdict }) => verdict.follows);
    if (mustWait) return this.#putOff(part, this.#conflict);
    const { endorsers = [], attachments } = this.options;
    const how = { endorsers: waitsFor(part) ? endorsers : [], ...(attachments && { attachments }) };
    try {
      if (this.#isProposed(part)) await this.#propose(part, how);
      else this.#sent.push([part, await this.table.start(part, how)]);
    } catch (error) {
      if (!isOversized(error) || part.length === 1 || this.#replacement.replaces) return this.#putOff(part, error);
      await this.#send(part.slice(0, part.length >> 1));
      await this.#send(part.slice(part.length >> 1));
    }
    if (this.#sent.length >= (this.table.holders ? PRIVATE_AT_ONCE : 1)) await this.#settle();
  }

  async #propose(part: Part, how: Pick<LoadOptions, "endorsers" | "attachments">): Promise<void> {
    const { proposals } = this.table.session;
    const draft = await this.table.draft(part, {
      ...how,
      lifetimeMs: await proposals.lifetimeOr(this.options.lifetimeMs),
    });
    await proposals.propose(draft, this.#replacement);
    this.#replacement = {};
    this.#report.proposals.push(draft.id);
    this.#report.proposed += part.length;
    this.options.onProgress?.(this.#report);
  }

  /** Waits for all that was sent. */
  async #settle(): Promise<void> {
    for (const [part, submission] of this.#sent.splice(0)) {
      const committed = await submission.committed().catch((error: unknown) => this.#putOff(part, error));
      if (!committed) continue;
      this.#report.transactions.push(committed.id);
      for (const { edit } of part) this.#report[edit.replaces ? "changed" : "new"]++;
      this.options.onProgress?.(this.#report);
    }
  }

  /** Leaves rows for the next round if they have met a conflict. Throws any other error. */
  #putOff(part: Part, error: unknown): undefined {
    if (!isConflict(error)) throw error;
    this.#conflict = error;
    this.#again.push(...part);
  }
}
