/** The requests and transactions for one record type. */

import type * as api from "../api.js";
import type { Operation } from "../encoding/operation.js";
import { checkJson } from "../encoding/values.js";
import { LedgerError } from "../errors.js";
import type { EndorseOptions, FollowOptions, RecordDraftOptions, TableOptions } from "../options.js";
import type { User } from "../platform.js";
import type { Proposals } from "../proposals/proposals.js";
import { AmbiguousKey, Forbidden, NotFound, NotReady } from "../refusals.js";
import { Draft } from "../submissions/draft.js";
import type { Submission } from "../submissions/submission.js";
import type { Files } from "../submissions/upload.js";
import { type Connection, type Query, type Request, route } from "../transport/connection.js";
import { textOf } from "../transport/problems.js";
import { type EditOptions, consentOf } from "./intent.js";
import type { Privacy } from "./privacy.js";
import { type Edit, type RecordsOf, parseRecords } from "./record.js";
import { type Handlers, type Prepared, type Rows, jsonOfRows, runTask } from "./task.js";

type SignOptions = Pick<RecordDraftOptions, "endorsers" | "lifetimeMs" | "keepForMs"> & { readonly files?: Files };

/** What records need of a `Ledger`. */
export interface Session {
  readonly user: User;
  readonly connection: Connection;
  readonly privacy: Privacy;
  readonly proposals: Proposals;
  send(operation: Operation, options: EndorseOptions & EditOptions): Promise<Submission>;
  table(type: string, options: TableOptions): Table;
  /** Sends nothing. */
  sign(transaction: Prepared, options: SignOptions): Promise<Submission>;
  frames<Frame extends { readonly height: number }>(
    query: Query,
    options: FollowOptions,
    isPrivate: () => Promise<boolean>,
  ): AsyncIterable<Frame>;
}

export class Table {
  constructor(
    readonly session: Session,
    readonly type: string,
    /** Selects the private records with these holders, in order. */
    readonly holders: string[] | undefined,
    readonly isPublicOnly = false,
  ) {}

  /** Returns this table, limited by the options of one call. */
  narrowed({ privateTo, publicOnly }: TableOptions): Table {
    if (!privateTo && !publicOnly) return this;

    const holders = privateTo ?? this.holders;
    const options = { ...(holders && { privateTo: holders }), publicOnly: Boolean(publicOnly) || this.isPublicOnly };
    const table = this.session.table(this.type, options);
    if (this.holders && this.holders.join() !== table.holders?.join()) {
      throw new TypeError("privateTo differs from that of these records: give it once");
    }
    return table;
  }

  /** Whether a query includes private records. `undefined`: the type decides. */
  wanted(asked: boolean | undefined): boolean | undefined {
    if (this.isPublicOnly && asked) throw new TypeError("private records were asked for, but publicOnly excludes them");
    return this.isPublicOnly ? false : asked;
  }

  /** Whether a query may involve private records. Only the organisation's nodes may then see it. */
  async isPrivate(wanted: boolean | undefined): Promise<boolean> {
    return this.holders !== undefined || (wanted ?? (await this.session.privacy.hasAny([this.type])));
  }

  /** Returns the nodes and parameters of a query. `asked`: whether to include private records. */
  async scope(asked: boolean | undefined): Promise<Request> {
    const wanted = this.wanted(asked);
    const query = this.holders ? { holders: this.holders.join() } : { private: wanted?.toString() };
    return { query, only: (await this.isPrivate(wanted)) ? [this.session.user.identity.organisation] : undefined };
  }

  /** Asks about one record. Any node shows a public one, and only the organisation's nodes a private one. */
  async find<Answer>(name: string, ask: (scope: Request) => Promise<Answer>, wanted?: true): Promise<Answer> {
    if (this.isPublicOnly) return ask(await this.scope(wanted));
    const own = await this.scope(true);
    if (await this.isPrivate(wanted)) return ask(own);
    if (await this.#mayMeanOwnPrivate(name)) return this.#preferring(own, ask);

    return ask({}).catch((missing: unknown) => {
      if (!(missing instanceof NotFound)) throw missing;
      // Users of a public type need no node of their own organisation.
      return ask({ ...own, patienceMs: 0 }).catch((error: unknown) => {
        if (error instanceof NotReady) return ask(own);
        throw error instanceof LedgerError && !(error instanceof AmbiguousKey) ? missing : error;
      });
    });
  }

  /** Whether a key finds only public records of others, while the organisation may have a private one. */
  async #mayMeanOwnPrivate(name: string): Promise<boolean> {
    const { connection, privacy, user } = this.session;
    if (!privacy.isMixed(this.type)) return false;

    try {
      const found = await connection.json<api.KeyedRecord>(route`/v1/records/${this.type}/${name}`);
      return found.owner !== user.identity.organisation && name !== `${found.key}@${found.owner}`;
    } catch (error) {
      if (error instanceof NotFound) return false;
      if (error instanceof AmbiguousKey) return true;
      throw error;
    }
  }

  /** Asks among private records, too, unless the user may read none. */
  async #preferring<Answer>(own: Request, ask: (scope: Request) => Promise<Answer>): Promise<Answer> {
    try {
      return await ask(own);
    } catch (error) {
      if (error instanceof Forbidden) return ask({});
      throw error;
    }
  }

  read<Answer>(scope: Request, path: string, query: Query, recordsOf: RecordsOf<Answer>): Promise<Answer> {
    const request = { ...scope, query: { ...query, ...scope.query } };
    return this.session.connection.ask("GET", path, request, (answer) => parseRecords(textOf(answer), recordsOf));
  }

  /** Runs a task of the client core on rows of this type. */
  async run<Result, Progress = never>(
    task: object,
    rows: Rows<unknown>,
    options: object = {},
    handlers: Handlers<Progress> = {},
  ): Promise<Result> {
    const { session, type, holders } = this;
    const { name, organisation } = session.user.identity;
    const matches = this.isPublicOnly && { private_matches: "ignore" };
    const sheet = { holders, ...options, ...matches, type, author: { name, organisation } };
    return runTask(session, { task, sheet }, await jsonOfRows(rows), handlers);
  }

  /** Signs a transaction for a proposal. */
  async draft(transaction: Prepared, options: SignOptions & { readonly lifetimeMs: number }): Promise<Draft> {
    return Draft.ofKept((await this.session.sign(transaction, options)).kept, this.session.user.genesis);
  }

  /** Commits a transaction, and returns its id. */
  async commit(transaction: Prepared, options: SignOptions = {}): Promise<string> {
    const submission = await this.session.sign(transaction, options);
    return (await (await submission.start()).committed()).id;
  }

  /** Returns the transaction of edits, or throws their refusal. It first commits the holders' secret, if that is missing. */
  async prepare(
    given: readonly Edit[],
    options: EditOptions,
    attachments: readonly api.Attachment[] = [],
    propose = false,
  ): Promise<Prepared> {
    for (const { content } of given) checkJson(content ?? null, "content");
    const edits = given.map(({ holders, ...edit }) => ({ edit, holders }));
    const single = edits.length === 1 ? edits[0] : undefined;
    const edit = single && { ...(attachments.length > 0 && { documents: attachments }), ...single.edit };
    const task = edit ? { edit: { edit, check: !propose, propose } } : { apply: { edits, propose } };

    const sheet = { attachments, holders: single?.holders, force: options.force, ...consentOf(options) };
    return this.narrowed({ publicOnly: Boolean(options.publicOnly) }).run(task, [], sheet, {
      send: (secret) => this.commit(secret),
    });
  }
}
