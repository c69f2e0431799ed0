/** A schema whose fields stand where they count, so that one need not follow `$ref` and `allOf` to tell them. */

import { writeJson } from "minidlt/browser";

import { childOf, isObject, omitted } from "./json.js";
import { stepsOf } from "./pointer.js";

type Keywords = Readonly<Record<string, unknown>>;
export type Schema = Keywords | boolean;

/** Limit: no reference is followed after so many parts of a schema. A few references can stand for millions of fields. */
const MAX_PARTS = 2000;
/** Limit: nor below so many other references. */
const MAX_DEPTH = 32;
/** Limit: nor after references have added so many characters. A single part can list thousands of fields or values. */
const MAX_CHARACTERS = 128 << 10;
/** Limit: a longer `allOf` stays as it is written, because each of its parts copies all the fields before it. */
const MAX_JOINED = 32;

/** Of two parts that have one of these, the first is told. */
const ANNOTATIONS = ["title", "description", "$comment", "default", "examples"];
const DEFINITIONS = ["$defs", "definitions"];
/** Keywords whose meaning depends on the others of their group. */
const NEIGHBOURS = [
  ["properties", "patternProperties", "additionalProperties"],
  ["items", "prefixItems"],
  ["contains", "minContains", "maxContains"],
  ["if", "then", "else"],
];

/**
 * Returns a schema that asks for the same, in the words of 2020-12, with its fields in their author's order. What cannot
 * be put in its place stays as it was written, such as a reference of a tree to itself.
 */
export function inlined(root: Schema): Schema {
  if (typeof root === "boolean") return root;
  const isDraft7 = typeof root.$schema === "string" && root.$schema.includes("draft-07");
  const targetOf = targetsIn(root);
  let [parts, characters] = [0, 0];
  const inline = (schema: Schema, above: readonly Schema[]): Schema => {
    parts++;
    if (typeof schema === "boolean") return schema;
    const { $ref, allOf = [], ...own } = isDraft7 ? ofDraft7(schema) : schema;
    const hasRoom = parts < MAX_PARTS && characters < MAX_CHARACTERS && above.length < MAX_DEPTH;
    const target = hasRoom && typeof $ref === "string" ? targetOf($ref) : undefined;
    const isFollowed = target !== undefined && !above.includes(target);
    if (isFollowed) characters += writeJson(target).length;
    const isJoined = (allOf as readonly Schema[]).length <= MAX_JOINED;
    const { properties, items } = own;
    const fields = isObject(properties) && Object.entries(properties);
    const first = {
      ...(schema === root ? omitted(own, [...DEFINITIONS, "$schema", "$id", "x-order"]) : own),
      ...(fields && {
        properties: Object.fromEntries(fields.map(([name, one]) => [name, inline(one as Schema, above)])),
      }),
      ...(items !== undefined && { items: inline(items as Schema, above) }),
      ...($ref !== undefined && !isFollowed && { $ref }),
      ...(!isJoined && { allOf }),
    };
    const others = isJoined ? (allOf as readonly Schema[]).map((part) => inline(part, above)) : [];
    return [...(isFollowed ? [inline(target, [...above, target])] : []), ...others].reduce<Schema>(joined, first);
  };
  const whole = inline(root, [root]);
  if (typeof whole === "boolean") return whole;
  const { properties } = whole;
  return {
    // A reference that is left cannot be understood without what it refers to.
    ...(hasReferences(whole) ? { ...picked(root, DEFINITIONS), ...whole } : whole),
    ...(isObject(properties) && { properties: inOrder(properties, root["x-order"]) }),
  };
}

export function hasReferences(schema: Schema): boolean {
  return writeJson(schema).includes('"$ref":"');
}

