/** Submits a signed transaction, and waits until it is committed. */

import type * as api from "../api.js";
import { parseJson } from "../encoding/json.js";
import { type Signed, networkIn } from "../encoding/transaction.js";
import { Expired, Failed, LedgerError, Refused, Rejected, Unanswered, Unreachable } from "../errors.js";
import type { Answer } from "../platform.js";
import type { Proof } from "../proofs/proof.js";
import type { Outcome } from "../queries/model.js";
import { ExpiredTransaction, NotFound, WrongNetwork } from "../refusals.js";
import { known } from "../support/option-names.js";
import { pause } from "../support/pause.js";
import { AnySignal } from "../support/signals.js";
import { type Connection, type Request, route } from "../transport/connection.js";
import { textOf } from "../transport/problems.js";
import { type Custody, type Kept, checkpointOf } from "./checkpoint.js";
import { withUploads } from "./upload.js";

// A node waits so long for a commit before it answers.
const WAIT_MS = 20_000;
const TIMEOUT_MS = 120_000;
// The longest time that a timer takes, 24 days.
const MAX_TIMEOUT_MS = 2 ** 31 - 1;
// How long to give a node that has not seen the last blocks yet.
const BEHIND_MS = 1000;
// Clocks of members differ by less.
const CLOCK_WINDOW_MS = 30_000;

declare module "../errors.js" {
  interface LedgerError {
    /**
     * What may still be committed: `committed()` of each sends the same bytes again, and waits.
     *
     * A record that is submitted anew instead may be on the ledger twice.
     */
    get submissions(): readonly Submission[];
    /** @internal */
    set submissions(submissions: readonly Submission[]);
  }
}

/** Fetches the receipt of a transaction that was committed. */
export type Receipts = (transaction: string) => Promise<Proof>;

/** A transaction that is on the ledger for good. */
export class Committed {
  readonly #receipts: Receipts;

  constructor(
    readonly id: string,
    /** The block. */
    readonly height: number,
    /** What came of it; for a contract's call also what it returned. */
    readonly result: api.Result,
    /** What was submitted: the record, or the operation. */
    readonly record: unknown,
    receipts: Receipts,
  ) {
    this.#receipts = receipts;
  }

  /** Returns the proof that it was committed, which anybody can check who has the genesis file. */
  receipt(): Promise<Proof> {
    return this.#receipts(this.id);
  }
}

export interface KeepOptions {
  /**
   * Gets what was signed before it is sent for the first time, and is waited for. If it throws, none of that is sent.
   *
   * Store the `kept` of each submission, and `Ledger.resume` goes on with it after your program has ended. What it did not
   * get was never sent, and is not among the `submissions` of an error.
   */
  readonly beforeSending?: (submissions: readonly Submission[]) => Promise<void> | void;
}

/** How to wait. */
export interface WaitOptions {
  /** Default: 2 minutes. */
  readonly timeoutMs?: number;
  /** Ends the waiting. The transaction may be committed all the same. */
  readonly signal?: AbortSignal;
}

/** A signed transaction on its way. It may be sent as often as needed: it is committed at most once. */
export class Submission {
  readonly #connection: Connection;
  readonly #receipts: Receipts;
  readonly #custody: Custody | undefined;
  #mayBeKnown = false;

  /** @internal */
  constructor(
    /** @internal */
    readonly signed: Signed,
    connection: Connection,
    receipts: Receipts,
    /** What was submitted: the record, or the operation. */
    readonly record: unknown,
    custody?: Custody,
  ) {
    this.#connection = connection;
    this.#receipts = receipts;
    this.#custody = custody;
  }

  get id(): string {
    return this.signed.id;
  }

