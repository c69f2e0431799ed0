/** The content of private records, and what the ledger has of it. */

import { sha256 } from "@noble/hashes/sha2.js";
import { decode } from "cbor2/decoder";

import { concat, fromHex, toHex, uint64 } from "./bytes.js";
import { type Structure, compareBytes, compareNames, encode, encodeJson } from "./cbor.js";
import { type Identity } from "./identity.js";

const UTF8 = new TextEncoder();
const PRIVATE = UTF8.encode("minidlt/private/v1\0");
const LEAST_LEAVES = 16;
const LEAF = Uint8Array.of(0);
const INNER = Uint8Array.of(1);

/** A file that belongs to a private record. */
export interface Attachment {
  readonly name: string;
  readonly bytes: number;
  /** In hexadecimal. */
  readonly sha256: string;
}

/** The content of a private record, which only its holders have. */
export interface PrivateContent {
  /** Who submits the record. */
  readonly author: Identity;
  /** 32 random bytes, so that nobody can guess a field from the root. */
  readonly seed: Uint8Array;
  readonly record: object;
  readonly attachments?: readonly Attachment[];
}

/** Returns all that the ledger has of the content: its author and the root of a tree of its fields, hashed together. */
export function rootOf(content: PrivateContent): Uint8Array {
  const { author } = content;
  return sha256(concat(PRIVATE, treeOf(content), UTF8.encode(`${author.name}@${author.organisation}`)));
}

/** Returns the root of a tree of the salted fields. */
function treeOf({ seed, record, attachments = [] }: PrivateContent): Uint8Array {
  const salt = (at: number) => sha256(concat(seed, uint64(at)));
  const fields = Object.entries(record)
    .filter(([, value]) => value !== undefined)
    .sort(([one], [other]) => compareNames(one, other))
    .map(([name, value]) => ({ name, value: encodeJson(value) }));
  const files = attachments.map(({ name, bytes, sha256 }) => ({ name, value: encodeJson({ bytes, sha256 }) }));
  const leaves = [
    ...fields.map((field, at) => hashLeaf({ ...field, salt: salt(at) })),
    ...files.map((file, at) => hashLeaf({ ...file, salt: salt(fields.length + at), attachment: true })),
  ];
  const count = Math.max(LEAST_LEAVES, 2 ** Math.ceil(Math.log2(leaves.length)));
  for (let at = leaves.length; at < count; at++) leaves.push(sha256(concat(LEAF, salt(at))));
  return rootOfTree(leaves.sort(compareBytes));
}

/** Copies a record, as nodes will read it. */
export function copyOf(record: unknown): object {
  const copy = decode(encodeJson(record));
  if (typeof copy !== "object" || copy === null || Array.isArray(copy)) {
    throw new TypeError("a private record must be an object with fields");
  }
  return copy;
}

/** Encodes the content as it is sent to a node of a holder. */
export function contentToSend({ author, seed, record, attachments = [] }: PrivateContent): Structure {
  const files = attachments.map(({ name, bytes, sha256 }) => ({ name, bytes, sha256: fromHex(sha256) }));
  const { name, organisation } = author;
  return {
    author: { name, organisation },
    seed,
    record: encodeJson(record),
    ...(files.length > 0 && { attachments: files }),
  };
}

/** A content as `contentToSend` makes it. */
export type SentContent = Structure & {
  readonly record: Uint8Array;
  readonly attachments?: readonly { readonly name: string; readonly bytes: number; readonly sha256: Uint8Array }[];
};

/** Several are a list, in the order of their records. */
export type SentContents = SentContent | SentContent[];

/** Takes apart what is sent: a signed transaction, which may come with a content. */
export function partsOf(item: Uint8Array): { readonly transaction: Uint8Array; readonly content?: SentContents } {
  const sent = decode<{ transaction: Uint8Array; content: SentContents } | { body: Uint8Array }>(item);
  return "transaction" in sent ? sent : { transaction: item };
}

export function contentsIn(sent: SentContents = []): SentContent[] {
  return "record" in sent ? [sent] : sent;
}

/** Returns the attachments of a content. */
export function attachmentsIn({ attachments = [] }: SentContent): Attachment[] {
  return attachments.map(({ name, bytes, sha256 }) => ({ name, bytes, sha256: toHex(sha256) }));
}

function hashLeaf(leaf: Structure): Uint8Array {
  return sha256(concat(LEAF, encode(leaf)));
}

/** The number of leaves is a power of two. */
function rootOfTree(leaves: readonly Uint8Array[]): Uint8Array {
  const [first = new Uint8Array(), second] = leaves;
  if (second === undefined) return first;
  const half = leaves.length / 2;
  return sha256(concat(INNER, rootOfTree(leaves.slice(0, half)), rootOfTree(leaves.slice(half))));
}
