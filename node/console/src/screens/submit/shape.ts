/** How a value is written in a form, by its schema, and the JSON that comes of it. */

import { writeJson } from "minidlt/browser";

import { isObject, ordered, readJson, textOf } from "../../formats/json.js";
import type { Schema } from "../../formats/schema.js";
import { type Input, recordOf, typed } from "./input.js";

export type Shape = (
  | { readonly is: "text" | "number"; readonly isDate?: boolean }
  /** For what has no other form. */
  | { readonly is: "json" }
  | { readonly is: "choice"; readonly of: readonly unknown[] }
  | { readonly is: "group"; readonly fields: readonly Field[] }
  | { readonly is: "list"; readonly each: Shape }
) & {
  /** Whether it may also be nothing. Then it is, if it must be there and is left empty. */
  readonly orNull?: boolean;
};

export interface Field {
  readonly name: string;
  readonly title: string;
  readonly description?: string;
  readonly isRequired: boolean;
  readonly shape: Shape;
}

/** What a person has written: a text, the members of a group by their names, or the rows of a list. */
export type FormValue = string | { readonly [name: string]: FormValue } | readonly FormValue[];

/** It follows no references: `inlined` does that before. One that is left is written as JSON. */
export function shapeOf(schema: Schema): Shape {
  if (typeof schema === "boolean") return { is: "json" };
  const { enum: choices, properties, required, items } = schema;
  if (Array.isArray(choices)) return { is: "choice", of: choices };
  if ("const" in schema) return { is: "choice", of: [schema.const] };
  const said = [schema.type ?? []].flat();
  const orNull = said.includes("null");
  const types = said.filter((type) => type !== "null");
  const implied = (properties ?? required) ? "object" : items === undefined ? undefined : "array";
  return { ...ofType(types.length > 1 ? undefined : (types[0] ?? implied), schema), ...(orNull && { orNull }) };
}

function ofType(type: unknown, schema: Readonly<Record<string, unknown>>): Shape {
  const { items, prefixItems } = schema;
  if (type === "string") return { is: "text", isDate: schema.format === "date" };
  if (type === "number" || type === "integer") return { is: "number" };
  if (type === "boolean") return { is: "choice", of: [true, false] };
  const fields = type === "object" ? fieldsOf(schema) : [];
  if (fields.length > 0) return { is: "group", fields };
  const each = type === "array" && prefixItems === undefined ? shapeOf((items ?? true) as Schema) : undefined;
  return each === undefined || each.is === "json" ? { is: "json" } : { is: "list", each };
}

function fieldsOf(schema: Readonly<Record<string, unknown>>): readonly Field[] {
  const required = (schema.required ?? []) as readonly string[];
  const properties = new Map(Object.entries((schema.properties ?? {}) as Readonly<Record<string, Schema>>));
  // A field may be required and not described.
  for (const name of required) if (!properties.has(name)) properties.set(name, true);
  return [...properties].map(([name, field]) => {
    const { title, description } = typeof field === "boolean" ? {} : field;
    return {
      name,
      title: typeof title === "string" ? title : name,
      ...(typeof description === "string" && { description }),
      isRequired: required.includes(name),
      shape: shapeOf(field),
    };
  });
}

/** Whether nothing has been written. A row that was added to a list is something. */
export function isEmpty(written: FormValue | undefined): boolean {
  if (written === undefined || typeof written === "string") return !written;
  return Array.isArray(written) ? written.length === 0 : Object.values(written).every(isEmpty);
}

/** The rows of a list, and the members of a group. There are none at first. */
export const rowsOf = (written: FormValue | undefined) =>
  Array.isArray(written) ? (written as readonly FormValue[]) : [];
export const membersOf = (written: FormValue | undefined) =>
  (typeof written === "object" && !Array.isArray(written) ? written : {}) as Readonly<Record<string, FormValue>>;

export function jsonOf(shape: Shape, written: FormValue | undefined, isRequired: boolean): Input {
  if (isEmpty(written) && (!isRequired || shape.orNull)) return isRequired ? { json: "null" } : {};
  switch (shape.is) {
    case "group": {
      const members = membersOf(written);
      const fields = shape.fields.map(
        ({ name, shape, isRequired }) => [name, jsonOf(shape, members[name], isRequired)] as const,
      );
      return wrongOf(fields) ?? { json: recordOf(fields) };
    }
    case "list": {
      const rows = rowsOf(written).map((row, at) => [String(at + 1), jsonOf(shape.each, row, true)] as const);
      return wrongOf(rows) ?? { json: `[${rows.map(([, { json = "null" }]) => json).join()}]` };
    }
    default:
      // Choices are JSON already.
      return typed(shape.is === "choice" ? "json" : shape.is, typeof written === "string" ? written : "");
  }
}

/** Returns a form that holds this value. It is written as JSON if the fields would lose or change something of it. */
export function filledIn(shape: Shape, value: unknown): { readonly shape: Shape; readonly written: FormValue } {
  const written = writtenOf(shape, value);
  const { json } = jsonOf(shape, written, true);
  const isSame = json !== undefined && writeJson(ordered(readJson(json))) === writeJson(ordered(value));
  return isSame && shape.is === "group" ? { shape, written } : { shape: { is: "json" }, written: writeJson(value, 2) };
}

function writtenOf(shape: Shape, value: unknown): FormValue {
  if (value === undefined || (value === null && shape.orNull)) return "";
  if (shape.is === "group") {
    const members = new Map(isObject(value) ? Object.entries(value) : []);
    return Object.fromEntries(shape.fields.map(({ name, shape }) => [name, writtenOf(shape, members.get(name))]));
  }
  if (shape.is === "list") return Array.isArray(value) ? value.map((item) => writtenOf(shape.each, item)) : "";
  return shape.is === "text" ? textOf(value) : writeJson(value);
}

/** The first part that is not as it must be, with its place. */
function wrongOf(parts: readonly (readonly [place: string, typed: Input])[]): Input | undefined {
  const found = parts.find(([, { wrong }]) => wrong !== undefined);
  if (found === undefined) return undefined;
  const [place, { wrong = "" }] = found;
  return { wrong: `${place}${wrong.startsWith("“") ? ": " : " / "}${wrong}` };
}

/** A choice as it is kept in a form. */
export function choiceOf(value: unknown): string {
  return writeJson(value);
}
