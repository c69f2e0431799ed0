/** Turns what a person has typed into conditions. A node refuses a value that its field cannot have. */

import type { RecordField } from "../formats/record-fields.js";
import { between } from "./queries.js";

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?$/;
const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** Whether a field can have this text as its whole value. */
export function canEqual(field: RecordField | undefined, text: string): boolean {
  if (field === undefined || field.reference !== undefined) return true;
  if (field.kind === "number" || field.isDecimal) return NUMBER.test(text);
  if (field.kind === "date") return text.length === 10 && periodAfter(text) !== undefined;
  if (field.kind === "time") return TIME.test(text) && periodAfter(text.slice(0, 10)) !== undefined;
  return field.kind !== "boolean";
}

/** The conditions for the values that begin with a text. Undefined if no range has them. */
export function beginningWith(
  path: string,
  field: RecordField | undefined,
  text: string,
): readonly string[] | undefined {
  if (field?.kind === "number" || field?.isDecimal) return undefined;
  if (field?.kind !== "date" && field?.kind !== "time") return between(path, text);

  const next = periodAfter(text);
  return next === undefined ? undefined : between(path, text, next);
}

/** The first day after a year, a month or a day, such as `2026-03`. */
function periodAfter(text: string): string | undefined {
  if (!/^\d{4}(-\d\d){0,2}$/.test(text)) return undefined;
  const day = new Date(text);
  // `Date` takes 30 February for a day in March.
  if (Number.isNaN(day.getTime()) || !day.toISOString().startsWith(text)) return undefined;

  if (text.length === 4) day.setUTCFullYear(day.getUTCFullYear() + 1);
  else if (text.length === 7) day.setUTCMonth(day.getUTCMonth() + 1);
  else day.setUTCDate(day.getUTCDate() + 1);
  return day.getUTCFullYear() > 9999 ? undefined : day.toISOString().slice(0, 10);
}
