/** Which record types are private. Another organisation's node could deny it, to be sent their records. */

import type * as api from "../api.js";
import { LedgerError } from "../errors.js";
import type { User } from "../platform.js";
import { ask } from "../proofs/proof.js";
import { RecordDoesNotFit } from "../refusals.js";
import type { Connection, Request } from "../transport/connection.js";

export const TYPES_PATH = "/v1/record-types";
/** Nodes that failed are skipped for this multiple of the time that they cost. */
const BACKOFF = 10;

export class Privacy {
  #isPrivate = new Map<string, boolean>();
  #withChecks: readonly string[] = [];
  #initial: readonly string[] | undefined;
  #lookup: Promise<unknown> | undefined;
  #retryAt = 0;

  constructor(
    private readonly connection: Connection,
    private readonly user: User,
  ) {}

  /** Returns the list of types, from a node of the user's organisation if one answers. */
  async types(request: Request = {}): Promise<api.RecordTypes> {
    const get = (more?: Request) => this.connection.json<api.RecordTypes>(TYPES_PATH, { ...request, ...more });
    const began = performance.now();
    const listed = await (this.connection.nodes.length === 1 || began < this.#retryAt
      ? get()
      : get({ only: [this.user.identity.organisation], patienceMs: 0 }).catch((error: unknown) => {
          if (!(error instanceof LedgerError)) throw error;
          this.#retryAt = began + BACKOFF * (performance.now() - began);
          return get();
        }));
    const found = new Map(listed.record_types.map(({ name, keyed }) => [name, Boolean(keyed?.private)]));
    const denied = (await this.#inGenesis()).find((name) => !found.get(name));
    if (denied)
      throw new LedgerError(`type ${denied} is private in the genesis file, but not at the node: use another node`);
    this.#isPrivate = found;
    this.#withChecks = listed.record_types
      .filter((type) => [type, ...(type.keyed?.states?.steps ?? [])].some(({ checks }) => checks?.length))
      .map(({ name }) => name);
    return listed;
  }

  /** Whether any of these types is private. It is not cached, because a type can become private. */
  async hasAny(types: readonly string[]): Promise<boolean> {
    await this.types();
    return types.some((name) => this.#isPrivate.get(name));
  }

  /** After `hasAny`, has a node run the checks of public edits (JSON). Other errors are left to the submission. */
  async runChecks(types: readonly string[], edits: string): Promise<void> {
    if (!types.some((name) => this.#withChecks.includes(name))) return;
    const request = { type: "application/json", body: `{"revise":${edits}}`, patienceMs: 0 };
    await this.connection.send("POST", "/v1/transactions/prepare", request).catch((error: unknown) => {
      if (error instanceof RecordDoesNotFit) throw error;
    });
  }

  /** Refuses a type that is known to be private. Only an unknown type costs a request. */
  async checkPublic(name: string | undefined): Promise<void> {
    if (!name) return;
    if (!this.#isPrivate.has(name)) {
      // Signing works without a node.
      await (this.#lookup ??= this.types({ patienceMs: 0 }).catch(() => undefined));
      this.#lookup = undefined;
    }
    if (this.#isPrivate.get(name) === true || (await this.#inGenesis()).includes(name)) {
      throw new TypeError(`type ${name} is private: use records(type).load`);
    }
  }

  async #inGenesis(): Promise<readonly string[]> {
    const { genesis, nodes } = this.user;
    // A page that comes from a node also has its genesis from there.
    if (!nodes || !genesis.includes("private")) return [];
    return (this.#initial ??= ((await ask({ private_types: { genesis } })) as { names: string[] }).names);
  }
}
