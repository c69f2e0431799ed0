/** The fields of a record type as people see them: with titles, kinds and an order. */

import type { api } from "minidlt/browser";

import { amountOf } from "./decimal.js";
import type { Keywords, RecordField } from "./field-description.js";
import { isObject } from "./json.js";
import { declaredRole, withRoles } from "./number-roles.js";
import { PYDANTIC_DECIMAL } from "./patterns.js";
import { type Schema, inlined } from "./schema-references.js";

export type { RecordField };

/** Limit: objects with more fields than this, all together, are no table. */
const MAX_COLUMNS = 40;

/** A value, with what is needed to show it. */
export interface FieldContent {
  /** Left out for a field that the schema does not name. */
  readonly field?: RecordField | undefined;
  readonly value: unknown;
  /** Where its unit is looked up: the list items that enclose it, innermost first, then the record. */
  readonly within?: readonly unknown[] | undefined;
  /** The least number of decimals, so that the numbers of a column align. */
  readonly places?: number | undefined;
}

/** The `within` of this value's members. */
export function scopeOf({ field, value, within = [] }: FieldContent): readonly unknown[] {
  return field?.isList === false ? within : [value, ...within];
}

export function isLines(field: RecordField | undefined): boolean {
  return field?.kind === "group" && field.isList;
}

/** The fields of all these objects, if a table can hold them. */
export function namesIn(objects: readonly unknown[], first: readonly string[] = []): readonly string[] | undefined {
  if (!objects.every(isObject)) return undefined;
  const names = new Set([...first, ...objects.flatMap((object) => Object.keys(object))]);
  return names.size > 0 && names.size <= MAX_COLUMNS ? [...names] : undefined;
}

/** The key comes first. The ledger sorts `properties`, so the others follow `x-order`, or else `required`. */
export function recordFields({ schema, keyed }: Pick<api.RecordType, "schema" | "keyed">): readonly RecordField[] {
  const { key = [], references = {}, moves = [] } = keyed ?? {};
  const within = (object: Keywords, first: readonly unknown[], above: string): readonly RecordField[] => {
    const properties = new Map(Object.entries(isObject(object.properties) ? object.properties : {}));
    const required = new Set(listOf(object.required));
    const named = new Set([...(above ? [] : key), ...required, ...properties.keys()]);
    const names = [...new Set([...first.filter((name) => named.has(name)), ...named])] as string[];
    const titles = titlesOf(names, properties);
    const fields = names.map((name): RecordField => {
      const whole = keywordsOf(properties.get(name));
      const isList = typeOf(whole) === "array";
      const each = isList ? keywordsOf(whole.items) : whole;
      const path = above + name;
      const reference = Object.hasOwn(references, path) ? references[path] : undefined;
      return {
        name,
        path,
        title: titles.get(name) ?? name,
        kind: kindOf(each),
        isDecimal: isDecimal(each),
        places: amountOf(each.multipleOf)?.places,
        unit: [each["x-unit"], whole["x-unit"]].find((unit) => typeof unit === "string"),
        role: declaredRole(each["x-number"] ?? whole["x-number"]),
        isList,
        isKey: key.includes(path),
        choices: listOf(each.enum).filter((choice) => choice !== null),
        isRequired: key.includes(path) || required.has(name),
        keywords: whole,
        fields: within(each, listOf(each["x-order"]), `${path}.`),
        ...(reference !== undefined && { reference }),
      };
    });
    return withRoles(fields, moves);
  };
  return within(keywordsOf(inlined(schema)), [...key, ...listOf(keywordsOf(schema)["x-order"])], "");
}

/** Those that tell their fields from all others: for who signs, and for Submit, which finds a column by its title. */
function titlesOf(names: readonly string[], properties: ReadonlyMap<string, unknown>): ReadonlyMap<string, string> {
  const folded = (text: string) => text.replace(/^'+/, "").trim().replace(/\s+/g, " ").toLowerCase();
  const titles = names.map((name) => [name, titleOf(keywordsOf(properties.get(name))) ?? name] as const);
  const uses = new Map<string, number>();
  for (const word of titles.flatMap((both) => [...new Set(both.map(folded))]))
    uses.set(word, (uses.get(word) ?? 0) + 1);
  return new Map(titles.filter(([, title]) => uses.get(folded(title)) === 1 && !/^_|^'+\s*$/.test(title)));
}

/** The members of a record, or of a group in it: in the order of their fields, and then those that have none. */
export function membersIn(value: Readonly<Record<string, unknown>>, fields: readonly RecordField[]) {
  const known = new Map(fields.map((field) => [field.name, field]));
  const names = [...new Set([...known.keys(), ...Object.keys(value)])].filter((name) => Object.hasOwn(value, name));
  return names.map((name) => {
    const field = known.get(name);
    return { name, field, title: field && !Object.hasOwn(value, field.title) ? field.title : name, value: value[name] };
  });
}

export function titleOf(schema: Schema): string | undefined {
  const { title } = keywordsOf(schema);
  return typeof title === "string" && title.trim() !== "" ? title : undefined;
}

/** Generators write an optional field as `anyOf` its schema and null. */
export function keywordsOf(schema: unknown): Keywords {
  if (!isObject(schema)) return {};
  const others = listOf(schema.anyOf ?? schema.oneOf).filter((one) => isObject(one) && one.type !== "null");
  return others.length === 1 ? { ...(others[0] as Keywords), title: undefined, ...schema } : schema;
}

function typeOf({ type, properties }: Keywords): unknown {
  const types = [type ?? []].flat().filter((name) => name !== "null");
  if (types.length > 0) return types.length === 1 ? types[0] : undefined;
  return properties && "object";
}

function kindOf(schema: Keywords): RecordField["kind"] {
  if (Array.isArray(schema.enum)) return "choice";
  if (schema.format === "date") return "date";
  if (schema.format === "date-time") return "time";
  const type = typeOf(schema);
  if (type === "string") return "text";
  if (type === "number" || type === "integer") return "number";
  if (type === "boolean") return "boolean";
  return type === "object" && isObject(schema.properties) ? "group" : "any";
}

/** pydantic describes a `Decimal` as a number, or a string with a pattern. */
function isDecimal({ format, anyOf }: Keywords): boolean {
  const choices = listOf(anyOf).filter(isObject);
  const hasPattern = choices.some(({ pattern }) => typeof pattern === "string" && pattern.startsWith(PYDANTIC_DECIMAL));
  return (
    format === "decimal" || choices.some((one) => one.format === "decimal" || (one.type === "number" && hasPattern))
  );
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