  /** What `Ledger.resume` makes this submission of again. It holds what was signed, and no key. */
  get kept(): Kept {
    return checkpointOf(this.signed, this.#custody);
  }

  /**
   * Sends it until a node has taken it; that of a private record only to a holder.
   *
   * @internal
   */
  async start({ beforeSending }: KeepOptions = {}): Promise<this> {
    await beforeSending?.([this]);
    try {
      await this.#post();
    } catch (error) {
      if (error instanceof Unreachable || this.#mayBeKnown) throw this.unknown(error);
      throw error;
    }
    return this;
  }

  /**
   * Waits until it is on the ledger.
   *
   * Throws `Failed` if it changed nothing, `Expired` or `Rejected` if it will never be committed, and `Unreachable` if
   * this is not known in time. Then you can wait again.
   */
  async committed(options: WaitOptions = {}): Promise<Committed> {
    const { timeoutMs = TIMEOUT_MS, signal } = known(options, { timeoutMs: true, signal: true });
    const end = performance.now() + timeoutMs;
    const limit = AbortSignal.timeout(Math.min(Math.ceil(timeoutMs), MAX_TIMEOUT_MS));
    using first = new AnySignal(signal, limit);
    let reason: unknown;
    try {
      while (performance.now() < end) {
        const rest = Math.max(1, Math.trunc(end - performance.now()));
        const to = { signal: first.signal, patienceMs: rest };
        const query = { wait: "committed", timeout: `${Math.min(WAIT_MS, rest)}ms` };
        try {
          const committed = this.settle(await this.#post({ ...to, query }));
          if (committed !== undefined) return committed;
        } catch (error) {
          // A node may have it, whatever another one says.
          if (!(error instanceof Refused)) throw error;
          reason = error;
          // This node first: it also refuses what was committed just now, and others may be behind.
          const committed = await this.#lookUp(to, error);
          if (committed !== undefined) return committed;
          if (error.node !== undefined) this.#connection.leave(error.node);
        }
      }
    } catch (error) {
      if (!(error instanceof Unreachable || error === limit.reason)) throw error;
      reason ??= error;
    }
    throw this.unknown(reason);
  }

  /**
   * Returns what an answer says: the committed transaction, or `undefined` if it still waits. Throws if it will never
   * have an effect.
   *
   * @internal
   */
  settle(outcome: Outcome): Committed | undefined {
    const { id } = this;
    switch (outcome.status) {
      case "committed":
        if (outcome.result.status === "failed")
          throw new Failed(id, outcome.height, outcome.result.reason ?? "", outcome.errors);
        return new Committed(id, outcome.height, outcome.result, this.record, this.#receipts);
      case "pending":
        return undefined;
      default:
        throw neverCommitted(outcome);
    }
  }

  /**
   * Returns the error for a transaction that may still be committed.
   *
   * @internal
   */
  unknown(cause: unknown): Unreachable {
    const because = cause instanceof LedgerError ? `: ${cause.message}` : "";
    const fate = cause instanceof WrongNetwork ? "may have been committed before" : "is not committed yet";
    // The node advises to sign it anew, but it could be committed twice then.
    const error =
      cause instanceof ExpiredTransaction
        ? new Unreachable(`transaction ${this.id} has expired, but may already be in a block: wait for it again`)
        : new Unreachable(`transaction ${this.id} ${fate}${because}`, { cause });
    error.submissions = [this];
    return error;
  }

  /** Reads an answer. */
  #outcomeOf(answer: Answer): Outcome {
    const outcome = parseJson(textOf(answer)) as Outcome;
    if (outcome.id !== this.id) throw new Unanswered(`${answer.node} answered about another transaction`);
    return outcome;
  }

  /** Asks a node that refused it, perhaps as expired, whether it was committed before. */
  async #lookUp(request: Request, refusal: Refused): Promise<Committed | undefined> {
    try {
      // Asked first: a later block could hold the transaction.
      const status = await this.#connection.send("GET", "/v1/status", request);
      const path = route`/v1/transactions/${this.id}`;
      try {
        const found = this.settle(
          await this.#connection.ask("GET", path, request, (answer) => this.#outcomeOf(answer)),
        );
        if (found !== undefined) return found;
      } catch (error) {
        // Both answers must be of one node: another one may be behind.
        if (!(error instanceof NotFound && error.node === status.node)) throw error;
        const { expires } = this.signed;
        const head = parseJson(textOf(status)) as api.Status;
        const mayBeIdle = refusal instanceof ExpiredTransaction && Date.now() > expires + CLOCK_WINDOW_MS;
        if (refusal instanceof WrongNetwork) this.#checkRecovery(head, refusal);
        else if (head.created > expires || (mayBeIdle && (await this.#isIdle(head, request)))) {
          throw new Expired(`transaction ${this.id} was not committed in time`);
        }
      }
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
    }
    await pause(BEHIND_MS, request.signal);
    return undefined;
  }

  /** Judges what a node of another network does not have. Returns if that node is behind, and may yet find it. */
  #checkRecovery({ height, recoveries = [] }: api.Status, refusal: WrongNetwork): void {
    const network = networkIn(this.signed);
    const recovery = recoveries.find(({ before }) => before === network);
    // Only a node of its own chain knows what became of it.
    if (recovery === undefined) throw this.unknown(refusal);
    if (height < recovery.height) return;
    throw new Rejected(
      `transaction ${this.id} is not committed, and never will be: the network was recovered after block ` +
        `${recovery.height}; sign it again with the new genesis file`,
    );
  }

  /**
   * Whether no block is under way, as far as a node knows: nothing waits for one, and a quorum of the validators has the
   * same height. Other nodes may be level while these go on.
   *
   * No block is older than the one before, so a later one would show that a transaction has expired. An idle network has
   * none.
   */
  async #isIdle({ node, height, peers, consensus, mempool }: api.Status, request: Request): Promise<boolean> {
    if (consensus.active || mempool.transactions > 0) return false;
    const { nodes } = await this.#connection.json<api.Nodes>("/v1/nodes", request);
    const validators = nodes.filter(
      ({ standing = "active", roles }) => standing === "active" && roles.includes("orderer"),
    );
    const level = [node, ...peers.filter((peer) => peer.height === height)];
    const agreeing = validators.filter((one) => level.some((other) => isSame(one, other)));
    return 3 * agreeing.length > 2 * validators.length;
  }

  /** Sends it, with its attachments if the node lacks some. */
  #post(request: Request = {}): Promise<Outcome> {
    const only = this.#custody?.holders.length ? this.#custody.holders : undefined;
    const to = { ...request, only, onDoubt: () => (this.#mayBeKnown = true) };
    const item = { ...to, type: "application/cbor", body: this.signed.item };
    return withUploads(this.#connection, { id: this.id, files: this.#custody?.files }, to, () =>
      this.#connection.ask("POST", "/v1/transactions", item, (answer) => {
        const outcome = this.#outcomeOf(answer);
        // This node may be cut off from the others, so another one gets it next.
        if (request.query && outcome.status === "pending") this.#connection.leave(answer.node);
        return outcome;
      }),
    );
  }
}

function isSame(one: api.Identity, other: api.Identity): boolean {
  return one.name === other.name && one.organisation === other.organisation;
}

/** Returns the error for a transaction that no block will hold. */
export function neverCommitted(outcome: api.Dumped | api.Rejected): LedgerError {
  return outcome.status === "rejected"
    ? new Rejected(`transaction ${outcome.id} became invalid: ${outcome.reason}`, {}, outcome.errors)
    : new Expired(`transaction ${outcome.id} was not committed in time: ${outcome.detail}`);
}
