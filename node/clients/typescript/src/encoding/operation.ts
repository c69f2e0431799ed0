/** Operations, from the form in which the API shows them to the form that is signed. */

import type * as api from "../api.js";
import { fromBase64, fromHex } from "./bytes.js";
import { type Structure, encodeJson, encodeJsonAt } from "./cbor.js";
import { type Identity, parseIdentity } from "./identity.js";
import { checkDepth, isBytes, membersOf, scalarOf, unicodeOf } from "./values.js";

/** An operation as one may write it: identities also as `name@organisation`, and bytes as such. */
export type Operation = Input<api.SignedOperation>;

type Input<T> = [api.Identity] extends [T]
  ? Exclude<T, api.Identity> | Identity | string
  : T extends string
    ? T | Uint8Array
    : T extends readonly (infer Item)[]
      ? readonly Input<Item>[]
      : T extends object
        ? { readonly [Name in keyof T]: Input<T[Name]> }
        : T;

type Reader = (value: unknown, path: string, depth: number) => Structure;

const bytes =
  (read: (text: string) => Uint8Array): Reader =>
  (value, path, depth) =>
    typeof value === "string" ? read(value) : structure(value, path, depth);
const hex = bytes(fromHex);
const identity: Reader = (value, path) => {
  const { name, organisation } = typeof value === "string" ? parseIdentity(value) : (value as Identity);
  return structure({ name, organisation }, path);
};
const listOf =
  (read: Reader): Reader =>
  (value, path, depth) => {
    if (!Array.isArray(value)) throw new TypeError(`${path}: a list is expected`);
    // Not map, which skips the gaps of a list.
    return Array.from(value, (item, at) => read(item, `${path}[${at}]`, depth + 1));
  };

/** The members of this object are fields of records, whatever they are called. */
const namesOf: Reader = (value, path, depth) => {
  const members = membersOf(value)?.map(([field, name]) => [unicodeOf(field, path), scalarOf(name, path)] as const);
  return members ? Object.fromEntries(members) : structure(value, path, depth);
};

/** Everybody sees an edit. */
const publicEdit: Reader = (value, path, depth) => {
  if (!(value as { holders?: unknown } | null)?.holders) return structure(value, path, depth);
  throw new TypeError(`${path}: the record is private: use revise or draftEdits of a Ledger`);
};

/** Reads an object by these readers alone, and leaves nothing out. */
const objectOf =
  (readers: Readonly<Record<string, Reader>>): Reader =>
  (value, path, depth) => {
    const members = membersOf(value)?.map(([name, member]): [string, Structure] => {
      const read = (Object.hasOwn(readers, name) && readers[name]) || structure;
      return [unicodeOf(name, path), read(member, `${path}.${name}`, depth + 1)];
    });
    return members ? Object.fromEntries(members) : structure(value, path, depth);
  };

/** Members that the API shows as `null`, `[]` or `false`, and that are signed only with a value. */
const OPTIONAL = new Set(["before", "checks", "content", "indexes", "keyed", "match", "private", "tally"]);
const BOOK_OPTIONS = new Set(["authority", "control", "date", "dated", "forced", "signed", "when"]);
const FLAGS = new Set(["always", "dated", "forced", "signed", "tally"]);
const OPTIONAL_LISTS = new Set(["checks", "indexes", "moves", "pending", "posted", "readers", "serials"]);
const isLeftOut = ([name, member]: [string, unknown]) =>
  ((OPTIONAL.has(name) || BOOK_OPTIONS.has(name)) && member === null) ||
  (OPTIONAL_LISTS.has(name) && Array.isArray(member) && member.length === 0) ||
  (FLAGS.has(name) && member === false);

/** How members are encoded that JSON shows in another form. */
const READERS: Readonly<Record<string, Reader>> = {
  amount: (value, path) => (typeof value === "number" ? String(value) : scalarOf(value, path)),
  arguments: encodeJson,
  before: encodeJsonAt,
  // Its `before` is not a record's content.
  consent: objectOf({}),
  content: encodeJsonAt,
  contents: listOf(encodeJson),
  decide: objectOf({
    follows: hex,
    transactions: listOf(hex),
    refused: listOf(hex),
    extracts: listOf(objectOf({ root: hex, balances: hex })),
  }),
  references: namesOf,
  revise: listOf(publicEdit),
  edits: listOf(publicEdit),
  schema: encodeJson,
  serials: (value, path, depth) => structure(Array.isArray(value) ? value.toSorted() : value, path, depth),
  module: bytes(fromBase64),
  admin_key: hex,
  block: hex,
  network: hex,
  next_recovery_key: hex,
  recovery_key: hex,
  proposal: hex,
  public_key: hex,
  record: hex,
  root: hex,
  sha256: hex,
  signature: hex,
  tag: hex,
  gateways: listOf(identity),
  member: identity,
  node: identity,
  proposer: identity,
  user: identity,
  voter: identity,
};

/** Returns what is signed of an operation. */
export function structure(value: unknown, path = "", depth = 1): Structure {
  checkDepth(depth, path);
  if (isBytes(value)) return value;
  if (Array.isArray(value)) return listOf(structure)(value, path, depth);
  const members = membersOf(value)
    ?.filter((one) => !isLeftOut(one))
    .map(([name, member]): [string, Structure] => {
      const read = (Object.hasOwn(READERS, name) && READERS[name]) || structure;
      return [unicodeOf(name, path), read(member, path ? `${path}.${name}` : name, depth + 1)];
    });
  return members ? Object.fromEntries(members) : scalarOf(value, path);
}
