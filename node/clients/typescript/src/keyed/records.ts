/** The records of one type with a key. */

import type * as api from "../api.js";
import { ENDORSE_OPTIONS, type EndorseOptions, FOLLOW_OPTIONS, type FollowOptions } from "../options.js";
import { RecordProof } from "../proofs/record-proof.js";
import type { Statement } from "../proofs/statement.js";
import { PROPOSE_OPTIONS } from "../proposals/proposals.js";
import { type Condition, conditionsOf, timeOf } from "../queries/search.js";
import { type StatementOptions, fetchHistory } from "../queries/statements.js";
import type { Draft, DraftOptions } from "../submissions/draft.js";
import type { Committed } from "../submissions/submission.js";
import { type Names, known } from "../support/option-names.js";
import { type Query, route } from "../transport/connection.js";
import { textOf } from "../transport/problems.js";
import {
  type CompareOptions,
  type LoadOptions,
  type LoadReport,
  type Preview,
  compare,
  load,
  preview,
} from "./load.js";
import { type Fields, type KeyedRecord, editOf, merged } from "./record.js";
import type { Session, Table } from "./table.js";
import type { Rows } from "./task.js";

const PAGE = 1000;

/** When. Default: now. */
export interface AsOf {
  /** After this block. */
  readonly height?: number;
  readonly time?: Date;
}

export interface ListOptions extends AsOf {
  /** A record must meet all conditions. */
  readonly where?: readonly Condition[];
  /** Only this organisation's records. */
  readonly owner?: string;
  /** Also cancelled records. */
  readonly cancelled?: boolean;
}

export interface LinksOptions extends AsOf {
  /** `out`: what the record names. `in`: what names it. Default: both. */
  readonly direction?: "out" | "in" | "both";
  /** Most steps. Default: any number. */
  readonly depth?: number;
}

/** A record type, as `set_record_type` has it. */
export type TypeDefinition = Omit<api.SetRecordType, "name" | "revision">;

/** A revision that was made, and its block. */
export type RevisionEvent<Content = Fields> = Omit<api.RecordEvent, "content"> & {
  readonly height: number;
  readonly content: Content;
};

const AS_OF: Names<AsOf> = { height: true, time: true };
const LIST: Names<ListOptions> = { ...AS_OF, where: true, owner: true, cancelled: true };
const LINKS: Names<LinksOptions> = { ...AS_OF, direction: true, depth: true };
const COMPARE: Names<CompareOptions> = { fields: true, columns: true, force: true, insist: true, acceptKeys: true };
const LOAD: Names<LoadOptions> = {
  ...COMPARE,
  ...PROPOSE_OPTIONS,
  amend: true,
  propose: true,
  per: true,
  attachments: true,
  endorsers: true,
  onProgress: true,
};

/**
 * The records of one type with a key.
 *
 * A record's name is its key, such as `L-0042`: that of the user's organisation, or else of the only one that has this
 * key. `L-0042@Farm` names the owner. The fields of a key have `/` between them.
 *
 * Private records cannot be listed, linked or followed, and are proven only by a `statement`.
 */
export class KeyedRecords<Content extends object = Fields> {
  readonly type: string;
  readonly #table: Table;

  /** @internal */
  constructor(table: Table) {
    this.type = table.type;
    this.#table = table;
  }

  /** Sets the type, or replaces all of it, such as `define({ schema, keyed: { key: ["number"] } })`. */
  async define(definition: TypeDefinition, options: EndorseOptions = {}): Promise<Committed> {
    const { session } = this.#table;
    const listed = await session.connection.json<api.RecordTypes>("/v1/record-types");
    const revision = listed.record_types.find(({ name }) => name === this.type)?.revision;
    const type = { ...definition, name: this.type, ...(revision !== undefined && { revision }) };
    return (await session.send({ change: { set_record_type: type } }, options)).committed();
  }

