/** Turns the errors of schemas and nodes into sentences for the field that they are about. */

import type { api } from "minidlt/browser";

import { stepsOf } from "../../formats/pointer.js";
import type { RecordField } from "../../formats/record-fields.js";
import { counted } from "../../formats/words.js";
import { MISSING } from "./form/value.js";
import { fieldAt } from "./row.js";

/** The pointer is empty for the whole record. */
export type FieldError = readonly [pointer: string, text: string];

const TEXTS: Readonly<Record<string, (values: api.ErrorDetail["values"]) => string | false>> = {
  required: () => MISSING,
  minimum: ({ limit }) => `Must be at least ${limit}.`,
  maximum: ({ limit }) => `Must be at most ${limit}.`,
  exclusiveMinimum: ({ limit }) => `Must be more than ${limit}.`,
  exclusiveMaximum: ({ limit }) => `Must be less than ${limit}.`,
  minLength: ({ limit }) => (limit === "1" ? MISSING : `Must have at least ${limit} characters.`),
  maxLength: ({ limit }) => `Must have at most ${counted(Number(limit), "character")}.`,
  minItems: ({ limit }) => `Must have at least ${counted(Number(limit), "item")}.`,
  maxItems: ({ limit }) => `Must have at most ${counted(Number(limit), "item")}.`,
  type: ({ expected, found }) => expected === "integer" && found === "number" && "Must be a whole number.",
  enum: ({ allowed, count }) => `Must be ${count === "1" ? "" : "one of "}${allowed}.`,
  uniqueItems: ({ first, second }) => `Items ${Number(first) + 1} and ${Number(second) + 1} are the same.`,
  "target-missing": ({ target }) => `There is no ${target}.`,
  "target-cancelled": ({ target }) => `The ${target} is cancelled.`,
  "fixed-field": () => "This field cannot be amended.",
};

export function fieldErrorOf({ code, field, values, message }: api.ErrorDetail): FieldError {
  return [field ?? "", TEXTS[code]?.(values) || message];
}

export const isFailedCheck = ({ code }: api.ErrorDetail) => code.startsWith("check-");

/** For an error that is not shown next to its field. */
export function titled(fields: readonly RecordField[], [pointer, text]: FieldError): string {
  return pointer ? `${fieldAt(fields, stepsOf(pointer)).title}: ${text}` : text;
}
