/** Runs a task of the client core (`node/clients/core`). The core decides what to do, and this file does the I/O. */

import type * as api from "../api.js";
import { toHex } from "../encoding/bytes.js";
import { askedJson, writeJson } from "../encoding/json.js";
import { isBytes } from "../encoding/values.js";
import { BadRows, Failed, LedgerError, Refused, type RowFault } from "../errors.js";
import type { User } from "../platform.js";
import { theVerifier } from "../proofs/proof.js";
import { pause } from "../support/pause.js";
import type { Connection } from "../transport/connection.js";
import { conflict, textOf } from "../transport/problems.js";
import { type Privacy, TYPES_PATH } from "./privacy.js";

export type Rows<Content> = Iterable<Content> | AsyncIterable<Content>;

/** A transaction that is ready to be signed. Its operation and private content are CBOR in base64. */
export interface Prepared {
  readonly operation: string;
  readonly content: string | null;
  readonly record: unknown;
  /** The organisations whose nodes may receive it. */
  readonly only: readonly string[] | null;
  /** Whether the caller's endorsers and attachments apply to it. */
  readonly endorse: boolean;
  readonly attach: boolean;
  /** The row whose document it attaches. */
  readonly original?: number;
  /** A proposal of the same edits, to be signed instead. */
  readonly waiting?: string;
}

export interface Handlers<Progress> {
  /** Proposes or commits a transaction, and returns its id. */
  readonly send?: (transaction: Prepared, isProposal: boolean, request: number) => Promise<string>;
  /** Signs another user's proposal, which the core found equal to the rows. */
  readonly sign?: (proposal: string, request: number) => Promise<string>;
  readonly onProgress?: ((progress: Progress) => void) | undefined;
  readonly parse?: (step: string) => unknown;
  readonly signal?: AbortSignal | undefined;
}

interface CoreRequest {
  readonly id: number;
  readonly http?: { method: "GET" | "POST"; path: string; body: string | null; only: string[] | null };
  readonly submit?: Prepared;
  readonly propose?: Prepared;
  readonly sign?: { proposal: string };
  readonly pause?: number;
}

interface Failure {
  readonly request?: number;
  readonly unsent?: { rows: number[]; holders: string[]; request?: number; refused?: api.Refusal }[];
  readonly rows?: RowFault[];
  readonly refused?: api.Refusal;
  readonly usage?: string;
  readonly node?: string;
}

type Step<Result, Progress> = { requests: CoreRequest[]; progress?: Progress; done?: Result; failed?: Failure };

/** Returns the rows as a JSON array. Each is written at once, because the caller may reuse the object. */
export async function jsonOfRows(rows: Rows<unknown>): Promise<string> {
  // Each character or byte would be a row.
  if (typeof rows === "string" || isBytes(rows)) throw new TypeError("a list of rows is expected: parse it");
  const texts: string[] = [];
  for await (const row of rows) texts.push(askedJson(row, `rows[${texts.length}]`));
  return `[${texts.join()}]`;
}

export async function runTask<Result, Progress>(
  { user, connection, privacy }: { readonly user: User; readonly connection: Connection; readonly privacy: Privacy },
  start: { readonly task: object; readonly sheet: { readonly type: string; readonly holders: unknown } },
  rows: string,
  { send, sign, onProgress, parse, signal }: Handlers<Progress>,
): Promise<Result> {
  const ask = await (await theVerifier()).instance(TypeError, parse);
  const errors = new Map<number | undefined, Error>();
  const replies: object[] = [];
  let wake: () => void;
  let isPrivate = start.sheet.holders !== undefined;
  const perform = async ({ id, http, submit, propose, sign: equal, pause: ms = 0 }: CoreRequest) => {
    const transaction = submit ?? propose;
    if (transaction) return send?.(transaction, propose !== undefined, id);
    if (equal) return sign?.(equal.proposal, id);
    if (!http) return pause(ms, connection.closing).then(() => "");
    if (http.path === TYPES_PATH && !http.only) {
      const { record_types, requires_public_only } = await privacy.types([start.sheet.type], { signal });
      return JSON.stringify({ record_types: record_types.map(typeForCore), requires_public_only });
    }
    const json = http.body !== null && { type: "application/json", body: http.body };
    const request = { ...json, only: http.only ?? undefined, signal };
    // Only one's own nodes know whether a compared row has the key of a private record.
    const sending =
      json && !http.only
        ? connection.sendPreferring(user.identity.organisation, http.method, http.path, request)
        : connection.send(http.method, http.path, request);
    const answer = textOf(await sending);
    // Rows of a public type may match private records, too.
    isPrivate ||= http.only !== null || answer.includes('"private_id":');
    return answer;
  };
  const reply = async (request: CoreRequest) => {
    const { id } = request;
    try {
      replies.push({ id, ok: await perform(request) });
    } catch (error) {
      errors.set(id, error as Error);
      replies.push({ id, error: kindOf(error) });
    }
    wake();
  };
  const seed = toHex(crypto.getRandomValues(new Uint8Array(32)));
  let question = `{"start":{"rows":${rows},${writeJson({ ...start, seed, now: Date.now() }).slice(1)}}`;
  for (;;) {
    signal?.throwIfAborted();
    const { requests, progress, done, failed } = ask(question) as Step<Result, Progress>;
    if (progress) onProgress?.(progress);
    if (failed) {
      const error = errors.get(failed.request) ?? errorOf(failed, isPrivate);
      const unknown = [...errors.values()].flatMap((one) => (one instanceof LedgerError ? one.submissions : []));
      if (error instanceof LedgerError) error.submissions = unknown;
      const unsent = failed.unsent?.map(({ rows, holders, ...cause }) => ({
        rows,
        holders,
        error: errors.get(cause.request) ?? errorOf(cause, isPrivate),
      }));
      if (unsent) {
        Object.defineProperty(error, "unsent", { value: unsent });
        const todo = kindOf(error) === "refused-by-keeper" ? "were refused" : "were not sent: repeat the load";
        error.message += `; the rows in unsent ${todo}`;
      }
      throw error;
    }
    if (done) return done;
    for (const request of requests) void reply(request);
    await new Promise<void>((resolve) => (wake = resolve));
    question = JSON.stringify({ resume: { replies: replies.splice(0), now: Date.now() } });
  }
}

/** Leaves out the schema and the checks, which may be large. */
function typeForCore(type: api.ListedRecordType): object {
  const { name, keyed, versions, computed, checked, may_have_private, requires_public_only } = type;
  return { name, keyed, versions, computed, checked, may_have_private, requires_public_only };
}

function kindOf(error: unknown): string {
  if (!(error instanceof Failed)) return error instanceof Refused ? error.kind : "";
  return error.errors.find(({ code }) => code === "refused-by-keeper")?.code ?? "failed";
}

function errorOf({ rows, refused, usage, node = "the request failed" }: Failure, isPrivate: boolean): Error {
  if (rows) return new BadRows(rows, isPrivate);
  if (refused) return conflict("The edit is refused", refused);
  return usage === undefined ? new LedgerError(node) : new TypeError(usage);
}
