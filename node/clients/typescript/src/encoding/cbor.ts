/** The one encoding that the ledger takes: definite lengths, the shortest numbers, and no tags. */

import {
  defaultEncodeOptions,
  writeBigInt,
  writeFloat,
  writeInt,
  writeNumber,
  writeString,
  writeUint8Array,
} from "cbor2/encoder";
import { Writer } from "cbor2/writer";

import { Float, type Scalar, checkDepth, isBytes, jsonOf, membersOf, scalarOf, unicodeOf } from "./values.js";

/** A value that is CBOR already. */
export class Encoded {
  constructor(readonly cbor: Uint8Array) {}
}

/** A structure of the ledger: what JSON can express, and bytes. */
export type Structure = Scalar | Uint8Array | Encoded | readonly Structure[] | { readonly [key: string]: Structure };

const ARRAY = 4;
const MAP = 5;
// As JSON.stringify does, -0 becomes 0.
const OPTIONS = { ...defaultEncodeOptions, simplifyNegativeZero: true };
// Most transactions have less than this. The default makes each encoding three times slower.
const CHUNK = { chunkSize: 512 };

/** Encodes a structure. Its keys stand in the order in which they are given. */
export function encode(structure: Structure): Uint8Array {
  const writer = new Writer(CHUNK);
  write(writer, structure);
  return writer.read();
}

function write(writer: Writer, value: Structure): void {
  if (value instanceof Encoded) {
    writer.write(value.cbor);
  } else if (isBytes(value)) {
    writeUint8Array(value, writer);
  } else if (isList(value)) {
    writeInt(value.length, writer, ARRAY);
    for (const item of value) write(writer, item);
  } else if (typeof value === "object" && value !== null) {
    const members = Object.entries(value);
    writeInt(members.length, writer, MAP);
    for (const [key, member] of members) {
      writeString(key, writer, OPTIONS);
      write(writer, member);
    }
  } else {
    writeScalar(writer, value);
  }
}

/**
 * Encodes what JSON can express, such as a record, as the ledger does: the keys of maps are in order.
 *
 * It takes what `JSON.stringify` takes, and integers beyond 2^53 as `bigint`. Members that are `undefined` are left out,
 * and a `Date` becomes text. What JSON cannot express is an error: `NaN`, an invalid `Date`, bytes, a `Map`.
 */
export function encodeJson(value: unknown): Uint8Array {
  return encodeJsonAt(value, "");
}

/** The same for a value that errors call by this name. */
export function encodeJsonAt(value: unknown, path: string): Uint8Array {
  const writer = new Writer(CHUNK);
  writeValue(writer, value, path, 1);
  return writer.read();
}

function writeValue(writer: Writer, given: unknown, path: string, depth: number): void {
  checkDepth(depth, path);
  if (given instanceof Float) return writeFloat(given.value, writer, OPTIONS);
  const value = jsonOf(given, path);
  const members = membersOf(value);
  if (Array.isArray(value)) {
    writeInt(value.length, writer, ARRAY);
    // Not forEach, which skips the gaps of a list.
    for (const [at, item] of value.entries()) writeValue(writer, item, `${path}[${at}]`, depth + 1);
  } else if (members) {
    members.sort(([one], [other]) => compareNames(one, other));
    writeInt(members.length, writer, MAP);
    for (const [key, member] of members) {
      writeScalar(writer, unicodeOf(key, path));
      writeValue(writer, member, path ? `${path}.${key}` : key, depth + 1);
    }
  } else {
    writeScalar(writer, scalarOf(value, path));
  }
}

function writeScalar(writer: Writer, value: Scalar): void {
  if (typeof value === "number") writeNumber(value, writer, OPTIONS);
  else if (typeof value === "bigint") writeBigInt(value, writer, OPTIONS);
  else if (typeof value === "string") writeString(value, writer, OPTIONS);
  else writer.writeUint8(value === null ? 0xf6 : value ? 0xf5 : 0xf4);
}

function isList(value: Structure): value is readonly Structure[] {
  return Array.isArray(value);
}

const UTF8 = new TextEncoder();

/** Compares names by their bytes. JavaScript itself orders characters beyond U+FFFF in another way. */
export function compareNames(one: string, other: string): number {
  return compareBytes(UTF8.encode(one), UTF8.encode(other));
}

/** Compares byte strings, as `Array.sort` wants it. */
export function compareBytes(one: Uint8Array, other: Uint8Array): number {
  const length = Math.min(one.length, other.length);
  for (let at = 0; at < length; at++) {
    const difference = (one[at] ?? 0) - (other[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return one.length - other.length;
}
