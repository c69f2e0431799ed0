/** The records of one type with a key. */

import type * as api from "../api.js";
import { LedgerError } from "../errors.js";
import { ENDORSE_OPTIONS, type EndorseOptions, FOLLOW_OPTIONS, type FollowOptions } from "../options.js";
import type { Attachable } from "../platform.js";
import { RecordProof } from "../proofs/record-proof.js";
import type { Statement } from "../proofs/statement.js";
import { PROPOSE_OPTIONS } from "../proposals/proposals.js";
import { type GapOptions, GapReport, type PageWithGaps } from "../queries/gaps.js";
import { type Condition, conditionsOf, timeOf } from "../queries/search.js";
import { type StatementOptions, disclosed, fetchHistory } from "../queries/statements.js";
import { NotFound } from "../refusals.js";
import type { Draft, DraftOptions } from "../submissions/draft.js";
import type { Committed } from "../submissions/submission.js";
import { type Names, known } from "../support/option-names.js";
import { type Query, type Request, route } from "../transport/connection.js";
import { textOf } from "../transport/problems.js";
import { CONSENT_OPTIONS, EDIT_OPTIONS, type EditOptions } from "./intent.js";
import {
  type CompareOptions,
  type LoadOptions,
  type LoadReport,
  type Preview,
  compare,
  load,
  preview,
} from "./load.js";
import { type DocumentOptions, loadDocuments } from "./mapping.js";
import { type Fields, type KeyedRecord, editOf, merged } from "./record.js";
import { type StepOptions, type StepReport, type UpgradeOptions, type UpgradeReport, step, upgrade } from "./runs.js";
import type { Table } from "./table.js";
import type { Rows } from "./task.js";

const PAGE = 1000;

/** When. Default: now. */
export interface AsOf {
  /** After this block. */
  readonly height?: number;
  readonly time?: Date;
}

export interface PrivateOption {
  /** Whether to include private records. Default: only in a type that has always been private. */
  readonly private?: boolean;
}

interface PageOptions extends AsOf, Pick<GapOptions, "partial" | "onGaps"> {
  /** Whether to include private records. Default: all that the user may read. */
  readonly private?: boolean;
}

interface RevisionsOptions extends FollowOptions, PrivateOption {
  /**
   * Gets the private ids of revisions that the node lacks, or that exceed a message. `Ledger.private` reads them.
   * Default: they are an error.
   */
  readonly onOmitted?: (ids: readonly string[], height: number) => unknown;
}

export interface ListOptions extends PageOptions {
  /** A record must meet all conditions. */
  readonly where?: readonly Condition[];
  /** Only this organisation's records. */
  readonly owner?: string;
  /** Also cancelled records. */
  readonly cancelled?: boolean;
}

export interface LinksOptions extends PageOptions {
  /** `out`: what the record names. `in`: what names it. Default: both. */
  readonly direction?: "out" | "in" | "both";
  /** Most steps. Default: any number. */
  readonly depth?: number;
}

/** A party's row that differs from the record. Signing its proposal accepts it. */
export interface Break extends Pick<api.WaitingProposal, "author" | "asks_you"> {
  readonly proposal: string;
  readonly name: string;
  readonly changes: readonly api.FieldChange[];
}

/** A record type, as `set_record_type` has it. */
export type TypeDefinition = Omit<api.SetRecordType, "name" | "revision">;

/** A revision that was made, and its block. */
export type RevisionEvent<Content = Fields> = Omit<api.RecordEvent, "content"> & {
  readonly height: number;
  readonly content: Content;
};

const AS_OF: Names<AsOf> = { height: true, time: true };
const LIST: Names<ListOptions> = {
  ...AS_OF,
  where: true,
  owner: true,
  cancelled: true,
  private: true,
  partial: true,
  onGaps: true,
};
const LINKS: Names<LinksOptions> = {
  ...AS_OF,
  direction: true,
  depth: true,
  private: true,
  partial: true,
  onGaps: true,
};
const COMPARE: Names<CompareOptions> = {
  originals: true,
  fields: true,
  columns: true,
  force: true,
  acceptKeys: true,
  typeVersion: true,
  publicOnly: true,
  ...CONSENT_OPTIONS,
};
const LOAD: Names<LoadOptions> = {
  ...COMPARE,
  ...PROPOSE_OPTIONS,
  amend: true,
  propose: true,
  repeatDeclined: true,
  per: true,
  batch: true,
  attachments: true,
  endorsers: true,
  onProgress: true,
};

