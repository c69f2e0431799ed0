/** The fields of a schema as a list that can be edited. What has no place in the list stays as it was written. */

import { isObject, omitted, readJson } from "../../formats/json.js";
import { titleOf } from "../../formats/record-fields.js";
import { ORGANISATION } from "../../formats/schema.js";
import { type Schema, inOrder } from "../../formats/schema-references.js";

type Keywords = Readonly<Record<string, unknown>>;

/** Stands for the type itself, whose name may still change. */
export const OWN_TYPE = "";

export interface Field {
  readonly name: string;
  readonly isRequired: boolean;
  readonly schema: Schema;
  /** Whether the schema only requires it, and does not describe it. */
  readonly isOther?: boolean;
  /** What the rules of the key say of it. They stand here, so that they follow when it gets another name. */
  readonly isKey?: boolean;
  readonly isFixed?: boolean;
  readonly reference?: string;
  /** Some values of the sample sheet. */
  readonly examples?: readonly string[];
}

export interface Fields {
  readonly fields: readonly Field[];
  /** The other keywords of the schema. */
  readonly rest: Readonly<Record<string, unknown>>;
}

/** An empty cell is then a missing field, and no empty text. */
const TEXT = { type: "string", minLength: 1 };
const LIST = { type: "array", items: TEXT };

/** What a field can hold. */
const ALL = {
  text: { name: "text", schema: TEXT },
  integer: { name: "whole number", schema: { type: "integer" } },
  number: { name: "number", schema: { type: "number" } },
  decimal: { name: "long decimal", schema: { type: "string", format: "decimal" } },
  date: { name: "date", schema: { type: "string", format: "date" } },
  "date-time": { name: "date and time", schema: { type: "string", format: "date-time" } },
  time: { name: "time of day", schema: { type: "string", format: "time" } },
  boolean: { name: "yes or no", schema: { type: "boolean" } },
  choice: { name: "choice", schema: { enum: [""] } },
  list: { name: "list of texts", schema: LIST },
  organisation: { name: "organisation", schema: { ...TEXT, format: ORGANISATION } },
  reference: { name: "reference", schema: TEXT },
  references: { name: "list of references", schema: LIST },
  any: { name: "anything", schema: {} },
  json: { name: "defined in JSON", schema: {} },
};

export type Kind = keyof typeof ALL;
export const KINDS: Readonly<Record<Kind, { name: string; schema: Keywords }>> = ALL;

/** Keywords that say nothing about values. */
const isAnnotation = (keyword: string) => /^(title|description|\$comment|x-.*)$/.test(keyword);

const BOUNDS = ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"];

/** The keywords that the list shows, of each kind. */
const SHOWN = new Map<unknown, readonly [Kind, ...string[]]>([
  ["string", ["text", "minLength", "maxLength", "pattern"]],
  ["number", ["number", ...BOUNDS]],
  ["integer", ["integer", ...BOUNDS]],
  ["boolean", ["boolean"]],
]);

/** Sets a keyword, or leaves it out. */
export function withKeyword(schema: Schema, keyword: string, value: unknown): Keywords {
  const keywords = typeof schema === "object" ? schema : schema ? {} : { not: {} };
  return value === undefined ? omitted(keywords, [keyword]) : { ...keywords, [keyword]: value };
}

/** Makes it a field of another kind. Its title and description stay. */
export function withKind({ reference = OWN_TYPE, ...field }: Field, kind: Kind): Field {
  const kept = Object.entries(field.schema).filter(([keyword]) => isAnnotation(keyword));
  const schema = { ...Object.fromEntries(kept), ...KINDS[kind].schema };
  return { ...field, schema, ...(kind.startsWith("reference") && { reference }) };
}

export function titleOfField({ name, schema }: Field): string {
  return titleOf(schema) ?? name;
}

