/** Which record types are private. Another organisation's node could deny it, to be sent their records. */

import type * as api from "../api.js";
import { askedJson, parseJson, parseWithFloats } from "../encoding/json.js";
import { LedgerError } from "../errors.js";
import type { Answer, User } from "../platform.js";
import { ask } from "../proofs/proof.js";
import { RecordDoesNotFit } from "../refusals.js";
import { pause } from "../support/pause.js";
import { type Connection, type Request, route } from "../transport/connection.js";
import { textOf } from "../transport/problems.js";

export const TYPES_PATH = "/v1/record-types";
/** Nodes that failed are skipped for this multiple of the time that they cost. */
const BACKOFF = 10;
const CHECKED_AT_ONCE = 100;
/** How long to wait for the header that certifies a new type, and between two questions. */
const [PROOF_TIMEOUT_MS, PAUSE_MS] = [10_000, 100];

/** Gives the record with its computed fields, if it lacked any. */
export type RecordCheck = (record: unknown) => Promise<object | undefined>;

/** Refuses to publish a row that an export has marked as private, unless its user says so. */
function checkExport(record: unknown, publicOnly = false): void {
  const { _holders } = (record ?? {}) as { readonly _holders?: unknown };
  if (publicOnly || (_holders ?? "") === "") return;

  throw new TypeError(
    "this is an export of a private record, and would be public: " +
      "give privateTo, or publicOnly to publish it permanently",
  );
}

/** What the user has said about some records without holders. */
interface Publication {
  readonly recordType?: string;
  readonly publicOnly?: boolean;
}

export class Privacy {
  #isPrivate = new Map<string, boolean>();
  #withChecks: readonly string[] = [];
  #withConsent: readonly string[] = [];
  #mixed: readonly string[] = [];
  #computed = new Map<string, readonly string[]>();
  #isOwnList = false;
  readonly #proven = new Map<string, boolean>();
  #lookup: Promise<unknown> | undefined;
  #retryAt = 0;

  constructor(
    private readonly connection: Connection,
    private readonly user: User,
  ) {}

