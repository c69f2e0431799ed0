/** What a JSON Schema asks for, in words. It follows no references: `inlined` does that before. */

import { visible, writeJson } from "minidlt/browser";

import type { Schema } from "./schema-references.js";
import { counted, enumerate } from "./words.js";

export type { Schema };

/** One field of a record. */
export interface FieldRow {
  /** With the fields that it stands in, such as `["buyer", "name"]` or `["lots", "each item", "price"]`. */
  readonly path: readonly string[];
  readonly kind: string;
  readonly limits: readonly string[];
  readonly isRequired: boolean;
  readonly description?: string;
  /** What has no words here. */
  readonly more?: Readonly<Record<string, unknown>>;
  /** All that is asked of it. */
  readonly schema: Schema;
  /** Where it stands, such as `/"lots"/*`. No two fields have the same, whatever their names. */
  readonly place: string;
  /** Whether the schema describes it, and does not only require it. */
  readonly isDescribed: boolean;
}

const TYPES = new Map([
  ["string", "text"],
  ["number", "number"],
  ["integer", "whole number"],
  ["boolean", "yes or no"],
  ["array", "list"],
  ["object", "group of fields"],
  ["null", "nothing"],
]);

const LIMITS: Readonly<Record<string, (value: number | bigint) => string>> = {
  minimum: (value) => `at least ${value}`,
  maximum: (value) => `at most ${value}`,
  exclusiveMinimum: (value) => `more than ${value}`,
  exclusiveMaximum: (value) => `less than ${value}`,
  multipleOf: (value) => `a multiple of ${value}`,
  minLength: (value) => `at least ${counted(value, "character")}`,
  maxLength: (value) => `at most ${counted(value, "character")}`,
  minItems: (value) => `at least ${counted(value, "item")}`,
  maxItems: (value) => `at most ${counted(value, "item")}`,
  minProperties: (value) => `at least ${counted(value, "field")}`,
  maxProperties: (value) => `at most ${counted(value, "field")}`,
};

/** The `format` of a text that names an organisation. Forms offer a choice for it; nodes do not check it. */
export const ORGANISATION = "organisation";

/** The formats that nodes check, and two that they do not. */
const FORMATS = new Map<unknown, string>([
  [ORGANISATION, "meant for the name of an organisation"],
  ["decimal", "meant for a decimal number, as 1234.50"],
  ["date", "a date, as 2024-01-31"],
  ["date-time", "a date and time, as 2024-01-31T08:30:00Z"],
  ["time", "a time, as 08:30:00Z"],
  ["email", "an e-mail address"],
  ["uuid", "a UUID"],
  ["uri", "a URI"],
]);

/** Keywords that are told elsewhere, or that say nothing about values. */
const TOLD = new Set(["type", "enum", "const", "items", "properties", "required", "pattern", "title", "description"]);

/** What stands in the field, such as `text` or `list`. */
export function kindOf(schema: Schema): string {
  if (schema === true) return "anything";
  if (schema === false) return "not allowed";
  const { type } = schema;
  if ("const" in schema) return `always ${writeJson(schema.const)}`;
  if (Array.isArray(schema.enum))
    return `one of ${enumerate(
      schema.enum.map((value) => writeJson(value)),
      "or",
    )}`;
  const types = [type].flat().filter((name) => typeof name === "string");
  if (types.length === 0) return "anything";
  return enumerate(
    types.map((name) => TYPES.get(name) ?? name),
    "or",
  );
}

export function limitsOf(schema: Schema): string[] {
  if (typeof schema === "boolean") return [];
  const { pattern, "x-unit": unit } = schema;
  const limits = Object.entries(LIMITS).flatMap(([name, write]) => {
    const value = schema[name];
    return typeof value === "number" || typeof value === "bigint" ? [write(value)] : [];
  });
  const format = FORMATS.get(schema.format);
  if (format !== undefined) limits.push(format);
  if (typeof unit === "string") limits.push(`unit ${unit.startsWith("/") ? "from " : ""}${visible(writeJson(unit))}`);
  if (schema.uniqueItems === true) limits.push("no item twice");
  if (typeof pattern === "string") limits.push(`fits ${pattern}`);
  if (schema.additionalProperties === false) limits.push("no other fields");
  return limits;
}

/** The fields of an object, and of the objects and the lists in it. */
export function fieldsOf(schema: Schema, above: readonly string[] = [], place = ""): FieldRow[] {
  if (typeof schema === "boolean") return [];
  const required = new Set<string>(Array.isArray(schema.required) ? (schema.required as string[]) : []);
  const described = (schema.properties ?? {}) as Readonly<Record<string, Schema>>;
  // A field may be required and not described.
  const others = [...required].filter((name) => !Object.hasOwn(described, name)).map((name) => [name, true] as const);
  return [
    ...[...Object.entries(described), ...others].flatMap(([name, field]) => {
      const at = { place: `${place}/${writeJson(name)}`, isDescribed: Object.hasOwn(described, name) };
      return rowsOf([...above, name], field, required.has(name), at);
    }),
    ...(schema.items === undefined
      ? []
      : rowsOf([...above, "each item"], schema.items as Schema, true, { place: `${place}/*`, isDescribed: true })),
  ];
}

/** A field, and all that is in it. A whole record is one without a path. */
export function rowsOf(
  path: readonly string[],
  field: Schema,
  isRequired: boolean,
  at: Pick<FieldRow, "place" | "isDescribed"> = { place: "", isDescribed: true },
): FieldRow[] {
  const { description, title } = typeof field === "boolean" ? {} : field;
  const text = [title, description].filter((text) => typeof text === "string").join(": ");
  const more = othersOf(field);
  const row = {
    path,
    kind: kindOf(field),
    limits: limitsOf(field),
    isRequired,
    schema: field,
    ...at,
    ...(text && { description: text }),
    ...(more && { more }),
  };
  return [row, ...fieldsOf(field, path, at.place)];
}

/** The keywords for which there are no words. */
export function othersOf(schema: Schema): Readonly<Record<string, unknown>> | undefined {
  if (typeof schema === "boolean") return undefined;
  const others = Object.entries(schema).filter(([name, value]) => {
    const isLimit = name in LIMITS || (name === "format" && FORMATS.has(value)) || name === "uniqueItems";
    const isUnit = name === "x-unit" && typeof value === "string";
    return !TOLD.has(name) && !isLimit && !isUnit && !(name === "additionalProperties" && value === false);
  });
  return others.length === 0 ? undefined : Object.fromEntries(others);
}