export function kindOf({ schema, reference }: Field): Kind {
  const kind = kindIn(schema);
  if (reference === undefined) return kind;
  return kind === "text" ? "reference" : kind === "list" ? "references" : kind;
}

function kindIn(schema: Schema): Kind {
  if (typeof schema === "boolean") return schema ? "any" : "json";
  const { type, enum: choices, format, items, ...others } = schema;
  const names = Object.keys(others).filter((name) => !isAnnotation(name));
  if (format !== undefined) {
    const isPlain = type === "string" && !choices && names.every((name) => name === "minLength");
    const kind = (["decimal", "date", "date-time", "time", ORGANISATION] as const).find((one) => one === format);
    return kind && isPlain ? kind : "json";
  }
  if (items !== undefined) {
    const isPlain =
      type === "array" && !choices && names.every((name) => /^(minItems|maxItems|uniqueItems)$/.test(name));
    return isPlain && kindIn(items as Schema) === "text" ? "list" : "json";
  }
  if (Array.isArray(choices) && names.length === 0 && (type === undefined || type === "string")) {
    // Others would not come back the same from a list with commas.
    const isPlain = (choice: unknown) =>
      typeof choice === "string" && !/^\s|,|\s$/.test(choice) && (choice !== "" || choices.length === 1);
    return choices.every(isPlain) ? "choice" : "json";
  }
  if (choices !== undefined) return "json";
  if (type === undefined) return names.length === 0 ? "any" : "json";
  const [kind, ...shown] = SHOWN.get(type) ?? ["json" as const];
  return names.every((name) => shown.includes(name)) ? kind : "json";
}

export function fieldsOf(schema: Readonly<Record<string, unknown>>): Fields {
  const { properties = {}, required = [], ...rest } = schema;
  const names = new Set(required as readonly string[]);
  const described = inOrder(properties as Readonly<Record<string, Schema>>, rest["x-order"]);
  const fields = Object.entries(described).map(([name, schema]) => {
    const isRequired = names.delete(name);
    return { name, isRequired, schema };
  });
  // A field may be required and not described.
  const others = [...names].map((name) => ({ name, isRequired: true, schema: true, isOther: true }));
  return { fields: [...fields, ...others], rest };
}

export function schemaOf({ fields, rest }: Fields): Readonly<Record<string, unknown>> {
  const required = fields.filter(({ isRequired }) => isRequired).map(({ name }) => name);
  const described = fields.filter(({ isOther, schema }) => !isOther || schema !== true);
  return {
    ...rest,
    properties: Object.fromEntries(described.map(({ name, schema }) => [name, schema])),
    ...(required.length > 0 && { required }),
  };
}

/** The schema with the order of its fields, which the ledger would not keep otherwise. */
export function orderedSchemaOf(edited: Fields): Readonly<Record<string, unknown>> {
  const { fields, rest } = edited;
  const names = fields.map(({ name }) => name);
  const isSorted = names.join() === names.toSorted().join() && !("x-order" in rest);
  // With these, there are fields that the list does not have.
  return isSorted || "$ref" in rest || "allOf" in rest ? schemaOf(edited) : { ...schemaOf(edited), "x-order": names };
}

/**
 * Reads the schema of an object from JSON that a person wrote. The nodes check the keywords.
 *
 * @throws TypeError if it is none
 */
export function readSchema(text: string): Readonly<Record<string, unknown>> {
  const schema = readJson(text);
  if (!isObject(schema)) throw new TypeError("A schema must be a JSON object.");
  const { properties = {}, required = [] } = schema;
  if (!isObject(properties))
    throw new TypeError("properties must be a JSON object that maps each field to its schema.");
  if (!Array.isArray(required) || !required.every((name) => typeof name === "string")) {
    throw new TypeError("required must be a list of names.");
  }
  const isSchema = (value: unknown) => isObject(value) || typeof value === "boolean";
  if (!Object.values(properties).every(isSchema))
    throw new TypeError("The schema of each field must be a JSON object.");
  return schema;
}
