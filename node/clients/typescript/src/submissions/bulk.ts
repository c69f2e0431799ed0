/** Many records on their way. They are sent in batches, and the stream of blocks tells what is committed. */

import { platform } from "#platform";

import type * as api from "../api.js";
import { concat } from "../encoding/bytes.js";
import { parseJson } from "../encoding/json.js";
import { Expired, LedgerError, type Problem, Refused, Unanswered } from "../errors.js";
import type { Answer } from "../platform.js";
import type { Outcome } from "../queries/model.js";
import { follow } from "../queries/stream.js";
import { GatewayNotPermitted } from "../refusals.js";
import { pause } from "../support/pause.js";
import { AnySignal } from "../support/signals.js";
import type { Connection } from "../transport/connection.js";
import { refused, textOf } from "../transport/problems.js";
import type { Committed, KeepOptions, Submission } from "./submission.js";

// Of a user's 25,000 transactions that may wait for a block.
const MAX_OPEN = 10_000;
const BATCH = 500;
const BATCH_BYTES = 1 << 20;
// How long the first record of a batch waits for others at most.
const GATHER_MS = 20;
// When to send again what a node could not take yet, and what it took, but may have lost.
const PAUSE_MS = 1000;
const STALE_MS = 5000;

export interface SubmitAllOptions extends KeepOptions {
  /** The name of the records' type. */
  readonly recordType?: string;
  /** The records are meant for all members. Without this, they are refused where private records are in use. */
  readonly publicOnly?: boolean;
  /**
   * Gets each record that was not committed, and the reason. Only after `Unreachable` it may still be: wait for the
   * `submissions` of the reason. Without it, no more records are taken after the first of these. The error, which has this
   * `record`, is thrown when everything sent before is committed.
   */
  readonly onRefused?: (record: unknown, reason: Error) => void;
  readonly signal?: AbortSignal;
}

/** Yields each record when it is committed. Awaiting it gives all of them. */
export type BulkResults = AsyncGenerator<Committed, void> & PromiseLike<Committed[]>;

interface PendingRecord {
  readonly submission: Submission;
  /** Which of the records it is, from 0. */
  readonly place: number;
  /** When to send it. 0 until the caller has kept it: then it was never sent. */
  due: number;
  /** Whether a node has it, or may have. Then a refusal by another one does not say what becomes of it. */
  mayBeKnown: boolean;
  refusedSince?: number | undefined;
}

type Entry = Outcome | { readonly problem: Problem };

export class Bulk {
  readonly #connection: Connection;
  readonly #sign: (record: unknown) => Promise<Submission>;
  readonly #onRefused: SubmitAllOptions["onRefused"];
  readonly #beforeSending: SubmitAllOptions["beforeSending"];
  readonly #end = new AbortController();
  readonly #first: AnySignal;
  readonly #open = new Map<string, PendingRecord>();
  readonly #results: Committed[] = [];
  /** Settled when the caller is not about to keep anything. */
  #keeping: Promise<void> = Promise.resolve();
  /** Wakes the reader of the results. */
  #wake: () => void = () => undefined;
  /** Why no more records are taken. */
  #failure: { readonly reason: unknown } | undefined;
  #hasAll = false;
  #taken = 0;

  constructor(
    connection: Connection,
    sign: (record: unknown) => Promise<Submission>,
    { onRefused, beforeSending, signal }: SubmitAllOptions,
  ) {
    this.#connection = connection;
    this.#sign = sign;
    this.#onRefused = onRefused;
    this.#beforeSending = beforeSending;
    this.#first = new AnySignal(signal, this.#end.signal);
  }

