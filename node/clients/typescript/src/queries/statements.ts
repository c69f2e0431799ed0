/** Fetches statements. One is handed out only if the verifier finds that it holds, and answers what was asked. */

import type { Books, RecordTypes } from "../api.js";
import { platform } from "#platform";

import { BadProof, LedgerError, lost } from "../errors.js";
import type { Receive, User } from "../platform.js";
import type { BalanceProof, Control, Pass, Statement } from "../proofs/statement.js";
import { READ_OPTIONS, type ReadOptions, passWith, statementOf } from "../proofs/statement-file.js";
import { type Names, known } from "../support/option-names.js";
import { type Connection, type Request, route } from "../transport/connection.js";
import { timeOf } from "./search.js";

export interface StatementOptions extends ReadOptions {
  /** The fields and attachments of private records to show. The others stay secret. */
  readonly disclose?: readonly string[];
  /** In Node.js: the path of the file, which only its owner can read. Without it, the file is a `Blob`. */
  readonly out?: string;
}

export interface PeriodOptions extends StatementOptions {
  /** Whom the records concern. Default: the user's organisation. */
  readonly organisation?: string;
  /** The period begins at this time, or with the tally if that is later. */
  readonly since?: Date;
  /** It ends just before this time, which must not be after that of the last block. That is the default. */
  readonly until?: Date;
}

/** Times are inclusive. As text, they are RFC 3339, or a whole day in UTC such as `2026-12-31`. */
export interface BalanceProofOptions extends Omit<StatementOptions, "disclose"> {
  /** In a private book: the fields to show of the record behind each movement, such as its key. */
  readonly disclose?: readonly string[];
  /** Without its sub-accounts. If left out, the amount outstanding. */
  readonly account?: string | undefined;
  /** Empty for a freeze. */
  readonly asset: string;
  /** Also prove all movements from this time on. */
  readonly since?: Date | string | undefined;
  /** The ledger must have a later block. Default: the latest state. */
  readonly at?: Date | string | undefined;
  /** In a dated book, instead of `at`. Then `since` is a value date, too, and the summary tells whether it is `final`. */
  readonly valueDate?: string | undefined;
  /** Prove the account's credit limit, or the number of its freezes. */
  readonly control?: Control | undefined;
}

const STATEMENT: Names<StatementOptions> = { ...READ_OPTIONS, disclose: true, out: true };
const PERIOD: Names<PeriodOptions> = { ...STATEMENT, organisation: true, since: true, until: true };
const BALANCE: Names<BalanceProofOptions> = {
  ...STATEMENT,
  account: true,
  asset: true,
  since: true,
  at: true,
  valueDate: true,
  control: true,
};

interface Asker {
  readonly user: User;
  readonly connection: Connection;
}

interface Question {
  /** Or the book. */
  readonly type: string;
  readonly path: string;
  readonly request: Request;
  /** What the statement must be about, as the verifier's `QuestionSubject`. */
  readonly subject: { readonly period: object } | { readonly record: object } | { readonly balance: object };
  /** The fields of the type's key, by which the verifier identifies a private record. */
  readonly keyFields?: readonly string[];
}

export async function fetchPeriod(asker: Asker, type: string, options: PeriodOptions) {
  const { organisation = asker.user.identity.organisation } = known(options, PERIOD);
  const query = { organisation, since: timeOf(options.since, "since"), until: timeOf(options.until, "until") };
  const subject = { period: { ...query, disclose: options.disclose ?? [] } };
  const path = route`/v1/record-types/${type}/statement`;
  return fetchStatement(asker, { type, path, request: { query }, subject }, options);
}

/** The record may be private only if the request is restricted to some nodes. */
export async function fetchHistory(
  asker: Asker,
  record: { readonly type: string; readonly name: string; readonly holders: readonly string[] | undefined },
  path: string,
  request: Request,
  options: StatementOptions,
) {
  const { type, name, holders } = record;
  const { disclose = [], signal } = known(options, STATEMENT);
  const mayBePrivate = request.only !== undefined;
  const subject = {
    record: {
      name,
      user_organisation: asker.user.identity.organisation,
      may_be_public: !holders && disclose.length === 0,
      may_be_private: mayBePrivate,
      holders,
      required_fields: disclose,
    },
  };

  const keyFields = mayBePrivate ? await fetchKeyFields(asker, type, { ...request, query: {}, signal }) : [];
  return fetchStatement(asker, { type, path, request, subject, keyFields }, options);
}

