/** Which values of a program the ledger takes. What it could not keep exactly is refused with a `TypeError`. */

export type Scalar = null | boolean | number | bigint | string;

const MAX_DEPTH = 32;
const LEAST = -(2n ** 63n);
const GREATEST = 2n ** 64n - 1n;
const { isRawJSON } = JSON as { readonly isRawJSON?: (value: unknown) => boolean };

/** A number that the ledger has as a float, such as `5.0`. As a `number`, it would come back as an integer. */
export class Float {
  constructor(readonly value: number) {}

  toJSON(): number {
    return this.value;
  }
}

/** Returns what a value stands for in JSON: what its `toJSON` gives, if it has one. */
export function jsonOf(value: unknown, path: string): unknown {
  if (!hasToJson(value)) return value;
  const json = value.toJSON();
  // Invalid dates give null, also those of Day.js, Luxon and Moment.
  if (json === null && Number.isNaN(value.valueOf?.())) throw refusal(path, "the date is invalid");
  // A Buffer gives an object with a list of numbers.
  return isBytes(value) && typeof json !== "string" ? value : json;
}

/** Returns the members of an object that are not `undefined`, or nothing if the object is more than its members. */
export function membersOf(value: unknown): [string, unknown][] | undefined {
  if (tagOf(value) !== "Object" || isRawJSON?.(value)) return undefined;
  const members = Object.entries(value as object);
  if (members.length === 0 && hasMethods(value as object)) return undefined;
  return members.filter(([, member]) => member !== undefined);
}

/** Returns a value that is neither a list nor has members, if the ledger takes it. */
export function scalarOf(value: unknown, path: string): Scalar {
  if (typeof value === "string") return unicodeOf(value, path);
  if (isRounded(value)) throw refusal(path, "the number may be rounded; write integers beyond 2^53 as bigint");
  if (value === null || typeof value === "boolean" || Number.isFinite(value)) return value as Scalar;
  if (typeof value === "bigint" && value >= LEAST && value <= GREATEST) return value;
  throw refusal(path, `JSON cannot express ${describe(value)}`);
}

/** Returns a text, unless it has half a pair of surrogates: UTF-8 would put another character in its place. */
export function unicodeOf(text: string, path: string): string {
  if (/\p{Surrogate}/u.test(text)) throw refusal(path, "a text that is not Unicode");
  return text;
}

/** Throws what `encodeJson` would, at a fraction of its cost. */
export function checkJson(given: unknown, path: string, depth = 1): void {
  checkDepth(depth, path);
  if (given instanceof Float) return;
  const value = jsonOf(given, path);
  const members = Array.isArray(value) ? value.entries() : membersOf(value);
  if (!members) scalarOf(value, path);
  for (const [key, member] of members ?? []) {
    const step = typeof key === "number" ? `[${key}]` : `${path && "."}${unicodeOf(key, path)}`;
    checkJson(member, path + step, depth + 1);
  }
}

export function checkDepth(depth: number, path: string): void {
  if (depth <= MAX_DEPTH) return;
  throw refusal(path, `the ledger takes at most ${MAX_DEPTH} levels, and nothing that contains itself`);
}

/** Not by `instanceof`: in Jest, Node.js has another `Uint8Array` than the program. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && tagOf(value) === "Uint8Array";
}

function refusal(path: string, reason: string): TypeError {
  return new TypeError(`${path || "the value"}: ${reason}`);
}

function describe(value: unknown): string {
  if (typeof value === "number") return String(value);
  if (typeof value === "bigint") return "an integer of more than 64 bits; write it as text";
  if (typeof value !== "object") return typeof value;
  if (isBytes(value)) return "bytes; write them as text, such as base64";
  if (isRawJSON?.(value)) return "raw JSON here; write a number, a bigint or a text";
  if (tagOf(value) === "Object") return "an object that shows no fields; give its class a toJSON";
  return `this ${tagOf(value)}; write it as a plain object, list, text or number`;
}

/** Beyond 64 bits, a number is not taken for an integer. */
function isRounded(value: unknown): boolean {
  return Number.isInteger(value) && !Number.isSafeInteger(value) && Math.abs(value as number) < 2 ** 64;
}

function hasToJson(value: unknown): value is { toJSON(): unknown; valueOf?(): unknown } {
  return typeof value === "object" && value !== null && "toJSON" in value && typeof value.toJSON === "function";
}

/** Whether its class gives an object methods or getters, behind which there may be private fields. */
function hasMethods(value: object): boolean {
  const parent = Object.getPrototypeOf(value) as object | null;
  if (parent === null) return false;
  const names = Object.getOwnPropertyNames(parent);
  // Which only the prototype of all objects has.
  if (names.includes("isPrototypeOf")) return false;
  return names.some((name) => name !== "constructor") || hasMethods(parent);
}

function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}
