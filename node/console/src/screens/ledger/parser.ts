/** What people type into the search. */

import type { Condition } from "minidlt/browser";

import { type Query, isHeight, valueFor, valueOf } from "./query.js";

/** What was typed: something to open, or something to search for. */
export type Command =
  | { readonly kind: "transaction"; readonly id: string }
  | { readonly kind: "block"; readonly height: number }
  /** It is added to what is searched for already. */
  | { readonly kind: "search"; readonly query: Query }
  | ParseError;

/** Something that cannot be searched for as it was typed. */
export interface ParseError {
  readonly kind: "unclear";
  /** What is wrong: a value without a field, the beginning of an id, `!=`, `or`, a number or a date, or anything else. */
  readonly fault: "field" | "id" | "unequal" | "or" | "number" | "date" | "form";
  readonly text: string;
  /** Searches that find it together. */
  readonly instead?: readonly Condition[];
}

type Test = Condition[1];

const SIGNS: Readonly<Record<string, Test>> = {
  "=": "eq",
  "==": "eq",
  "≥": "ge",
  ">=": "ge",
  "=>": "ge",
  ">": "gt",
  "≤": "le",
  "<=": "le",
  "=<": "le",
  "<": "lt",
};
/** The signs as they are if the value stands before the field. */
const TURNED: Readonly<Record<Test, Test>> = { eq: "eq", ge: "le", gt: "lt", le: "ge", lt: "gt" };

const SIGN = "(?:!=+|[=<>≤≥≠]+)";
/** A character that is no part of a sign. */
const OTHER = "(?:(?!!=)[^=<>≤≥≠])";
const QUOTED = '"(?:[^"\\\\]|\\\\.)*"';
/** After a comma comes the next condition, which may leave out its field: `price > 10, < 12`. */
const CONDITION = new RegExp(
  `\\s*(${QUOTED}|${OTHER}*?)\\s*(${SIGN})\\s*(${QUOTED}|.+?)\\s*` +
    `(?:$|(?:,|;|\\band\\b)(?=${OTHER}+${SIGN}|\\s*[<>≤≥]))`,
  "giy",
);
/** What stands behind the first sign of `10 < price < 12`. */
const BETWEEN = new RegExp(`^(${OTHER}+?)\\s*(${SIGN})\\s*(${QUOTED}|${OTHER}+)$`);
const OR = new RegExp(`\\s(?:or|\\|\\|)\\s${OTHER}*${SIGN}`, "i");
/** A number, a time or a text in quotation marks: no name of a field. */
const VALUE = /^(?:-?\d[\d.:TZe+-]*|".*")$/;
/** Numbers as many people write them: 27,18 or 1.250 or 1.250,50. JSON, and so the ledger, has only decimal points. */
const LOCAL_NUMBER = /^-?(?:\d+,\d+|[1-9]\d{0,2}(?:\.\d{3})+(?:,\d+)?|[1-9]\d{0,2}(?:,\d{3})+\.\d+)$/;
const LOCAL_DATE = /^\d{1,2}[./]\d{1,2}[./]\d{4}$/;

/** Understands `price ≥ 27, ISIN = US0378331005`, `trader@Org01`, the id of a transaction, or the height of a block. */
export function parseSearch(typed: string): Command {
  const text = typed.trim();
  if (text === "") return { kind: "search", query: {} };
  if (/^[0-9a-f]{64}$/i.test(text)) return { kind: "transaction", id: text.toLowerCase() };
  const [, height = ""] = /^(?:block\s*)?(\d+)$/i.exec(text) ?? [];
  if (isHeight(height)) return { kind: "block", height: Number(height) };
  if (/^[0-9a-f]{12,63}…?$/i.test(text)) return { kind: "unclear", fault: "id", text };
  if (/^[^\s@=<>≤≥]+@[^\s@=<>≤≥]+$/.test(text)) return { kind: "search", query: { author: text } };
  if (!new RegExp(SIGN).test(text)) return { kind: "unclear", fault: "field", text };
  if (OR.test(text.replace(new RegExp(QUOTED, "g"), '""'))) return { kind: "unclear", fault: "or", text };
  return conditionsIn(text);
}

function conditionsIn(text: string): Command {
  const where: Condition[] = [];
  let length = 0;
  for (const [all, left = "", sign = "", right = ""] of text.matchAll(CONDITION)) {
    const field = left || where.at(-1)?.[0];
    if (field !== undefined && /^(?:!=+|≠|<>)$/.test(sign)) return unequal(field, right, all.length === text.length);
    // Such a value would be compared as a text, or as another number, and find what nobody asked for.
    const local = [left, right].find((value) => LOCAL_NUMBER.test(value));
    if (local !== undefined) return { kind: "unclear", fault: "number", text: local };
    const date = SIGNS[sign] === "eq" ? undefined : [left, right].find((value) => LOCAL_DATE.test(value));
    if (date !== undefined) return { kind: "unclear", fault: "date", text: date };
    const read = field === undefined ? [] : conditionsOf(field, SIGNS[sign], right);
    if (read.length === 0) break;
    where.push(...read);
    length += all.length;
  }
  return length < text.length ? { kind: "unclear", fault: "form", text } : { kind: "search", query: { where } };
}

/** Returns nothing if it cannot be understood. */
function conditionsOf(left: string, test: Test | undefined, right: string): readonly Condition[] {
  if (test === undefined) return [];
  if (test === "eq" || right.startsWith('"')) return [[left, test, valueFor(test, right)]];
  if (!new RegExp(SIGN).test(right)) {
    const isTurned = VALUE.test(left) && !VALUE.test(right);
    return [isTurned ? [right, TURNED[test], valueOf(left)] : [left, test, valueOf(right)]];
  }
  const [, field = "", sign = "", last = ""] = BETWEEN.exec(right) ?? [];
  const second = SIGNS[sign];
  if (second === undefined || second === "eq" || VALUE.test(field)) return [];
  return [
    [field, TURNED[test], valueOf(left)],
    [field, second, valueOf(last)],
  ];
}

/** Others that were typed with it would be missing in the searches that take its place. */
function unequal(field: string, text: string, isAlone: boolean): ParseError {
  const value = valueOf(text);
  const hasOrder = value !== null && typeof value !== "boolean";
  const instead: readonly Condition[] = [
    [field, "lt", value],
    [field, "gt", value],
  ];
  return { kind: "unclear", fault: "unequal", text: `${field} ≠ ${text}`, ...(isAlone && hasOrder && { instead }) };
}
