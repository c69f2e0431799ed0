/** JSON with integers of 64 bits, which records may have. */

import { parse as parseExactly, stringify } from "lossless-json";

import { Float, checkJson } from "./values.js";

/** An integer that a number may not hold exactly. In a text it does no harm. */
const LARGE = /(?:^|[[:,])\s*-?(?:\d{16}|\d(?:\.\d+)?e\+1[6-9])/;
/** `JSON.stringify` writes 1e20 as an integer, and nodes take none of more than 64 bits. */
const BEYOND_64_BITS = {
  test: (value: unknown) => typeof value === "number" && Number.isFinite(value) && Math.abs(value) >= 2 ** 64,
  stringify: (value: unknown) => (value as number).toExponential(),
};
const FLOAT = {
  test: (value: unknown) => value instanceof Float,
  stringify: (float: unknown) => (Object.is((float as Float).value, -0) ? "-0.0" : (float as Float).value.toFixed(1)),
};

/** Reads JSON. Integers that a number does not hold exactly become a `bigint`. */
export function parseJson(text: string): unknown {
  return LARGE.test(text) ? parseExactly(text, undefined, parseNumber) : JSON.parse(text);
}

/** Reads JSON that is to be encoded again as it was: whole numbers that were written as floats become a `Float`. */
export function parseWithFloats(text: string): unknown {
  const isFloat = (digits: string) => /[.e]/i.test(digits) && Number.isInteger(Number(digits));
  return parseExactly(text, undefined, (digits) => (isFloat(digits) ? new Float(Number(digits)) : parseNumber(digits)));
}

/** Writes JSON, also with values of `bigint`. With `space`, it is indented by so many characters. */
export function writeJson(value: unknown, space?: number): string {
  return stringify(value, undefined, space, [BEYOND_64_BITS, FLOAT]) ?? "null";
}

/** Writes what a node is asked for. Throws the errors of `encodeJson`: a rounded number would find something else. */
export function askedJson(value: unknown, path = ""): string {
  checkJson(value, path);
  return writeJson(value);
}

/**
 * Returns a member of a JSON object as JSON, with all numbers as they were written. `27.0` is another value on the
 * ledger than `27`, but not in JavaScript.
 */
export function memberAsWritten(text: string, name: string): string {
  return writeJson((parseExactly(text) as Record<string, unknown>)[name]);
}

/**
 * Has `JSON.stringify` write the nonce of a transaction as text, as nodes do with `?integers=text`. Nearly every nonce is
 * a `bigint`, which it would refuse.
 */
export function writeNonceAsText(transaction: object): void {
  const { nonce } = transaction as { readonly nonce?: unknown };
  if (typeof nonce !== "bigint") return;
  // Only `JSON.stringify` gives a key. The writers of this package take integers as they are.
  const toJSON = (key?: string) => ({ ...transaction, nonce: key === undefined ? nonce : String(nonce) });
  Object.defineProperty(transaction, "toJSON", { value: toJSON, configurable: true });
}

function parseNumber(digits: string): number | bigint {
  const number = Number(digits);
  if (!Number.isInteger(number) || Number.isSafeInteger(number)) return number;
  if (/^-?\d+$/.test(digits)) return BigInt(digits);
  // A float such as 1e16 can be submitted again only as an integer.
  return Math.abs(number) < 2 ** 64 ? BigInt(String(number)) : number;
}
