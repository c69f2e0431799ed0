/** The balances that records move. */

import type * as api from "../api.js";
import type { EndorseOptions } from "../options.js";
import type { Control } from "../proofs/statement.js";
import { timeOf } from "../queries/search.js";
import { nodesForBook } from "../queries/statements.js";
import type { Committed } from "../submissions/submission.js";
import { known } from "../support/option-names.js";
import { type Query, route } from "../transport/connection.js";
import { pagesOf } from "./records.js";
import type { Session } from "./table.js";

/** A time, or a day in UTC such as `2026-12-31`. */
type When = Date | string | undefined;

export interface BalancesOptions {
  /** An organisation includes its sub-accounts. */
  readonly account?: string | undefined;
  readonly asset?: string | undefined;
  /** At this time, or at the end of this day. Default: now. */
  readonly at?: When;
  /** After this block. */
  readonly height?: number | undefined;
  /** Include balances of zero. */
  readonly zero?: boolean;
  /** List the amount outstanding of each asset. */
  readonly outstanding?: boolean;
  /** In a dated book: count only movements dated up to this day, and no reservations, limits or freezes. */
  readonly valueDate?: string | undefined;
}

/** One book. Amounts are exact decimal text. */
export class Book {
  readonly #session: Pick<Session, "user" | "connection" | "send">;
  readonly name: string;

  /** @internal */
  constructor(session: Pick<Session, "user" | "connection" | "send">, name: string) {
    this.#session = session;
    this.name = name;
  }

  /**
   * Sets the book, such as `define({ decimals: 2, issue })`.
   *
   * Only a new book can get an `authority`, or be `dated`. Later, only `issue` and `authority` can be replaced.
   * With a `keeper`, it is private. Then a party's node has only its own accounts, and refuses to show others.
   */
  async define(
    definition: Pick<api.SetBook, "decimals"> & Partial<api.SetBook>,
    options: EndorseOptions = {},
  ): Promise<Committed> {
    const { books } = await this.#session.connection.json<api.Books>("/v1/books");
    const revision = books.find(({ name }) => name === this.name)?.revision;
    const book: api.SetBook & Pick<api.Book, "closed_through"> = { spend: "submitter", ...definition, name: this.name };
    // A listed book has it, but only a closing sets it.
    delete book.closed_through;
    if (revision !== undefined) book.revision = revision;
    return (await this.#session.send({ change: { set_book: book } }, options)).committed();
  }

  /** As the authority of a dated book, makes its balances final through a past day. This cannot be undone. */
  async close(through: string, options: EndorseOptions = {}): Promise<Committed> {
    return (await this.#session.send({ change: { close_book: { name: this.name, through } } }, options)).committed();
  }

  /** Yields balances by account and asset, all as of one moment. */
  async *balances(options: BalancesOptions = {}): AsyncGenerator<api.AccountBalance, void> {
    known(options, {
      account: true,
      asset: true,
      at: true,
      height: true,
      zero: true,
      outstanding: true,
      valueDate: true,
    });
    const { at, zero, outstanding, valueDate, ...filters } = options;
    const query = {
      ...filters,
      value_date: valueDate,
      at: whenOf(at, "at"),
      zero: zero?.toString(),
      outstanding: outstanding?.toString(),
    };
    for await (const page of pagesOf(this.#reader<api.Balances>("balances", query))) yield* page.balances;
  }

  /** Returns the balance of one account, without its sub-accounts. */
  async balance(
    account: string,
    asset: string,
    options: Pick<BalancesOptions, "at" | "height" | "valueDate"> = {},
  ): Promise<api.AccountBalance> {
    for await (const one of this.balances({ ...options, account, asset })) if (one.account === account) return one;
    return { account, asset, balance: "0", reserved: "0", available: "0" };
  }

  /** Returns the statement of an account, or with `null` of the amount outstanding. The period includes both ends. */
  async movements(
    account: string | null,
    asset: string,
    options: {
      readonly since?: When;
      readonly until?: When;
      /** In a dated book: the last value date. Then `since` is one, too, and the result tells whether it is `final`. */
      readonly valueDate?: string | undefined;
      /** The history of the account's credit limit, or of the number of its freezes. For a freeze, the asset is empty. */
      readonly control?: Control | undefined;
    } = {},
  ): Promise<Omit<api.Movements, "movements" | "next"> & { movements: AsyncGenerator<api.AccountMovement, void> }> {
    const { since, until, valueDate, control } = known(options, {
      since: true,
      until: true,
      valueDate: true,
      control: true,
    });
    const period = { since: whenOf(since, "since"), until: whenOf(until, "until"), value_date: valueDate };
    const read = this.#reader<api.Movements>("movements", { ...period, account: account ?? undefined, asset, control });
    let first = await read({});
    // For a very busy account, a node needs several requests to sum the balances.
    while (first.summing && first.next) first = await read({ after: first.next });
    const { movements, next, ...summary } = first;
    async function* all(): AsyncGenerator<api.AccountMovement, void> {
      yield* movements;
      if (next) for await (const page of pagesOf(({ after }) => read({ after: after ?? next }))) yield* page.movements;
    }
    return { ...summary, movements: all() };
  }

  #reader<Page>(part: string, query: Query): (from: Query) => Promise<Page> {
    const path = route`/v1/books/${this.name}/${part}`;
    const only = nodesForBook(this.#session, this.name);
    return async (from) => this.#session.connection.json(path, { query: { ...query, ...from }, only: await only });
  }
}

function whenOf(when: When, name: string): string | number | undefined {
  return typeof when === "string" ? when : timeOf(when, name);
}
