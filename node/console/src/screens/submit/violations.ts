/**
 * All of a record's schema violations. Validation stops at the first one, so each part of the schema is checked separately.
 * The parts only explain: the whole schema decides whether a record is valid.
 */

import { writeJson } from "minidlt/browser";

import { type Schema, hasReferences, inlined } from "../../formats/schema-references.js";
import { type FieldError, fieldErrorOf, isFailedCheck } from "./field-errors.js";
import { type CheckResult, Reader } from "./reader.js";

/** Larger records would keep the page busy. */
const MAX_TEXT = 100_000;

export type Explainer = (checked: CheckResult) => readonly FieldError[];

export async function explainerOf(schema: unknown): Promise<Explainer> {
  const whole = inlined((schema ?? true) as Schema);
  let parts = hasReferences(whole) || writeJson(whole).includes('"unevaluated') ? [] : partsOf(whole);
  const reader = await Reader.load();
  try {
    // Each part only looks into the field with its number, so one schema holds them all.
    reader.want({ schema: { properties: Object.fromEntries(parts.entries()) }, private: null });
  } catch {
    parts = [];
  }
  return ({ value, fault, errors = [], cells = [] }) => {
    if (fault === null) return [];
    if (errors.some(isFailedCheck)) return cells.length > 0 ? [] : errors.map(fieldErrorOf);
    const text = writeJson(value);
    const isReadable = errors.length > 0 && errors[0]?.code !== "unreadable-row" && text.length <= MAX_TEXT;
    const all = (isReadable ? parts : []).flatMap((_, at) => reader.check(`{"${at}":${text}}`).errors ?? []);
    const found = all.flatMap((one) => (one.field ? { ...one, field: one.field.replace(/^\/\d+/, "") } : []));
    if (found.length > 0 || cells.length > 0) return found.map(fieldErrorOf);
    return errors.length > 0 ? errors.map(fieldErrorOf) : [["", fault]];
  };
}

/** Schemas that ask for the same together. Without references, each keyword can stand alone, but for a few neighbours. */
export function partsOf(schema: Schema): readonly Schema[] {
  if (typeof schema === "boolean") return [schema];
  const { properties = {}, required = [], ...rest } = schema;
  const fields = Object.entries(properties as Readonly<Record<string, Schema>>);
  const missing = (required as readonly string[]).map((name) => ({ required: [name] }));
  // Which fields are additional depends on the names of the others.
  const names = "additionalProperties" in rest && {
    properties: Object.fromEntries(fields.map(([name]) => [name, true])),
  };
  return [
    ...fields.flatMap(([name, field]) => partsOf(field).map((part) => ({ properties: { [name]: part } }))),
    ...missing,
    ...(Object.keys(rest).length > 0 ? [{ ...rest, ...names }] : []),
  ];
}
