/** Finds records without a type that were probably meant for a private one. They would be public for ever. */

import type * as api from "../api.js";
import { askedJson, writeJson } from "../encoding/json.js";
import { LedgerError } from "../errors.js";
import type { User } from "../platform.js";
import { theVerifier } from "../proofs/proof.js";
import type { Connection } from "../transport/connection.js";

const LIST_LIFETIME_MS = 60_000;
/** A node that hangs must not hold up a submission for long. */
const LOOKUP_TIMEOUT_MS = 5_000;

type ListedType = Pick<api.ListedRecordType, "name" | "keyed">;
/** Takes a record as JSON, and returns the name of a type. */
type Finder = (record: string) => string | undefined;

/** Returns the name of a private type among `types` that one of these records looks like, if there is one. */
export async function privateLookalike(
  records: Iterable<unknown>,
  types: readonly ListedType[],
): Promise<string | undefined> {
  const find = await finderFor(types);
  if (!find) return undefined;

  for (const record of records) {
    const name = find(askedJson(record));
    if (name !== undefined) return name;
  }
  return undefined;
}

/** Returns nothing if no type is private. */
async function finderFor(types: readonly ListedType[]): Promise<Finder | undefined> {
  const privateTypes = types.filter(({ keyed }) => keyed?.private);
  if (privateTypes.length === 0) return undefined;

  const rules = writeJson(Object.fromEntries(privateTypes.map(({ name, keyed }) => [name, keyed])));
  const ask = await (await theVerifier()).instance(TypeError);
  return (record) => {
    const answer = ask(`{"lookalike":{"types":${rules},"record":${record}}}`) as { type: string | null };
    return answer.type ?? undefined;
  };
}

/** Checks the records that a ledger submits without a type. */
export class LookalikeGuard {
  #finder: Promise<Finder | undefined> | undefined;
  #hasNoPrivateTypes = false;
  #expiresAt = 0;

  constructor(
    private readonly connection: Connection,
    private readonly user: User,
  ) {}

  /** Refuses a record that looks like one of a private type. */
  async check(record: unknown): Promise<undefined> {
    if (typeof record !== "object" || record === null) return;
    if (performance.now() >= this.#expiresAt) this.#renew();
    if (this.#hasNoPrivateTypes) return;

    // Read before anything is waited for: the caller may change it afterwards.
    const text = askedJson(record);
    const name = (await this.#finder)?.(text);
    if (name === undefined) return;

    throw new TypeError(
      `this looks like a record of the private type ${name}: use records(type).load, or publish it permanently with force`,
    );
  }

  #renew(): void {
    this.#expiresAt = performance.now() + LIST_LIFETIME_MS;
    this.#hasNoPrivateTypes = false;
    this.#finder = this.#fetchTypes().then(async (types) => {
      const finder = await finderFor(types);
      this.#hasNoPrivateTypes = finder === undefined;
      return finder;
    });

    // If the verifier cannot be loaded, the next record tries again.
    this.#finder.catch(() => (this.#expiresAt = 0));
  }

  /** Only the organisation's own nodes are trusted to tell which types are private. A failed lookup refuses nothing. */
  async #fetchTypes(): Promise<readonly ListedType[]> {
    const only = [this.user.identity.organisation];
    const signal = AbortSignal.timeout(LOOKUP_TIMEOUT_MS);
    try {
      const request = { only, patienceMs: 0, signal };
      const { record_types = [] } = await this.connection.json<Partial<api.RecordTypes>>("/v1/record-types", request);
      return record_types;
    } catch (error) {
      if (error instanceof LedgerError || signal.aborted) return [];
      throw error;
    }
  }
}