/**
 * The records of one type with a key.
 *
 * A record's name is its key, such as `L-0042`: that of the user's organisation, private or public, or else of the only
 * one that has this key. `L-0042@Farm` names the owner. The fields of a key have `/` between them.
 *
 * A name also finds a private record, at the nodes of the user's organisation.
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

  /** As an admin, accepts for the organisation these holders and readers, which were added to a private type. */
  async accept(entries: {
    readonly holders?: readonly string[];
    readonly readers?: readonly string[];
  }): Promise<Committed> {
    const { holders = [], readers = [] } = known(entries, { holders: true, readers: true });
    const { session } = this.#table;
    const { organisation } = session.user.identity;
    const accepted = { name: this.type, organisation, readers, ...(holders.length > 0 && { holders }) };
    return (await session.send({ change: { accept_record_type: accepted } }, {})).committed();
  }

  /**
   * Creates the records that are not there, and waits until they are committed. It is always safe to repeat.
   *
   * All rows are compared before any is signed. Throws `BadRows` if one is refused, has the key of another, or differs from
   * its record without `amend`. Many rows take several transactions. Rows may name each other in any order.
   *
   * A row may have the `_revision` and `_owner` of an export. It then cannot undo a later revision.
   *
   * Without any option, rows match the other party's records, breaks are proposed, and equal proposals are signed.
   */
  async load(rows: Rows<Content | Fields>, options: LoadOptions = {}): Promise<LoadReport> {
    return load(this.#tableFor(known(options, LOAD)), rows, options);
  }

  /** Like `load`, for XML or JSON documents, which are attached to their private records. All are read into memory. */
  async loadDocuments(files: readonly Attachable[], options: DocumentOptions = {}): Promise<LoadReport> {
    known(options, { ...LOAD, mapping: true, parties: true, acceptStatements: true });
    return loadDocuments(this.#tableFor(options), files, options);
  }

  /** Returns what `load` would make of each row, and submits nothing. */
  async compare(rows: Rows<Content | Fields>, options: CompareOptions = {}): Promise<api.ComparedRow[]> {
    return compare(this.#tableFor(known(options, COMPARE)), rows, options);
  }

  /** The same for showing to a person: with the edits, the errors of the whole sheet, and who must sign. */
  async preview(rows: Rows<Content | Fields>, options: CompareOptions = {}, signal?: AbortSignal): Promise<Preview> {
    return preview(this.#tableFor(known(options, COMPARE)), rows, options, signal);
  }

  /** Takes records to a state, the oldest first, as far as balances cover it. It is safe to repeat. Check its `errors`. */
  async step(state: string, options: StepOptions = {}): Promise<StepReport> {
    return step(this.#table, state, options);
  }

  /**
   * Takes open records to the current version of their type. It proposes what others must sign, and signs their equal
   * proposals. It is safe to repeat. Review its effects with `check` first, and check its `errors`.
   */
  async upgrade(options: UpgradeOptions = {}): Promise<UpgradeReport> {
    return upgrade(this.#table, options);
  }

  /** Returns the open breaks. To find unmatched records, `list` those in the state before the match. */
  async breaks(): Promise<Break[]> {
    return (await this.#table.run<{ breaks: Break[] }>({ breaks: {} }, [])).breaks;
  }

  /** Changes some fields of a record, and waits for the commit. One that was read before must not have changed since. */
  async set(
    record: string | KeyedRecord<Content>,
    fields: { readonly [Name in keyof Content]?: Content[Name] | undefined },
    options: EndorseOptions & EditOptions = {},
  ): Promise<Committed> {
    return this.#edit(record, (found) => merged(found, fields), options);
  }

  /** Cancels a record for ever, and waits for the commit. One that was read before must not have changed since. */
  async cancel(record: string | KeyedRecord<Content>, options: EndorseOptions & EditOptions = {}): Promise<Committed> {
    return this.#edit(record, () => undefined, options);
  }

  async #edit(
    record: string | KeyedRecord<Content>,
    contentOf: (found: KeyedRecord<Content>) => Fields | undefined,
    options: EndorseOptions & EditOptions,
  ): Promise<Committed> {
    const table = this.#tableFor(known(options, { ...ENDORSE_OPTIONS, ...EDIT_OPTIONS }));
    const found = await this.#record(table, record);

    const revise = [editOf(found, contentOf(found))];
    return (await table.session.send({ revise }, { ...options, publicOnly: table.isPublicOnly })).committed();
  }

  /** Signs what `set` does, or with `null` what `cancel` does, and sends nothing. `Ledger.propose` takes the result. */
  async draft(
    record: string | KeyedRecord<Content>,
    fields: { readonly [Name in keyof Content]?: Content[Name] | undefined } | null,
    options: DraftOptions & EditOptions = {},
  ): Promise<Draft> {
    const stated = known(options, { lifetimeMs: true, ...EDIT_OPTIONS });
    const table = this.#tableFor(stated);
    const lifetime = table.session.proposals.lifetimeOr(options.lifetimeMs);
    const found = await this.#record(table, record);

    const edit = editOf(found, fields === null ? undefined : merged(found, fields));
    return table.draft(await table.prepare([edit], stated), { lifetimeMs: await lifetime });
  }

  /** Returns a record, which may be `cancelled`. Throws `NotFound` if there is none. */
  async get(name: string, options: AsOf = {}): Promise<KeyedRecord<Content>> {
    return this.#get(this.#table, name, asOf(known(options, AS_OF)));
  }

  async #get(table: Table, name: string, query: Query): Promise<KeyedRecord<Content>> {
    const path = this.#path(name);
    const read = (scope: Request) => table.read<api.KeyedRecord>(scope, path, query, (one) => [one]);
    return (await table.find(name, read)) as KeyedRecord<Content>;
  }

  /** Yields the records, all as of one moment. */
  async *list(options: ListOptions = {}): AsyncGenerator<KeyedRecord<Content>, void> {
    const { where = [], owner, cancelled } = known(options, LIST);
    const query = { ...asOf(options), where: conditionsOf(where), owner, cancelled: cancelled ? "true" : undefined };
    const path = route`/v1/records/${this.type}`;
    const scope = await this.#table.scope(options.private);
    const read = (from: Query) =>
      this.#table.read<api.RecordPage>(scope, path, { ...query, ...from, limit: PAGE }, (page) => page.records);
    for await (const page of pagesOf(read, options)) {
      yield* page.records as KeyedRecord<Content>[];
    }
  }

  /**
   * Yields the revisions of a record, the oldest first, with who signed each and what it changed. A missing
   * one is an error, unless `onGaps` takes it or `partial` accepts it.
   */
  async *history(
    name: string,
    options: Pick<GapOptions, "partial" | "onGaps"> = {},
  ): AsyncGenerator<Omit<api.HistoricRecord, "holders"> & KeyedRecord<Content>, void> {
    const [table, path] = [this.#table, `${this.#path(name)}/history`];
    known(options, { partial: true, onGaps: true });
    const read = (from: Query) =>
      table.find(name, (scope) => table.read<api.RecordHistory>(scope, path, from, (one) => one.revisions));
    for await (const page of pagesOf(read, options)) {
      yield* page.revisions as (api.HistoricRecord & KeyedRecord<Content>)[];
    }
  }

  /** Yields the records that a record names, and those that name it, the nearest first. Some may be cancelled. */
  async *links(name: string, options: LinksOptions = {}): AsyncGenerator<api.RecordLink, void> {
    const { direction, depth } = known(options, LINKS);
    const query = { ...asOf(options), direction, depth };
    const recordsOf = ({ links }: api.RecordLinks) => links.map(({ record }) => record);
    const [path, scope] = [`${this.#path(name)}/links`, await this.#table.scope(options.private)];
    const read = (from: Query) => this.#table.read(scope, path, { ...query, ...from }, recordsOf);
    for await (const page of pagesOf(read, options)) yield* page.links;
  }

  /**
   * Returns the proof of a record's current revision, or that there is no public one. It is as of the block before the
   * last. That of a private one shows its key, and what is named in `disclose`.
   */
  async prove(name: string, options: Pick<StatementOptions, "disclose"> = {}): Promise<RecordProof> {
    const { connection, user } = this.#table.session;
    const disclose = disclosed(known(options, { disclose: true }).disclose ?? []);
    // Otherwise the node would prove that there is no public record.
    const found = await this.get(name).catch((error: unknown) => {
      if (error instanceof NotFound) return undefined;
      throw error;
    });
    const { only, query } = await this.#table.scope(found?.holders || disclose ? true : undefined);
    const answer = await connection.send("GET", `${this.#path(name)}/proof`, { only, query: { ...query, disclose } });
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
    const path = `${this.#path(name)}/statement`;
    const fetch = (scope: Request) => fetchHistory(session, { type, name, holders }, path, scope, options);
    return this.#table.find(name, fetch, options.disclose?.length ? true : undefined);
  }

  /**
   * Yields the revisions that took effect, each once, from a height on, and then new ones as they come.
   *
   * To keep a copy, `list` the records at a height, and follow from the next one.
   */
  follow(options: RevisionsOptions = {}): AsyncGenerator<RevisionEvent<Content>, void> {
    const table = this.#table;
    if (table.holders) throw new TypeError("a stream cannot select by holders: omit privateTo, and give private: true");
    const { private: asked, onOmitted } = known(options, { ...FOLLOW_OPTIONS, private: true, onOmitted: true });
    const wanted = table.wanted(asked);
    const query = { revisions: this.type, private: wanted?.toString() };
    const frames = table.session.frames<api.RecordEvents>(query, options, () => table.isPrivate(wanted));
    return (async function* () {
      for await (const { height, revisions, omitted } of frames) {
        if (omitted?.length) {
          if (!onOmitted)
            throw new LedgerError(`the node omitted private revisions of block ${height}: give onOmitted`);
          await onOmitted(omitted, height);
        }
        yield* revisions.map((revision) => ({ height, ...revision }) as RevisionEvent<Content>);
      }
    })();
  }

  #path(name: string): string {
    // These would lead to another route.
    if (["", ".", ".."].includes(name)) throw new TypeError(`${JSON.stringify(name)} is not a valid key`);
    return route`/v1/records/${this.type}/${name}`;
  }

  #tableFor({ publicOnly = false }: Pick<EditOptions, "publicOnly">): Table {
    return this.#table.narrowed({ publicOnly });
  }

  async #record(table: Table, record: string | KeyedRecord<Content>): Promise<KeyedRecord<Content>> {
    if (typeof record !== "object") return this.#get(table, record, {});
    if (table.isPublicOnly && record.holders) throw new TypeError("the record is private, but publicOnly excludes it");
    // Whoever names holders does not mean to publish.
    if (record.type === this.type && (record.holders || !table.holders)) return record;
    throw new TypeError("the record is of another type, or has other holders");
  }
}

/** A page may be empty and still have a next one. */
export async function* pagesOf<Page extends PageWithGaps & { readonly next: string | number | null }>(
  read: (from: Query) => Promise<Page>,
  options: GapOptions = {},
): AsyncGenerator<Page, void> {
  const gaps = new GapReport(options);
  for (let page: Page | undefined; page?.next !== null;) {
    page = await read({ ...gaps.query, after: page?.next ?? undefined });
    await gaps.add(page);
    yield page;
  }
}

function asOf({ height, time }: AsOf): Query {
  return { height, time: timeOf(time, "time") };
}
