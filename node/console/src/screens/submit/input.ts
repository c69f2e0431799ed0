/** What a person types, as the JSON that the reader checks. */

import { writeJson } from "minidlt/browser";

import { amountOf } from "../../formats/decimal.js";
import type { Column } from "./reader.js";

/** A `decimal` is a number that is stored as text, with all its digits. */
export type Kind = Column["kind"] | "decimal";

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/;
const HAS_DECIMAL_COMMA = (0.5).toLocaleString().includes(",");
/** To a person who writes a decimal comma, this point may separate thousands. */
const AMBIGUOUS = /^-?[1-9]\d{0,2}\.\d{3}$/;

/** A field as it was typed: its JSON, or why it has none. Neither if it is empty. */
export interface Input {
  readonly json?: string | undefined;
  readonly wrong?: string;
}

export function typed(kind: Kind, text: string, hasDecimalComma = HAS_DECIMAL_COMMA): Input {
  if (kind === "text") return { json: writeJson(text) };
  const value = text.trim();
  if (value === "") return {};
  if (kind === "number" || kind === "decimal") {
    if (hasDecimalComma && AMBIGUOUS.test(value)) {
      return { wrong: `“${text}” is ambiguous. Write ${value.replace(".", "")} or ${value.replace(".", ",")}` };
    }
    const json = hasDecimalComma ? value.replace(",", ".") : value;
    if (kind === "decimal" && amountOf(json)) return { json: writeJson(json) };
    if (/^-?\d{1,3}([.,' ]\d{3})+[.,]\d+$/.test(value)) {
      return { wrong: `“${text}” is not a number here. Leave out the thousands separators` };
    }
    if (kind === "decimal" || !NUMBER.test(json)) return { wrong: `“${text}” is not a number. Write it like 1234.5` };
    if (!isExact(json)) return { wrong: "This number cannot be stored exactly. Use at most 15 significant digits." };
    return { json };
  }
  if (kind === "boolean") {
    if (/^(true|yes)$/i.test(value)) return { json: "true" };
    return /^(false|no)$/i.test(value) ? { json: "false" } : { wrong: `“${text}” is neither true nor false` };
  }
  return { json: value };
}

/** The reader also refuses a number that would be rounded, but cannot name its field. */
function isExact(number: string): boolean {
  if (/^-?\d+$/.test(number)) return BigInt(number) >= -(2n ** 63n) && BigInt(number) < 2n ** 64n;
  const digitsOf = (text: string) => text.replace(/e.*|[-.]/gi, "").replace(/^0+|0+$/g, "");
  return digitsOf(number) === digitsOf(String(Number(number)));
}

/** Puts typed fields together as a record. */
export function recordOf(fields: Iterable<readonly [name: string, typed: Input]>): string {
  const members = [...fields].flatMap(([name, { json }]) => (json === undefined ? [] : [`${writeJson(name)}:${json}`]));
  return `{${members.join()}}`;
}
