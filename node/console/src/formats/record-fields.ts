/** The fields of a record type as people see them: with titles, kinds and an order. */

import type { api } from "minidlt/browser";

import { isObject } from "./json.js";
import { type Schema, inlined } from "./schema-references.js";

type Keywords = Readonly<Record<string, unknown>>;

export interface RecordField {
  readonly name: string;
  /** As searches and `references` name it, such as `lines.lot`. */
  readonly path: string;
  /** The name, if the schema has no title. */
  readonly title: string;
  /** Of a list: that of its items. A `time` has a date, too. */
  readonly kind: "text" | "number" | "date" | "time" | "choice" | "boolean" | "group" | "any";
  readonly isList: boolean;
  readonly isKey: boolean;
  /** Of a `choice`. */
  readonly choices: readonly unknown[];
  /** Of a `group`. */
  readonly fields: readonly RecordField[];
  /** The type of the records that it names. */
  readonly reference?: string;
  readonly isRequired: boolean;
  /** What the schema says of it. */
  readonly keywords: Keywords;
}

/** The key comes first. The ledger sorts `properties`, so the others follow `x-order`, or else `required`. */
export function recordFields({ schema, keyed }: Pick<api.RecordType, "schema" | "keyed">): readonly RecordField[] {
  const { key = [], references = {} } = keyed ?? {};
  const within = (object: Keywords, first: readonly unknown[], above: string): readonly RecordField[] => {
    const properties = new Map(Object.entries(isObject(object.properties) ? object.properties : {}));
    const named = new Set([...(above ? [] : key), ...listOf(object.required), ...properties.keys()]);
    const names = [...new Set([...first.filter((name) => named.has(name)), ...named])] as string[];
    return names.map((name) => {
      const whole = keywordsOf(properties.get(name));
      const isList = typeOf(whole) === "array";
      const each = isList ? keywordsOf(whole.items) : whole;
      const path = above + name;
      const reference = Object.hasOwn(references, path) ? references[path] : undefined;
      return {
        name,
        path,
        title: titleOf(whole) ?? name,
        kind: kindOf(each),
        isList,
        isKey: key.includes(path),
        choices: listOf(each.enum).filter((choice) => choice !== null),
        isRequired: key.includes(path) || listOf(object.required).includes(name),
        keywords: whole,
        fields: within(each, [], `${path}.`),
        ...(reference !== undefined && { reference }),
      };
    });
  };
  return within(keywordsOf(inlined(schema)), [...key, ...listOf(keywordsOf(schema)["x-order"])], "");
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

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
