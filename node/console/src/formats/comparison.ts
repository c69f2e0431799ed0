/** Compares values as a node does. The cases in `actors/wire/condition-cases.json` keep both alike. */

import type { Condition } from "minidlt/browser";

import { amountOf, compareDecimals, isNumber } from "./decimal.js";

const TIME = /^(\d{4}-\d\d-\d\dT\d\d:\d\d)(?::([0-5]\d|60)(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** A time with an offset becomes a text in UTC that sorts like the instant. Any other text stays as it is. */
export function inUtc(text: string): string {
  const [, minute, second = "00", fraction = "", offset = ""] = TIME.exec(text.toUpperCase()) ?? [];
  // Browsers take 30 February for a day in March.
  if (minute === undefined || !new Date(`${minute}Z`).toJSON()?.startsWith(minute)) return text;
  const utc = /^\d{4}-.{11}/.exec(new Date(minute + offset).toJSON() ?? "")?.[0];
  return utc === undefined ? text : `${utc}:${second}${/^\.\d*[1-9]/.exec(fraction)?.[0] ?? ""}+00:00`;
}

/** `isDecimal`: the schema declares the field as one. */
export function meets(value: unknown, [, test, wanted]: Condition, isDecimal = false): boolean {
  const holds = (order: number) =>
    ({ eq: order === 0, ge: order >= 0, gt: order > 0, le: order <= 0, lt: order < 0 })[test];
  const bound = isDecimal || isNumber(wanted) ? amountOf(wanted) : undefined;
  if (bound && (isDecimal || isNumber(value) || test !== "eq")) {
    const amount = amountOf(value);
    return amount !== undefined && holds(compareDecimals(amount, bound));
  }
  if (typeof value !== "string") return test === "eq" && value === wanted;
  const [one, other] = [inUtc(value), inUtc(String(wanted))];
  return holds(one < other ? -1 : Number(one > other));
}