  /** Returns the list of types, from the user's organisation if it answers. Fails if it denies a private name. */
  async types(names: readonly string[] = [], request: Request = {}): Promise<api.RecordTypes> {
    const read = (answer: Answer) => [parseJson(textOf(answer)) as api.RecordTypes, answer.node] as const;
    const get = (more?: Request) => this.connection.ask("GET", TYPES_PATH, { ...request, ...more }, read);
    const began = performance.now();
    const [listed, url] = await (this.connection.nodes.length === 1 || began < this.#retryAt
      ? get()
      : get({ only: [this.user.identity.organisation], patienceMs: 0 }).catch((error: unknown) => {
          if (!(error instanceof LedgerError)) throw error;
          this.#retryAt = began + BACKOFF * (performance.now() - began);
          return get();
        }));
    const found = new Map(listed.record_types.map(({ name, keyed }) => [name, Boolean(keyed?.private)]));
    const owner = this.user.nodes && (await this.connection.ownerOf(url).catch(() => ""));
    const isOwn = owner === this.user.identity.organisation;
    for (const name of names) {
      if (!isOwn && !found.get(name) && (await this.#isProvablyPrivate(name, found.has(name), request))) {
        throw new LedgerError(`type ${name} is private, but the node denies it: use another node`);
      }
    }
    [this.#isPrivate, this.#isOwnList] = [found, isOwn];
    this.#withChecks = listed.record_types
      .filter((type) => [type, ...(type.keyed?.states?.steps ?? [])].some(({ checks }) => checks?.length))
      .map(({ name }) => name);
    this.#computed = new Map(listed.record_types.flatMap(({ name, computed }) => (computed ? [[name, computed]] : [])));
    this.#withConsent = listed.record_types
      .filter(({ keyed, versions }) => keyed?.moves?.length ?? versions?.current)
      .map(({ name }) => name);
    this.#mixed = listed.record_types
      .filter(({ keyed, may_have_private }) => may_have_private && !keyed?.private)
      .map(({ name }) => name);
    return listed;
  }

  /** Whether any of these types is private. It is not cached, because a type can become private. */
  async hasAny(types: readonly string[]): Promise<boolean> {
    await this.types(types);
    return types.some((name) => this.#isPrivate.get(name));
  }

  /** After `types`: whether a type is not private, but the user's organisation may have private records of it. */
  isMixed(type: string): boolean {
    return this.#mixed.includes(type);
  }

  /** Whether edits of these types need a node's comparison: for their holders, version, consent or computed fields. */
  async needComparing(types: readonly string[]): Promise<boolean> {
    return (
      (await this.hasAny(types)) || types.some((name) => this.#withConsent.includes(name) || this.#computed.has(name))
    );
  }

  /** After `types`, fills the empty computed fields of a record without a key, if any. No other organisation is trusted. */
  async withComputed(name: string, record: unknown): Promise<object | undefined> {
    if (typeof record !== "object" || record === null) return undefined;
    const given = new Map<string, unknown>(Object.entries(record));
    const empty = this.#computed.get(name)?.filter((field) => (given.get(field) ?? "") === "");
    if (!empty?.length) return undefined;
    const body = askedJson({ compute: "empty", rows: [{ content: record }] });
    const request = { type: "application/json", body, only: [this.user.identity.organisation] };
    const answer = await this.connection.send("POST", route`/v1/record-types/${name}/compare`, request);
    const { computed = [], refusal } = (parseJson(textOf(answer)) as api.ComparedRows).rows[0] ?? {};
    if (refusal && computed.length === 0) throw new TypeError(refusal.detail);
    for (const { field, value } of computed) if (empty.includes(field)) given.set(field, value);
    return Object.fromEntries(given);
  }

  /** Has a node run the checks of a public operation (JSON). Other errors give false, and are left to the submission. */
  async runChecks(types: readonly string[], body: string): Promise<boolean> {
    if (!types.some((name) => this.#withChecks.includes(name))) return true;
    const request = { type: "application/json", body, patienceMs: 0 };
    return this.connection.send("POST", "/v1/transactions/prepare", request).then(Boolean, (error: unknown) => {
      if (error instanceof RecordDoesNotFit) throw error;
      return false;
    });
  }

  /** Whether a record of this type, or without one, needs `publicOnly`. Any user of the organisation can change that. */
  async requiresPublicOnly(name: string | undefined): Promise<boolean> {
    const listed = await this.connection.json<Partial<api.RecordTypes>>(TYPES_PATH);
    const entry = name ? listed.record_types?.find((type) => type.name === name) : listed;
    const canTell = listed.requires_public_only !== undefined;
    return !canTell || entry?.requires_public_only === true;
  }

  /** Returns a check for each public record of a type in turn. Those of a `list` share requests. */
  recordCheck({ recordType: name, publicOnly }: Publication, list: readonly unknown[] = []): RecordCheck {
    let lookup: Promise<undefined> | undefined;
    if (!name) {
      return async (record) => {
        checkExport(record, publicOnly);
        return (lookup ??= this.#checkPublic(name, publicOnly));
      };
    }
    let [taken, havePassed] = [0, false];
    const json = (contents: unknown[]) =>
      `{"record":{"type":${askedJson(name)},"contents":[${contents.map((one) => askedJson(one)).join()}]}}`;
    const checkFrom = async (at: number) => this.runChecks([name], json(list.slice(at, at + CHECKED_AT_ONCE)));
    return async (record) => {
      const at = taken++;
      checkExport(record, publicOnly);
      // Read before anything is waited for: the caller may change it afterwards.
      const text = (!this.#isPrivate.has(name) || this.#withChecks.includes(name)) && json([record]);
      await (lookup ??= this.#checkPublic(name, publicOnly));
      if (!text) return undefined;
      if (at % CHECKED_AT_ONCE === 0) havePassed = at < list.length && (await checkFrom(at).catch(() => false));
      if (havePassed) return undefined;
      const copy = this.#computed.has(name) && (parseWithFloats(text) as { record: { contents: unknown[] } });
      const filled = copy ? await this.withComputed(name, copy.record.contents[0]) : undefined;
      await this.runChecks([name], filled ? json([filled]) : text);
      return filled;
    };
  }

  /** Refuses records without a key that must not be public, or whose user must say that they are. */
  async #checkPublic(name: string | undefined, publicOnly = false): Promise<undefined> {
    if (name) await this.#checkType(name);
    if (publicOnly || !(await this.requiresPublicOnly(name))) return;

    const records = name ? `records of type ${name}` : "records without a type";
    throw new TypeError(
      `private records are in use here, and ${records} would be public: ` +
        "give privateTo, or publicOnly to publish them permanently",
    );
  }

  /** Refuses a type that is known to be private. Only an unknown type costs a request. */
  async #checkType(name: string): Promise<void> {
    if (!this.#isPrivate.has(name)) {
      // Signing works without a node, and before the type exists.
      await (this.#lookup ??= this.types([], { patienceMs: 0 }).catch(() => undefined));
      this.#lookup = undefined;
    }
    const listed = this.#isPrivate.get(name);
    const request = listed === false ? {} : undefined;
    if (listed === true || (!this.#isOwnList && (await this.#isProvablyPrivate(name, true, request)))) {
      throw new TypeError(`type ${name} is private: use records(type).load`);
    }
  }

  /** Has the client core decide. If it needs a proof, that is fetched, given a `request`. */
  async #isProvablyPrivate(name: string, isListed: boolean, request: Request | undefined): Promise<boolean> {
    const { genesis, nodes } = this.user;
    // A page that comes from a node also has its genesis from there.
    if (!nodes || !genesis) return false;
    const [path, end] = [route`/v1/record-types/${name}`, performance.now() + PROOF_TIMEOUT_MS];
    for (let proof: string | undefined; !this.#proven.has(name);) {
      const found = ((await ask({ privacy: { genesis, name, proof } })) as { private: boolean | null }).private;
      if (found !== null) this.#proven.set(name, found);
      if (found !== null || !request) break;
      if (!isListed) await this.connection.send("GET", path, request); // throws NotFound
      if (proof !== undefined) {
        if (performance.now() > end) throw new LedgerError(`no proof that type ${name} is public: use another node`);
        await pause(PAUSE_MS, this.connection.closing);
      }
      proof = textOf(await this.connection.send("GET", path, { ...request, query: { proof: "true" } }));
    }
    return this.#proven.get(name) ?? false;
  }
}
