/** The requests and transactions for one record type: for its public records, or the private ones of some holders. */

import type * as api from "../api.js";
import type { Operation } from "../encoding/operation.js";
import { checkJson } from "../encoding/values.js";
import type { EndorseOptions, FollowOptions, RecordDraftOptions } from "../options.js";
import type { User } from "../platform.js";
import type { Proposals } from "../proposals/proposals.js";
import { Draft } from "../submissions/draft.js";
import type { Committed, Submission } from "../submissions/submission.js";
import type { Files } from "../submissions/upload.js";
import type { Connection, Query } from "../transport/connection.js";
import { textOf } from "../transport/problems.js";
import { type RecordsOf, parseRecords } from "./record.js";
import { type Handlers, type Prepared, type Rows, jsonOfRows, runTask } from "./task.js";

type SignOptions = Pick<RecordDraftOptions, "endorsers" | "lifetimeMs" | "keepForMs"> & { readonly files?: Files };

/** What records need of a `Ledger`. */
export interface Session {
  readonly user: User;
  readonly connection: Connection;
  readonly proposals: Proposals;
  send(operation: Operation, options: EndorseOptions): Promise<Submission>;
  /** Sends nothing. */
  sign(transaction: Prepared, options: SignOptions): Promise<Submission>;
  frames<Frame extends { readonly height: number }>(query: Query, options: FollowOptions): AsyncIterable<Frame>;
}

export class Table {
  constructor(
    readonly session: Session,
    readonly type: string,
    /** Of private records: all their holders, in order. */
    readonly holders: string[] | undefined,
  ) {}

  read<Answer>(path: string, query: Query, recordsOf: RecordsOf<Answer>): Promise<Answer> {
    const { session, holders } = this;
    // No other node may learn the keys and contents.
    const only = holders && [session.user.identity.organisation];
    const request = { query: { ...query, holders: holders?.join() }, only };
    return session.connection.ask("GET", path, request, (answer) => parseRecords(textOf(answer), recordsOf, holders));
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
    const sheet = { ...options, type, holders, author: { name, organisation } };
    return runTask(session.connection, { task, sheet }, await jsonOfRows(rows), handlers);
  }

  /** Signs a transaction for a proposal. */
  async draft(transaction: Prepared, options: SignOptions & { readonly lifetimeMs: number }): Promise<Draft> {
    return Draft.ofKept((await this.session.sign(transaction, options)).kept, this.session.user.genesis);
  }

  /** Commits the edit of a record that was read. */
  async commit(edit: api.Edit, options: EndorseOptions): Promise<Committed> {
    if (!this.holders) return (await this.session.send({ revise: [edit] }, options)).committed();
    const submission = await this.session.sign(await this.prepare(edit), options);
    return (await submission.start(options)).committed();
  }

  /** Asks the node about an edit, and throws if it is refused. */
  async prepare(edit: api.Edit): Promise<Prepared> {
    checkJson(edit.content ?? null, "content");
    return this.run({ edit: { edit, check: true } }, []);
  }
}
