/** What a person types, as the JSON that the reader checks. */

import { writeJson } from "minidlt/browser";

import type { Column } from "./reader.js";

export type Kind = Column["kind"];

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/;
/** A thousand and more to some readers, and one and a fraction to others. */
const AMBIGUOUS = /^-?[1-9]\d{0,2}\.\d{3}$/;

/** A field as it was typed: its JSON, or why it has none. Neither if it is empty. */
export interface Input {
  readonly json?: string;
  readonly wrong?: string;
}

export function typed(kind: Kind, text: string): Input {
  if (kind === "text") return { json: writeJson(text) };
  const value = text.trim();
  if (value === "") return {};
  if (kind === "number") {
    if (AMBIGUOUS.test(value)) {
      return { wrong: `“${text}” is ambiguous. Write ${value.replace(".", "")} or ${value}0` };
    }
    return NUMBER.test(value) ? { json: value } : { wrong: `“${text}” is not a number. Write it like 1234.5` };
  }
  if (kind === "boolean") {
    if (/^(true|yes)$/i.test(value)) return { json: "true" };
    return /^(false|no)$/i.test(value) ? { json: "false" } : { wrong: `“${text}” is neither true nor false` };
  }
  return { json: value };
}

/** Puts typed fields together as a record. */
export function recordOf(fields: Iterable<readonly [name: string, typed: Input]>): string {
  const members = [...fields].flatMap(([name, { json }]) => (json === undefined ? [] : [`${writeJson(name)}:${json}`]));
  return `{${members.join()}}`;
}