/** The fields in the order of `x-order`. Those that it does not name follow. */
export function inOrder<Field>(fields: Readonly<Record<string, Field>>, order: unknown): Record<string, Field> {
  const named = Array.isArray(order) ? order.filter((name) => typeof name === "string") : [];
  const names = new Set([...named.filter((name) => Object.hasOwn(fields, name)), ...Object.keys(fields)]);
  return Object.fromEntries([...names].map((name) => [name, fields[name] as Field]));
}

/** Returns the function that finds what a reference means. */
function targetsIn(root: Keywords): (reference: string) => Schema | undefined {
  const parts = objectsIn(root);
  // Below another `$id`, a reference means something else.
  if (parts.slice(1).some(({ $id }) => typeof $id === "string" && !$id.startsWith("#"))) return () => undefined;
  const anchored = parts.filter((part) => "$anchor" in part || "$id" in part);
  return (reference) => {
    const [base, fragment = ""] = reference.split("#");
    if (base !== "" && base !== root.$id) return undefined;
    if (/^[^/]/.test(fragment)) {
      const named = anchored.filter(({ $anchor, $id }) => $anchor === fragment || $id === `#${fragment}`);
      return named.length === 1 ? named[0] : undefined;
    }
    const found = stepsOf(decoded(fragment)).reduce<unknown>(childOf, root);
    return isObject(found) || typeof found === "boolean" ? found : undefined;
  };
}

function decoded(fragment: string): string {
  try {
    return decodeURIComponent(fragment);
  } catch {
    return fragment;
  }
}

function objectsIn(value: unknown): readonly Keywords[] {
  if (typeof value !== "object" || value === null) return [];
  return [...(isObject(value) ? [value] : []), ...Object.values(value).flatMap(objectsIn)];
}

function ofDraft7(schema: Keywords): Keywords {
  const { $ref, items, additionalItems } = schema;
  // Keywords beside a reference do not count there.
  if ($ref !== undefined) return picked(schema, ["$ref", ...ANNOTATIONS, ...DEFINITIONS]);
  if (!Array.isArray(items)) return schema;
  return { ...omitted(schema, ["additionalItems"]), prefixItems: items, items: additionalItems ?? true };
}

/** One schema that asks for what both do. */
function joined(one: Schema, other: Schema): Schema {
  if (typeof one === "boolean") return one && other;
  if (typeof other === "boolean") return other && one;
  if (!canJoin(one, other)) return { ...one, allOf: [...((one.allOf ?? []) as Schema[]), other] };
  const fields = new Map(Object.entries((one.properties ?? {}) as Record<string, Schema>));
  for (const [name, field] of Object.entries((other.properties ?? {}) as Record<string, Schema>)) {
    fields.set(name, joined(fields.get(name) ?? true, field));
  }
  const required = new Set([one.required ?? [], other.required ?? []].flat());
  return {
    ...other,
    ...one,
    ...(fields.size > 0 && { properties: Object.fromEntries(fields) }),
    ...(required.size > 0 && { required: [...required] }),
  };
}

function canJoin(one: Keywords, other: Keywords): boolean {
  const isJoined = (name: string) => name === "properties" || name === "required" || ANNOTATIONS.includes(name);
  const differs = (name: string) => name in one && !isJoined(name) && writeJson(one[name]) !== writeJson(other[name]);
  const isShared = (group: readonly string[]) => {
    const [ours, theirs] = [group.filter((name) => name in one), group.filter((name) => name in other)];
    return ours.length > 0 && theirs.length > 0 && ![...ours, ...theirs].every(isJoined);
  };
  // Those of the other would then see what the first one evaluates.
  const seesOthers = Object.keys(other).some((name) => name.startsWith("unevaluated"));
  const isBare = Object.keys(one).every((name) => ANNOTATIONS.includes(name));
  return isBare || !(seesOthers || Object.keys(other).some(differs) || NEIGHBOURS.some(isShared));
}

function picked(schema: Keywords, names: readonly string[]): Keywords {
  return Object.fromEntries(Object.entries(schema).filter(([name]) => names.includes(name)));
}
