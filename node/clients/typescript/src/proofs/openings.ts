/** Fields of records that the ledger shows as salted hashes. */

import { toBase64 } from "../encoding/bytes.js";
import { encodeJson } from "../encoding/cbor.js";
import { jsonOf } from "../encoding/values.js";
import { known } from "../support/option-names.js";
import { ask } from "./proof.js";

const SALT_BYTES = 16;

/** Stores openings, a line of JSON for each. */
export type Keep = (lines: string) => void | Promise<void>;

export interface HideOptions {
  /** Which record it is, such as `line 2`. This stands in the openings. */
  readonly place?: string;
}

/** A record whose fields are hidden. */
export interface Hidden {
  /** What to submit: the record with hashes in place of the fields. */
  readonly record: Readonly<Record<string, unknown>>;
  /** The salt and the value of each field, as a line of JSON. */
  readonly openings: readonly string[];
}

/** What a field was before it was hidden. */
export interface Opening {
  /** Which record it was, in the words of whoever hid the field. */
  readonly record: string;
  readonly field: string;
  readonly hash: string;
  readonly salt: string;
  readonly value: unknown;
}

/**
 * Replaces the values of fields by salted hashes, as `minidlt submit --hash` does.
 *
 * `keep` gets the openings, and must have stored them when it returns. Without them, nobody can ever tell what the
 * fields were. With Node.js, `keepIn` stores them in a file.
 *
 * Throws a `TypeError` if a field is not there, has no name, or is named twice.
 */
export async function hide(
  record: object,
  fields: readonly string[],
  keep: Keep,
  options: HideOptions = {},
): Promise<Hidden> {
  const { place = "" } = known(options, { place: true });
  // Copied before anything is waited for: the caller may change it afterwards.
  const encoded = toBase64(encodeJson(record));
  // An object with `toJSON` may have the values in clear under other names.
  const copy = { ...(jsonOf(record, "") as object) };
  const salts = Array.from(fields, () => toBase64(crypto.getRandomValues(new Uint8Array(SALT_BYTES))));
  const question = { hide: { record: encoded, place, fields, salts } };
  const { hashes, openings } = (await ask(question, TypeError)) as { hashes: object; openings: readonly string[] };
  await keep(openings.map((line) => `${line}\n`).join(""));
  return { record: { ...copy, ...hashes }, openings };
}

/**
 * Checks what a field of a record was. Throws `BadProof` if the record has not the hash of this.
 *
 * @param opening a line of the file of openings, exactly as it stands there
 * @param record the record on the ledger, with the hash
 */
export async function verifyOpening(opening: string, record: unknown): Promise<Opening> {
  return (await ask({ open: { opening, record } })) as Opening;
}
