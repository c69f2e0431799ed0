/** What is searched for, as the address keeps it. */

import type { Condition, Search } from "minidlt/browser";

import type { Path } from "../../browser/router.js";

/** What stands in the address. */
export interface Query extends Search {
  /** The fields that the table shows. Default: those that most records have. */
  readonly columns?: readonly string[];
}

/** As forms give it: what is `undefined` is not searched for. */
export type QueryInput = { readonly [Name in keyof Query]: Query[Name] | undefined };

type Test = Condition[1];
type Value = Condition[2];

export const TESTS: Readonly<Record<Test, string>> = { eq: "=", ge: "≥", gt: ">", le: "≤", lt: "<" };
/** The node takes no more in one question. */
export const MOST_CONDITIONS = 8;

// The address

const TEXTS = ["author", "organisation", "operation", "recordType", "contract"] as const;
const HEIGHTS = ["from", "to"] as const;
const TIMES = ["since", "until"] as const;

/** Writes a search as parts of the address, such as `where/price/ge/27/author/trader@Org01`. */
export function pathOf(query: QueryInput): Path {
  const { where = [], newest = true, columns = [], from, to } = query;
  const isBlock = from !== undefined && from === to;
  return [
    ...(isBlock ? ["block", String(from)] : HEIGHTS.flatMap((name) => pair(name, query[name]?.toString()))),
    ...where.flatMap(([field, test, value]) => ["where", field, test, textOf(value)]),
    ...TEXTS.flatMap((name) => pair(name, query[name])),
    ...TIMES.flatMap((name) => pair(name, query[name]?.toISOString())),
    ...(newest ? [] : ["order", "oldest"]),
    ...columns.flatMap((field) => ["column", field]),
  ];
}

function pair(name: string, value: string | undefined): Path {
  return value === undefined ? [] : [name, value];
}

/** Reads the parts of an address. What it does not know, it leaves out. */
export function queryOf(path: Path): Query {
  const parts = [...path];
  const next = () => parts.shift() ?? "";
  const where: Condition[] = [];
  const columns: string[] = [];
  const others: Record<string, unknown> = { newest: true };
  while (parts.length > 0) {
    const name = next();
    if (name === "where") {
      const [field, test, value] = [next(), next(), next()];
      if (field !== "" && test in TESTS) where.push([field, test as Test, valueFor(test as Test, value)]);
      continue;
    }
    const value = next();
    if (name === "block" && isHeight(value)) others["from"] = others["to"] = Number(value);
    if (name === "column") columns.push(value);
    if (name === "order") others["newest"] = value !== "oldest";
    if (TEXTS.some((known) => known === name) && value !== "") others[name] = value;
    if (HEIGHTS.some((known) => known === name) && isHeight(value)) others[name] = Number(value);
    if (TIMES.some((known) => known === name) && !Number.isNaN(Date.parse(value))) others[name] = new Date(value);
  }
  return { ...others, ...(where.length > 0 && { where }), ...(columns.length > 0 && { columns }) };
}

export function isHeight(text: string): boolean {
  return /^\d{1,15}$/.test(text);
}

export function without(query: Query, ...names: readonly (keyof Query)[]): Query {
  return Object.fromEntries(Object.entries(query).filter(([name]) => !names.includes(name as keyof Query)));
}

/** Adds conditions. A new one takes the place of one that compares the same field in the same way. */
export function added(where: readonly Condition[] = [], more: readonly Condition[]): readonly Condition[] {
  const placeOf = ([field, test]: Condition) => `${test} ${field}`;
  const replaced = new Set(more.map(placeOf));
  const all = [...where.filter((condition) => !replaced.has(placeOf(condition))), ...more];
  // What is typed twice stands there once.
  return [...new Map(all.map((condition) => [pathOf({ where: [condition] }).join("/"), condition])).values()];
}

/** Leaves out what is searched for: only how the table is shown stays. */
export function shownAs({ columns, newest }: Query): QueryInput {
  return { columns, newest };
}

/** Whether it finds all transactions. */
export function findsAll({ where = [], ...query }: Query): boolean {
  return where.length === 0 && [...TEXTS, ...HEIGHTS, ...TIMES].every((name) => query[name] === undefined);
}

// Values

/** Reads a value as the command line does: `27` is a number, `"27"` and `US0378331005` are texts. */
export function valueOf(text: string): Value {
  if (!/^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?|".*")$/is.test(text)) return text;
  try {
    const value = JSON.parse(text) as Value;
    if (typeof value !== "number" || Number.isSafeInteger(value)) return value;
    if (/^-?\d+$/.test(text)) return BigInt(text);
    if (Number.isInteger(value) && Math.abs(value) < 2 ** 64) return BigInt(String(value));
    return Number.isFinite(value) ? value : text;
  } catch {
    return text;
  }
}

/** Reads the value of a condition. What equals `92343E102` is an identifier, although it reads as a number. */
export function valueFor(test: Test, text: string): Value {
  // An address has numbers as JavaScript writes them: with a sign in the exponent.
  return test === "eq" && /^\d+e\d+$/i.test(text) ? text : valueOf(text);
}

/** Writes a value so that `valueOf` reads the same. */
export function textOf(value: Value): string {
  if (typeof value !== "string") return String(value);
  return valueOf(value) === value ? value : JSON.stringify(value);
}