async function fetchKeyFields({ connection }: Asker, type: string, request: Request): Promise<readonly string[]> {
  const { record_types: types } = await connection.json<RecordTypes>("/v1/record-types", request);
  return types.find(({ name }) => name === type)?.keyed?.key ?? [];
}

/** Whose nodes to ask about a book. Only the user's organisation shows a private one. */
export async function nodesForBook({ user, connection }: Asker, book: string): Promise<Request["only"]> {
  if (connection.nodes.length === 1) return undefined;
  const { books } = await connection.json<Books>("/v1/books");
  return books.some(({ name, keeper }) => name === book && keeper) ? [user.identity.organisation] : undefined;
}

export async function fetchBalance(asker: Asker, book: string, options: BalanceProofOptions) {
  const { account = "", valueDate, control } = known(options, BALANCE);
  const asset = control === "freeze" ? "" : options.asset;
  const [since, at] = [boundOf(options.since, "since", "00:00:00"), boundOf(options.at, "at", "23:59:59.999")];
  const path = route`/v1/books/${book}/proof`;
  const query = { account, asset, since, at, value_date: valueDate, control };
  const request = { query, only: await nodesForBook(asker, book) };
  const subject = { balance: { ...query, disclose: options.disclose ?? [] } };
  return fetchStatement<BalanceProof<Blob | string>>(asker, { type: book, path, request, subject }, options);
}

function boundOf(time: Date | string | undefined, name: string, timeOfDay: string): number | undefined {
  if (typeof time !== "string") return timeOf(time, name);
  // `Date` takes 30 February, and guesses at other forms and at a missing zone.
  const [, day = "", rest = `T${timeOfDay}Z`] = /^(\d{4}-\d\d-\d\d)(T.*(?:Z|[+-]\d\d:\d\d))?$/.exec(time) ?? [];
  return timeOf(new Date(new Date(day).getUTCDate() === Number(day.slice(8)) ? day + rest : NaN), name);
}

/** Writes the parameter `disclose`. */
export function disclosed(names: readonly string[]): string | undefined {
  return names.map((name) => name.replaceAll(",", "\\,")).join() || undefined;
}

/** The `subject` ensures that the result is of this kind. */
async function fetchStatement<Kind = Statement<Blob | string>>(
  { user, connection }: Asker,
  { type, path, request, subject, keyFields }: Question,
  { disclose = [], out, onProgress, signal }: StatementOptions,
): Promise<Kind> {
  const names = disclosed(disclose);
  // No other node may learn the keys and the names of fields.
  const only = names === undefined ? request.only : [user.identity.organisation];
  const download = async (keep: Receive) => {
    let pass: Pass = await passWith(user.genesis, keyFields);
    const receive: Receive = async (piece, at) => {
      try {
        if (at === 0) pass = await passWith(user.genesis, keyFields);
        pass.read(piece, false);
        await keep(piece, at);
        onProgress?.(at + piece.length);
      } catch (error) {
        // No other node helps against a full disk.
        throw lost(out ?? "the statement", error, LedgerError);
      }
    };
    const { node } = await connection.send("GET", path, {
      ...request,
      query: { ...request.query, disclose: names },
      only,
      receive,
      signal,
    });
    const { is_answer: isAnswer, ...summary } = pass.end({ record_type: type, subject });
    if (isAnswer) return summary;
    throw new BadProof(`${node}: its statement is about something other than what was requested: ${summary.says}`);
  };
  if (out !== undefined) return statementOf(await platform.write(out, download), out, user.genesis) as Kind;
  // A browser may move these to its disk.
  const pieces: Blob[] = [];
  const summary = await download((piece, at) => {
    if (at === 0) pieces.length = 0;
    pieces.push(new Blob([piece as Uint8Array<ArrayBuffer>]));
  });
  return statementOf(summary, new Blob(pieces), user.genesis) as Kind;
}
