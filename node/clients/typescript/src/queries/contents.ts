/** The contents of private records that an answer lacks. */

import type * as api from "../api.js";
import { privateIdsOf, privateRecordsIn, privateViewsOf } from "../encoding/rows.js";
import { LedgerError, Unreachable } from "../errors.js";
import type { User } from "../platform.js";
import { theVerifier } from "../proofs/proof.js";
import { NotFound, NotReady } from "../refusals.js";
import { pause } from "../support/pause.js";
import { type Connection, type Request, isTransient, route } from "../transport/connection.js";
import { type Outcome, lacksContent } from "./model.js";
import { pagesOf } from "./pages.js";

const AT_ONCE = 16;
const BEHIND_MS = 250;

/** What a transaction gives to an organisation: one of its own records, or an earlier one. */
interface Entitlement {
  readonly receives: boolean;
  readonly shared: string | null;
}

interface CompletionOptions {
  readonly signal?: AbortSignal | undefined;
  /** The block of the transactions, if these may lack what is lost. Else, this is an error. */
  readonly lostAt?: number | undefined;
}

/**
 * Asks the nodes of the user's organisation for the private records that it holds. Other nodes do not show them, and a
 * node that has lost its disk is still getting them.
 */
export class Contents {
  readonly organisation: string;
  readonly #connection: Connection;
  /** A page that comes from a node shows what this node shows. */
  readonly #areAsTheyCome: boolean;
  /** The records that others have shared with the organisation. */
  readonly #shared = new Set<string>();
  /** The first block in which there may be more of these. */
  #nextShares = 0;
  /** The last block that there was when the node began to be asked for a record that never came. */
  #lostUpTo = -1;

  constructor(connection: Connection, { identity, nodes }: User) {
    this.organisation = identity.organisation;
    this.#connection = connection;
    this.#areAsTheyCome = nodes === undefined;
  }

