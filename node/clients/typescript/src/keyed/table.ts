/** The requests and transactions for one type with a key: for its public records, or the private ones of some holders. */

import type * as api from "../api.js";
import { writeJson } from "../encoding/json.js";
import type { Operation } from "../encoding/operation.js";
import { Failed, LedgerError, Refused } from "../errors.js";
import type { EndorseOptions, FollowOptions, RecordDraftOptions, SubmitOptions } from "../options.js";
import type { User } from "../platform.js";
import type { Proposals } from "../proposals/proposals.js";
import { OversizedTransaction, PayloadTooLarge } from "../refusals.js";
import { Draft } from "../submissions/draft.js";
import type { Committed, Submission } from "../submissions/submission.js";
import { type Connection, type Query, type Request, route } from "../transport/connection.js";
import { refused, textOf } from "../transport/problems.js";
import { parseRecords } from "./record.js";
import { type Change, type Comparison, type Row, partsOf } from "./sheet.js";

const CONFLICT = 409;

type Terms = Omit<api.PrivateRecord, "root">;
type SignOptions = Pick<RecordDraftOptions, "endorsers" | "attachments" | "lifetimeMs">;

/** What records need of a `Ledger`. */
export interface Session {
  readonly user: User;
  readonly connection: Connection;
  send(operation: Operation, options: EndorseOptions): Promise<Submission>;
  /** These two sign, and send nothing. */
  signPublic(operation: Operation, options: SignOptions): Promise<Submission>;
  signPrivate(terms: Terms, record: object, options: SignOptions): Promise<Submission>;
  readonly proposals: Proposals;
  frames<Frame extends { readonly height: number }>(query: Query, options: FollowOptions): AsyncIterable<Frame>;
}

type RecordsOf<Answer> = (answer: Answer) => readonly (api.KeyedRecord | null | undefined)[];

export class Table {
  constructor(
    readonly session: Session,
    readonly type: string,
    /** Of private records: all their holders, in order. */
    readonly holders: string[] | undefined,
  ) {}

  read<Answer>(path: string, query: Query, recordsOf: RecordsOf<Answer>): Promise<Answer> {
    return this.#ask("GET", path, { query: { ...query, holders: this.holders?.join() } }, recordsOf);
  }

  /** Asks what would become of rows. */
  async compare(rows: readonly Row[], options: Readonly<Record<string, unknown>>): Promise<Comparison[]> {
    const { acceptKeys, ...how } = options;
    if (acceptKeys) Object.assign(how, { accept_keys: acceptKeys });
    const path = route`/v1/record-types/${this.type}/compare`;
    const compared: Comparison[] = [];
    for (const part of partsOf(rows, ({ asked }) => asked)) {
      // Large records end an answer early.
      for (let left = part; left.length > 0;) {
        const body = writeJson({ rows: left.map(({ asked }) => asked), ...how, holders: this.holders });
        const currentOf = ({ rows }: api.ComparedRows) => rows.map(({ current }) => current);
        const { rows } = await this.#ask("POST", path, { type: "application/json", body }, currentOf);
        if (rows.length === 0 || rows.length > left.length) throw new LedgerError("the node answered about other rows");
        compared.push(...rows.map((verdict, nth) => ({ ...(left[nth] as Row), verdict })));
        left = left.slice(rows.length);
      }
    }
    return compared;
  }

  /** Submits changes in one transaction. That of a private record holds only one. */
  async start(
    changes: readonly Change[],
    options: EndorseOptions & Pick<SubmitOptions, "attachments">,
  ): Promise<Submission> {
    return (await this.#sign(changes, options)).start(options);
  }

  /** Signs the same transaction, for a proposal. */
  async draft(changes: readonly Change[], options: SignOptions & { readonly lifetimeMs: number }): Promise<Draft> {
    return Draft.ofKept((await this.#sign(changes, options)).kept, this.session.user.genesis);
  }

  #sign(changes: readonly Change[], options: SignOptions): Promise<Submission> {
    const { session, type, holders } = this;
    if (!holders) return session.signPublic({ revise: changes.map(({ edit }) => edit) }, options);
    const [{ edit, verdict }] = changes as [Change];
    // Only nodes know the secret, and so the tag that stands for the key. What is done with the record is not theirs.
    const { keyed, needs } = verdict.private ?? {};
    const { replaces, before, content } = edit;
    const what = !replaces ? "create" : content ? "amend" : "cancel";
    const tag = (keyed as Partial<Record<string, { tag: string }>> | undefined)?.[what]?.tag;
    if (tag === undefined) throw new LedgerError(`the node has not told how to ${what} the private record`);
    const own = { [what]: { tag, ...(replaces && { replaces }) } } as NonNullable<api.PrivateRecord["keyed"]>;
    const terms = { holders, type, keyed: own, ...(needs && { needs }) };
    return session.signPrivate(terms, (content ?? before) as object, options);
  }

  /** Commits the edit of a record that was read. */
  async commit(edit: api.Edit, options: EndorseOptions): Promise<Committed> {
    if (!this.holders) return (await this.session.send({ revise: [edit] }, options)).committed();
    return (await this.start([await this.#compared(edit)], options)).committed();
  }

  /** Signs the same edit, for a proposal. */
  async draftOf(edit: api.Edit, options: SignOptions & { readonly lifetimeMs: number }): Promise<Draft> {
    return this.draft([await this.#compared(edit)], options);
  }

  /** Asks the node about an edit, and throws if it cannot be made. */
  async #compared(edit: api.Edit): Promise<Change> {
    const { owner, replaces, before, content } = edit;
    const row = { at: 0, asked: { content: content ?? before, revision: replaces, owner } as api.SheetRow };
    const [one] = (await this.compare([row], { insist: true, cancel: !content })) as [Comparison];
    const { status, current, refusal } = one.verdict;
    if (current && current.revision === replaces) return { ...one, edit };
    const kind = status === "unchanged" ? "no-change" : status === "cancelled" ? "record-cancelled" : "stale-revision";
    const type = `urn:minidlt:problem:${refusal?.kind ?? kind}`;
    throw refused({ type, title: "The edit is refused", status: CONFLICT, detail: refusal?.detail ?? kind });
  }

  /** Has the holders make the secret with which they hide the keys. It is the seed of this record. */
  async makeSecret(holders: string[]): Promise<void> {
    try {
      const terms = { holders, type: this.type, keyed: "secret" as const };
      const submission = await this.session.signPrivate(terms, { secret: true }, {});
      await (await submission.start()).committed();
    } catch (error) {
      // Somebody else was first.
      if (!isConflict(error)) throw error;
    }
  }

  #ask<Answer>(method: "GET" | "POST", path: string, request: Request, recordsOf: RecordsOf<Answer>): Promise<Answer> {
    const { connection, user } = this.session;
    // No other node may learn the keys and contents.
    const only = this.holders && [user.identity.organisation];
    return connection.ask(method, path, { ...request, only }, (answer) => {
      return parseRecords(textOf(answer), recordsOf, this.holders);
    });
  }
}

/** Whether fewer rows may be taken. */
export function isOversized(error: unknown): boolean {
  return error instanceof OversizedTransaction || error instanceof PayloadTooLarge;
}

/** Whether the ledger was otherwise than a transaction expected. */
export function isConflict(error: unknown): boolean {
  return error instanceof Failed || (error instanceof Refused && error.status === CONFLICT);
}