  /** Begins to submit at once. Returns each record when it is committed. */
  start(records: Iterable<unknown> | AsyncIterable<unknown>): BulkResults {
    const work = this.#work(records).finally(() => {
      this.#end.abort();
      this.#first[Symbol.dispose]();
      this.#wake();
    });
    // The reader gets the error, as soon as there is one.
    work.catch(() => undefined);
    return awaitable(this.#read(work));
  }

  async *#read(work: Promise<void>): AsyncGenerator<Committed, void> {
    try {
      while (!this.#end.signal.aborted || this.#results.length > 0) {
        const next = this.#results.shift();
        if (next) yield next;
        else await new Promise<void>((resolve) => (this.#wake = resolve));
      }
      await work;
    } finally {
      this.#end.abort();
    }
  }

  async #work(records: Iterable<unknown> | AsyncIterable<unknown>): Promise<void> {
    const signal = this.#signal;
    try {
      const { height } = await this.#connection.json<api.Status>("/v1/status", { signal });
      await Promise.all([this.#take(records), this.#sendDue(), this.#follow(height + 1)]);
    } catch (error) {
      // The stream of blocks has no end of its own.
      if (error !== this.#end.signal.reason) {
        // Nothing more is sent, but what the caller is keeping now will be waited for as well.
        this.#end.abort();
        await this.#keeping.catch(() => undefined);
        if (error instanceof LedgerError) error.submissions = this.#unsettled;
        throw error;
      }
    }
    if (this.#failure) throw this.#failure.reason;
  }

  get #signal(): AbortSignal {
    return this.#first.signal;
  }

  /**
   * What the caller must wait for after an error. A caller who keeps what is sent knows that the others never were. Any
   * other would lose them, so they are sent when they are waited for.
   */
  get #unsettled(): readonly Submission[] {
    const all = [...this.#open.values()];
    return (this.#beforeSending ? all.filter(({ due }) => due > 0) : all).map(({ submission }) => submission);
  }

  #endIfDone(): void {
    if (this.#hasAll && this.#open.size === 0) this.#end.abort();
  }

  /** Signs the records as they come. If one is refused and nobody is told, it is the last one. */
  async #take(records: Iterable<unknown> | AsyncIterable<unknown>): Promise<void> {
    try {
      for await (const record of records) {
        await this.#submit(record);
        // Signing keeps the processor busy. Connections need their turn.
        await platform.turn();
        while (this.#open.size + this.#results.length >= MAX_OPEN) await pause(GATHER_MS, this.#signal);
        if (this.#failure || this.#signal.aborted) break;
      }
    } catch (reason) {
      this.#failure ??= { reason };
    }
    this.#hasAll = true;
    this.#endIfDone();
  }

  async #submit(record: unknown): Promise<void> {
    const place = this.#taken++;
    try {
      const submission = await this.#sign(record);
      this.#open.set(submission.id, { submission, place, due: 0, mayBeKnown: false });
    } catch (error) {
      this.#refuse(record, place, error as Error);
    }
  }

  async #sendDue(): Promise<never> {
    for (;;) {
      const now = performance.now();
      for (const batch of batches([...this.#open.values()].filter(({ due }) => due <= now))) {
        if (await this.#isKept(batch.filter(({ due }) => due === 0))) await this.#send(batch);
      }
      await pause(GATHER_MS, this.#signal);
    }
  }

  /** Has the caller keep what is sent for the first time. If this fails, the others are sent the next time. */
  async #isKept(fresh: readonly PendingRecord[]): Promise<boolean> {
    if (fresh.length === 0) return true;
    try {
      this.#keeping = Promise.resolve(this.#beforeSending?.(fresh.map(({ submission }) => submission)));
      await this.#keeping;
      for (const one of fresh) one.due = performance.now();
      return true;
    } catch (reason) {
      for (const one of fresh) this.#giveUp(one, reason as Error);
      return false;
    }
  }

  async #send(batch: readonly PendingRecord[]): Promise<void> {
    const request = {
      type: "application/cbor-seq",
      body: concat(...batch.map(({ submission }) => submission.signed.item)),
      signal: this.#signal,
      onDoubt: () => batch.forEach((one) => (one.mayBeKnown = true)),
    };
    let entries: readonly Entry[];
    try {
      entries = await this.#connection.ask("POST", "/v1/transactions", request, (answer) => entriesOf(answer, batch));
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      entries = batch.map(() => error);
    }
    entries.forEach((entry, at) => {
      const one = batch[at];
      // A block may have been faster.
      if (one === undefined || !this.#open.has(one.submission.id)) return;
      if ("problem" in entry) return this.#postpone(one, refused(entry.problem));
      one.mayBeKnown = true;
      one.refusedSince = undefined;
      one.due = performance.now() + STALE_MS;
      this.#settle(one, entry);
    });
  }

  /** Tries again what was refused, if that may help. */
  #postpone(one: PendingRecord, reason: Refused): void {
    if (!one.mayBeKnown && !reason.isTransient) return this.#giveUp(one, reason);
    const now = performance.now();
    one.refusedSince ??= now;
    one.due = now + (reason.isTransient ? PAUSE_MS : STALE_MS);
    if (now - one.refusedSince <= this.#connection.patienceMs) return;
    this.#giveUp(one, one.mayBeKnown ? one.submission.unknown(reason) : reason);
  }

  async #follow(start: number): Promise<void> {
    for await (const { frame } of follow<api.BlockIds>(
      this.#connection,
      start,
      { view: "ids" },
      { signal: this.#signal },
    )) {
      const { height, created, ids } = frame;
      for (const id of ids) {
        const one = this.#open.get(id);
        if (one) this.#settle(one, { id, status: "committed", height, position: 0, result: { status: "ok" } });
      }
      for (const one of this.#open.values()) {
        const { id, signed } = one.submission;
        if (signed.expires < created) this.#giveUp(one, new Expired(`transaction ${id} was not committed in time`));
      }
    }
  }

  #settle(one: PendingRecord, outcome: Outcome): void {
    try {
      const committed = one.submission.settle(outcome);
      if (committed === undefined) return;
      this.#open.delete(committed.id);
      this.#results.push(committed);
      this.#wake();
    } catch (error) {
      return this.#giveUp(one, error as LedgerError);
    }
    this.#endIfDone();
  }

  #giveUp(one: PendingRecord, reason: Error): void {
    this.#open.delete(one.submission.id);
    this.#refuse(one.submission.record, one.place, reason);
    this.#endIfDone();
  }

  #refuse(record: unknown, place: number, reason: Error): void {
    if (this.#onRefused) this.#onRefused(record, reason);
    else this.#failure ??= { reason: about(record, place, reason) };
  }
}

/** Without `then`, `await` would return at once, and a program could end before anything is sent. */
function awaitable(results: AsyncGenerator<Committed, void>): BulkResults {
  let all: Promise<Committed[]> | undefined;
  const then: BulkResults["then"] = (resolve, reject) => (all ??= collect(results)).then(resolve, reject);
  return Object.assign(results, { then });
}

async function collect(results: AsyncIterable<Committed>): Promise<Committed[]> {
  const all = [];
  for await (const one of results) all.push(one);
  return all;
}

/** Has an error say which record it is about, unless it comes from the caller's own functions. */
function about(record: unknown, place: number, reason: Error): Error {
  if (!(reason instanceof LedgerError || reason instanceof TypeError)) return reason;
  const { message, stack } = reason;
  // Nodes count the records of a transaction, and each of these has one.
  const { title, errors = [] }: Problem = reason instanceof Refused ? reason.problem : {};
  const own = errors.flatMap((one) => (one.index === 0 ? [`at ${one.field ?? "/"}: ${one.message}`] : []));
  reason.message = `records[${place}]: ${own.length > 0 ? `${title}: ${own.join("; ")}` : message}`;
  reason.stack = stack?.replace(message, () => reason.message) ?? reason.message;
  // Not a plain member, so that it is not printed with the error: it may be long.
  return Object.defineProperty(reason, "record", { value: record });
}

/** Returns what became of each. Throws if another node should be asked. */
function entriesOf(answer: Answer, batch: readonly PendingRecord[]): readonly Entry[] {
  const { transactions } = parseJson(textOf(answer)) as api.Submitted;
  const isSound = transactions.every((entry, at) => "problem" in entry || entry.id === batch[at]?.submission.id);
  if (!isSound || transactions.length !== batch.length) {
    throw new Unanswered(`${answer.node} answered about other transactions`);
  }
  // They are all of one author, and another node may be its gateway.
  const [first] = transactions;
  const reason = first && "problem" in first ? refused(first.problem, undefined, answer.node) : undefined;
  if (reason instanceof GatewayNotPermitted) throw reason;
  return transactions;
}

function* batches(list: readonly PendingRecord[]): Generator<readonly PendingRecord[], void> {
  let [begin, bytes] = [0, 0];
  for (const [at, { submission }] of list.entries()) {
    const size = submission.signed.item.length;
    if (at - begin === BATCH || (at > begin && bytes + size > BATCH_BYTES)) {
      yield list.slice(begin, at);
      [begin, bytes] = [at, 0];
    }
    bytes += size;
  }
  if (begin < list.length) yield list.slice(begin);
}