  /**
   * Returns committed transactions, as a node has told them, with the private records that they lack. What still has none
   * was destroyed, or is not for this user.
   *
   * Throws if no node of the organisation shows one of them in time, unless it is written off.
   */
  async complete(node: string, told: api.Transaction[], options: CompletionOptions = {}): Promise<api.Transaction[]> {
    const transactions = await this.believed(node, told);
    const isPrivate = transactions.some(({ operation }) => privateRecordsIn(operation).length > 0);
    if (!isPrivate || this.#areAsTheyCome) return transactions;
    const own = new Set((await this.areHiddenBy(node)) ? await this.ownOf(transactions) : []);
    const lacking = [...transactions.entries()].filter(([, one]) => lacksContent(one) || own.has(one));
    const complete = [...transactions];
    const left = lacking.values();
    const fetchSome = async () => {
      for (const [at, one] of left) complete[at] = await this.#fetch(one, options);
    };
    await Promise.all(Array.from({ length: AT_ONCE }, fetchSome));
    return complete;
  }

  /** Returns transactions without what another organisation's node says of private records: it may have made it up. */
  async believed(node: string, transactions: api.Transaction[]): Promise<api.Transaction[]> {
    const isTold = transactions.some((one) =>
      ["content", "attachments", "key", "owner", "private"].some((name) => name in one),
    );
    if (!isTold || !(await this.areHiddenBy(node))) return transactions;
    return transactions.map((one) => {
      const bare = { ...one };
      delete bare.content;
      delete bare.attachments;
      delete bare.key;
      delete bare.owner;
      if (bare.private) bare.private = privateIdsOf(one).map((private_id) => ({ private_id }));
      return bare;
    });
  }

  /** Whether a node that has answered shows no private records to this user. */
  async areHiddenBy(node: string): Promise<boolean> {
    return !this.#areAsTheyCome && !["", this.organisation].includes(await this.#connection.ownerOf(node));
  }

  /** Returns the transactions whose private records the organisation holds. */
  async ownOf(transactions: readonly api.Transaction[]): Promise<readonly api.Transaction[]> {
    const withPrivate = transactions.filter(({ operation }) => privateRecordsIn(operation).length > 0);
    const given = await this.#entitlements(withPrivate);
    if (given.some(({ receives }) => !receives)) await this.#readShares();
    return withPrivate.filter((one, at) => given[at]?.receives || privateIdsOf(one).some((id) => this.#shared.has(id)));
  }

  /** Asks the ledger's inventory, in the client core. */
  async #entitlements(all: readonly api.Transaction[]): Promise<readonly Entitlement[]> {
    if (all.length === 0) return [];
    const transactions = all.map(({ operation, result = null }) => ({ operation, result }));
    const inventory = { organisation: this.organisation, transactions };
    return (await (await theVerifier()).ask({ inventory }, LedgerError)) as Entitlement[];
  }

  async #readShares(): Promise<void> {
    const question = { operation: "custody.share", from: this.#nextShares };
    let next = this.#nextShares;
    for await (const { transactions, to } of pagesOf(this.#connection, question)) {
      const shares = transactions.map(({ transaction, result }) => ({ ...transaction, result }));
      for (const { shared } of await this.#entitlements(shares)) if (shared !== null) this.#shared.add(shared);
      next = to + 1;
    }
    this.#nextShares = next;
  }

  async #fetch(one: api.Transaction, options: CompletionOptions): Promise<api.Transaction> {
    try {
      return await this.#fromOwnNode(one, options);
    } catch (error) {
      if (!mayPass(error)) throw error;
      const what = `only nodes of ${this.organisation} can show the private record of transaction ${one.id}`;
      const advice = "if the record is lost for good, continue with blocks({ withoutLost: true }), or have it purged";
      const then = options.lostAt === undefined ? `; ${advice}` : "";
      throw new Unreachable(`${what}: ${error.message}${then}`, { cause: error });
    }
  }

  async #fromOwnNode(one: api.Transaction, { signal, lostAt }: CompletionOptions): Promise<api.Transaction> {
    const request = { only: [this.organisation], signal };
    const end = performance.now() + this.#connection.patienceMs;
    for (;;) {
      try {
        const found = await this.#connection.json<Outcome>(route`/v1/transactions/${one.id}`, request);
        if (found.status === "committed" && found.transaction) {
          const shown = { ...found.transaction, ...(one.result && { result: one.result }) };
          const wouldWait = lacksContent(shown) && (lostAt === undefined || lostAt > this.#lostUpTo);
          if (wouldWait && (await this.#isWrittenOff(shown, request))) return shown;
          for (const [at, view] of privateViewsOf(shown).entries()) {
            const held = view.content === null && (await this.#contentOf(view.private_id, request, lostAt));
            if (!held) continue;
            const { record: content, attachments } = held.content;
            const name = held.key ? { key: held.key, owner: held.owner } : {};
            Object.assign(shown.private?.[at] ?? shown, { content, ...(attachments && { attachments }), ...name });
          }
          return shown;
        }
      } catch (error) {
        // The node has not got the block yet, or the record was destroyed just now.
        if (!(error instanceof NotFound)) throw error;
        if (error.node !== undefined) this.#connection.leave(error.node);
      }
      if (performance.now() > end) throw new Unreachable("they have not got its block yet");
      await pause(BEHIND_MS, signal ?? this.#connection.closing);
    }
  }

  /** Whether all records that an own node left out of a transaction are written off. */
  async #isWrittenOff(shown: api.Transaction, request: Request): Promise<boolean> {
    const views = privateViewsOf(shown);
    let left = views.filter(({ content }) => content === null).length;
    let from = 0;
    try {
      while (left > 0 && from < views.length) {
        const path = route`/v1/transactions/${shown.id}/contents`;
        const page = await this.#connection.json<api.HeldContents>(path, {
          ...request,
          query: { from },
          patienceMs: 0,
        });
        left -= page.gaps?.written_off ?? 0;
        from = Math.max(page.next ?? views.length, from + 1);
      }
    } catch (error) {
      // Without an answer, they are waited for.
      if (!mayPass(error)) throw error;
    }
    return left <= 0;
  }

  /** Returns a private record. If `lostAt` tells its block, and it does not come in time, returns `undefined`. */
  async #contentOf(id: string, request: Request, lostAt: number | undefined): Promise<api.PrivateContent | undefined> {
    const ask = (patienceMs?: number) => {
      const path = route`/v1/transactions/${id}/private`;
      return this.#connection.json<api.PrivateContent>(path, { ...request, patienceMs });
    };
    if (lostAt === undefined) return ask();
    try {
      return await ask(0);
    } catch (error) {
      if (!mayPass(error)) throw error;
      // It has been missing for as long as another one that was waited for in vain.
      if (error instanceof NotReady && lostAt <= this.#lostUpTo) return undefined;
    }
    const { height } = await this.#connection.json<api.Status>("/v1/status", request);
    try {
      return await ask();
    } catch (error) {
      if (!mayPass(error)) throw error;
      this.#lostUpTo = Math.max(this.#lostUpTo, height);
      return undefined;
    }
  }
}

function mayPass(error: unknown): error is LedgerError {
  return error instanceof LedgerError && isTransient(error);
}
