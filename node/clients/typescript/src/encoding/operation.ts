/**
 * Operations, from the form in which the API shows them to the form that is signed. Which member needs what is in
 * `signed-members.ts`, which is generated from the node's own definitions.
 */

import type * as api from "../api.js";
import { fromBase64, fromHex } from "./bytes.js";
import { type Structure, encodeJson, encodeJsonAt } from "./cbor.js";
import { type Identity, parseIdentity } from "./identity.js";
import { ENCODINGS, OMITTED_IF_EMPTY, OMITTED_IF_FALSE, OMITTED_IF_NULL } from "./signed-members.js";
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

/** Users choose the keys of this object, so they mean nothing here. */
const map: Reader = (value, path, depth) => {
  const members = membersOf(value)?.map(
    ([key, member]) => [unicodeOf(key, path), structure(member, path, depth + 1)] as const,
  );
  return members ? Object.fromEntries(members) : structure(value, path, depth);
};

const ENCODERS = {
  base64: bytes(fromBase64),
  // A lone content is the root of the paths in its errors; among edits, they must tell which one.
  content: (value, path) => encodeJsonAt(value, path.includes("[") ? path : ""),
  "content[]": listOf(encodeJson),
  decimal: (value, path) => (typeof value === "number" ? String(value) : scalarOf(value, path)),
  hex,
  "hex[]": listOf(hex),
  identity,
  "identity[]": listOf(identity),
  map,
} satisfies Record<string, Reader>;

const READERS = new Map<string, Reader>(
  Object.entries(ENCODINGS).map(([name, encoding]) => [name, ENCODERS[encoding]]),
);

function isOmitted(value: unknown, parent: string, name: string): boolean {
  const isIn = (names: readonly string[]) => names.includes(name) || names.includes(`${parent}.${name}`);
  if (Array.isArray(value)) return value.length === 0 && isIn(OMITTED_IF_EMPTY);
  return (value === null && isIn(OMITTED_IF_NULL)) || (value === false && isIn(OMITTED_IF_FALSE));
}

/** Reads the value of the member `parent`, which has no encoding of its own. */
const within =
  (parent: string): Reader =>
  (value, path, depth) => {
    checkDepth(depth, path);
    if (isBytes(value)) return value;
    if (Array.isArray(value))
      return listOf(within(parent))(parent === "serials" ? value.toSorted() : value, path, depth);
    const members = membersOf(value)
      ?.filter(([name, member]) => !isOmitted(member, parent, name))
      .map(([name, member]): [string, Structure] => [
        unicodeOf(name, path),
        readerOf(parent, name)(member, path ? `${path}.${name}` : name, depth + 1),
      ]);
    return members ? Object.fromEntries(members) : scalarOf(value, path);
  };

/** Everybody sees an edit. */
const publicEdit: Reader = (value, path, depth) => {
  if (!(value as { holders?: unknown } | null)?.holders) return within("edits")(value, path, depth);
  throw new TypeError(`${path}: the record is private: use revise or draftEdits of a Ledger`);
};

function readerOf(parent: string, name: string): Reader {
  if (name === "revise" || name === "edits") return listOf(publicEdit);
  return READERS.get(`${parent}.${name}`) ?? READERS.get(name) ?? within(name);
}

/** Returns what is signed of an operation. */
export function structure(value: unknown, path = "", depth = 1): Structure {
  return within("")(value, path, depth);
}