  /**
   * Creates the records that are not there, and waits until they are committed. It is always safe to repeat.
   *
   * All rows are compared before any is signed. Throws `BadRows` if one is refused, has the key of another, or differs from
   * its record without `amend`. Many rows take several transactions. Rows may name each other in any order.
   *
   * A row may have the `_revision` and `_owner` of an export. It then cannot undo a later revision.
   */
  async load(rows: Rows<Content | Fields>, options: LoadOptions = {}): Promise<LoadReport> {
    return load(this.#table, rows, known(options, LOAD));
  }

  /** Returns what `load` would make of each row, and submits nothing. */
  async compare(rows: Rows<Content | Fields>, options: CompareOptions = {}): Promise<api.ComparedRow[]> {
    return compare(this.#table, rows, known(options, COMPARE));
  }

  /** The same for showing to a person: with the edits, the errors of the whole sheet, and who must sign. */
  async preview(rows: Rows<Content | Fields>, options: CompareOptions = {}, signal?: AbortSignal): Promise<Preview> {
    return preview(this.#table, rows, known(options, COMPARE), signal);
  }

  /** Changes some fields of a record, and waits for the commit. One that was read before must not have changed since. */
  async set(
    record: string | KeyedRecord<Content>,
    fields: { readonly [Name in keyof Content]?: Content[Name] | undefined },
    options: EndorseOptions = {},
  ): Promise<Committed> {
    known(options, ENDORSE_OPTIONS);
    const found = await this.#record(record);
    return this.#table.commit(editOf(found, merged(found, fields)), options);
  }

  /** Cancels a record for ever, and waits for the commit. One that was read before must not have changed since. */
  async cancel(record: string | KeyedRecord<Content>, options: EndorseOptions = {}): Promise<Committed> {
    known(options, ENDORSE_OPTIONS);
    return this.#table.commit(editOf(await this.#record(record)), options);
  }

  /** Signs what `set` does, or with `null` what `cancel` does, and sends nothing. `Ledger.propose` takes the result. */
  async draft(
    record: string | KeyedRecord<Content>,
    fields: { readonly [Name in keyof Content]?: Content[Name] | undefined } | null,
    options: DraftOptions = {},
  ): Promise<Draft> {
    const lifetime = this.#table.session.proposals.lifetimeOr(known(options, { lifetimeMs: true }).lifetimeMs);
    const found = await this.#record(record);
    const edit = editOf(found, fields === null ? undefined : merged(found, fields));
    return this.#table.draft(await this.#table.prepare(edit), { lifetimeMs: await lifetime });
  }

  /** Returns a record, which may be `cancelled`. Throws `NotFound` if there is none. */
  async get(name: string, options: AsOf = {}): Promise<KeyedRecord<Content>> {
    const query = asOf(known(options, AS_OF));
    return (await this.#table.read<api.KeyedRecord>(this.#path(name), query, (one) => [one])) as KeyedRecord<Content>;
  }

  /** Yields the records, all as of one moment. */
  async *list(options: ListOptions = {}): AsyncGenerator<KeyedRecord<Content>, void> {
    this.#public("lists");
    const { where = [], owner, cancelled } = known(options, LIST);
    const query = { ...asOf(options), where: conditionsOf(where), owner, cancelled: cancelled ? "true" : undefined };
    const path = route`/v1/records/${this.type}`;
    for await (const page of this.#pages<api.RecordPage>(path, { ...query, limit: PAGE }, (page) => page.records)) {
      yield* page.records as KeyedRecord<Content>[];
    }
  }

  /** Yields the revisions of a record, the oldest first, with who signed each and what it changed. */
  async *history(name: string): AsyncGenerator<api.HistoricRecord & KeyedRecord<Content>, void> {
    for await (const page of this.#pages<api.RecordHistory>(
      `${this.#path(name)}/history`,
      {},
      (one) => one.revisions,
    )) {
      yield* page.revisions as (api.HistoricRecord & KeyedRecord<Content>)[];
    }
  }

  /** Yields the records that a record names, and those that name it, the nearest first. Some may be cancelled. */
  async *links(name: string, options: LinksOptions = {}): AsyncGenerator<api.RecordLink, void> {
    this.#public("links");
    const { direction, depth } = known(options, LINKS);
    const query = { ...asOf(options), direction, depth };
    const recordsOf = ({ links }: api.RecordLinks) => links.map(({ record }) => record);
    for await (const page of this.#pages(`${this.#path(name)}/links`, query, recordsOf)) yield* page.links;
  }

  /** Returns the proof of a record's current revision, or that there is none. It is as of the block before the last. */
  async prove(name: string): Promise<RecordProof> {
    const { connection, user } = this.#public("proofs");
    const answer = await connection.send("GET", `${this.#path(name)}/proof`);
    return new RecordProof(textOf(answer), user.genesis, { type: this.type, name, own: user.identity.organisation });
  }

  /**
   * Returns all revisions of a record, with the proof that none is missing. That of a private one shows its key, and what is
   * named in `disclose`. Throws `BadProof` if the node's answer does not hold, or is about something else.
   */
  statement(name: string, options?: StatementOptions & { readonly out?: never }): Promise<Statement<Blob>>;
  statement(name: string, options: StatementOptions): Promise<Statement<Blob | string>>;
  async statement(name: string, options: StatementOptions = {}): Promise<Statement<Blob | string>> {
    const { session, type, holders } = this.#table;
    return fetchHistory(session, { type, name, holders }, `${this.#path(name)}/statement`, options);
  }

  /**
   * Yields the revisions that took effect, each once, from a height on, and then new ones as they come.
   *
   * To keep a copy, `list` the records at a height, and follow from the next one.
   */
  follow(options: FollowOptions = {}): AsyncGenerator<RevisionEvent<Content>, void> {
    const frames = this.#public("streams").frames<api.RecordEvents>(
      { revisions: this.type },
      known(options, FOLLOW_OPTIONS),
    );
    return (async function* () {
      for await (const { height, revisions } of frames) {
        yield* revisions.map((revision) => ({ height, ...revision }) as RevisionEvent<Content>);
      }
    })();
  }

  #path(name: string): string {
    // These would lead to another route.
    if (["", ".", ".."].includes(name)) throw new TypeError(`${JSON.stringify(name)} is not a valid key`);
    return route`/v1/records/${this.type}/${name}`;
  }

  async #record(record: string | KeyedRecord<Content>): Promise<KeyedRecord<Content>> {
    if (typeof record !== "object") return this.get(record);
    // Else a private record could be shown to others.
    if (record.type === this.type && record.holders?.join() === this.#table.holders?.join()) return record;
    throw new TypeError("the record is of another type, or has other holders");
  }

  /** Returns the session, if the records are public. */
  #public(what: string): Session {
    if (this.#table.holders) throw new TypeError(`there are no ${what} of private records`);
    return this.#table.session;
  }

  /** A page may be empty and still have a next one. */
  async *#pages<Page extends { readonly next: string | number | null }>(
    path: string,
    query: Query,
    recordsOf: (page: Page) => api.KeyedRecord[],
  ): AsyncGenerator<Page, void> {
    for (let page: Page | undefined; page?.next !== null;) {
      page = await this.#table.read(path, { ...query, after: page?.next ?? undefined }, recordsOf);
      yield page;
    }
  }
}

function asOf({ height, time }: AsOf): Query {
  return { height, time: timeOf(time, "time") };
}
