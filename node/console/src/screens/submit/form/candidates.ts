/** The records whose keys begin with what a person has typed. */

import type { api } from "minidlt/browser";

import { beginningWith } from "../../../ledger/field-values.js";
import { between, withQuery } from "../../../ledger/queries.js";
import { WITH_GAPS } from "../../../ledger/gaps.js";
import { get } from "../../../ledger/requests.js";
import type { RecordType } from "../../../registry/record-types.js";

/** Limit: how many are offered. */
export const OFFERED = 6;
/** Limit: a key that is a number is found if at most so many of its digits are still missing. */
const DIGITS = 6;

/** Returns one more than is offered, if there are so many. */
export async function candidatesOf(type: RecordType, text: string, signal: AbortSignal) {
  const found: api.KeyedRecord[] = [];
  // Keys are mostly written in capitals, and seldom typed so.
  for (const start of new Set([text, text.toUpperCase()])) {
    // What follows an @ may be a part of the key, or its owner.
    for (const key of new Set([start, start.replace(/@[^@]*$/, "")])) {
      for (const where of searchesFor(type, key)) {
        const path = withQuery(`/v1/records/${type.name}`, { ...WITH_GAPS, where, private: true, limit: OFFERED + 1 });
        const { records } = await get<api.RecordPage>(path, signal);
        found.push(...records.filter(({ name }) => name.toUpperCase().startsWith(start.toUpperCase())));
        if (found.length > OFFERED) return found;
      }
      if (found.length > 0) return found;
    }
  }
  return found;
}

/** Each has conditions. Of a key with several fields, all but the last that is typed are whole. */
function searchesFor({ keyed, fields }: RecordType, start: string): readonly (readonly string[])[] {
  const key = keyed?.key ?? [];
  const parts = key.length > 1 ? start.split("/").slice(0, key.length) : [start];
  const [last = "", field = ""] = [parts.at(-1), key[parts.length - 1]];
  const whole = parts.slice(0, -1).map((part, at) => `${key[at]}:eq:${part}`);
  if (last === "") return [whole];
  const declared = fields.find(({ path }) => path === field);
  // The caller sorts out what the node cannot.
  if (declared?.kind !== "number") return [[...whole, ...(beginningWith(field, declared, last) ?? [])]];
  if (!/^[1-9]\d{0,11}$/.test(last)) return [[...whole, `${field}:eq:${last}`]];
  // 12 is the beginning of 12, of 120 to 129, of 1200 to 1299, and so on.
  const scales = Array.from({ length: DIGITS + 1 }, (_, digits) => 10n ** BigInt(digits));
  return scales.map((scale) => [...whole, ...between(field, BigInt(last) * scale, (BigInt(last) + 1n) * scale)]);
}
