/** The fields of a schema as a list that can be edited. What has no place in the list stays as it was written. */

import { isObject, readJson } from "../../formats/json.js";
import { type Schema, inOrder } from "../../formats/schema-references.js";

export interface Field {
  readonly name: string;
  readonly isRequired: boolean;
  readonly schema: Schema;
  /** Whether the schema only requires it, and does not describe it. */
  readonly isOther?: boolean;
}

export interface Fields {
  readonly fields: readonly Field[];
  /** The other keywords of the schema. */
  readonly rest: Readonly<Record<string, unknown>>;
}

export type Kind = "text" | "number" | "integer" | "boolean" | "choice" | "any" | "json";

export const KINDS: Readonly<Record<Kind, { readonly name: string; readonly schema: Schema }>> = {
  text: { name: "text", schema: { type: "string" } },
  number: { name: "number", schema: { type: "number" } },
  integer: { name: "whole number", schema: { type: "integer" } },
  boolean: { name: "yes or no", schema: { type: "boolean" } },
  choice: { name: "one of several texts", schema: { enum: [""] } },
  any: { name: "anything", schema: {} },
  json: { name: "as the JSON says", schema: {} },
};

const BOUNDS = ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"];

/** The keywords that the list shows, of each kind. */
const SHOWN = new Map<unknown, readonly [Kind, ...string[]]>([
  ["string", ["text", "minLength", "maxLength", "pattern"]],
  ["number", ["number", ...BOUNDS]],
  ["integer", ["integer", ...BOUNDS]],
  ["boolean", ["boolean"]],
]);

/** Returns a schema without one of its keywords. */
export function without(schema: Readonly<Record<string, unknown>>, keyword: string): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(schema).filter(([name]) => name !== keyword));
}

export function kindOf(schema: Schema): Kind {
  if (typeof schema === "boolean") return schema ? "any" : "json";
  const { type, enum: choices, ...others } = schema;
  const names = Object.keys(others).filter((name) => !["title", "description"].includes(name));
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

/** The schema with the order of its fields, which the ledger would not keep otherwise. It needs version 3 of the rules. */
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
  if (!isObject(schema)) throw new TypeError("A schema is a JSON object.");
  const { properties = {}, required = [] } = schema;
  if (!isObject(properties)) throw new TypeError("properties is a JSON object: each field with its schema.");
  if (!Array.isArray(required) || !required.every((name) => typeof name === "string")) {
    throw new TypeError("required is a list of names.");
  }
  const isSchema = (value: unknown) => isObject(value) || typeof value === "boolean";
  if (!Object.values(properties).every(isSchema)) throw new TypeError("The schema of each field is a JSON object.");
  return schema;
}
