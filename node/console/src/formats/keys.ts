/** The key of a record, and what differs between two of its revisions. Both are as the rules have them. */

import { type api, writeJson } from "minidlt/browser";

import { isObject, ordered, valuesAt } from "./json.js";

/** Returns the key of a content, if it has one. */
export function keyOf(fields: readonly string[], content: unknown): string | undefined {
  const parts = fields.map((field) => {
    const [value, ...more] = valuesAt(content, field);
    const isKey = typeof value === "string" || typeof value === "bigint" || Number.isInteger(value);
    return isKey && more.length === 0 ? String(value) : "";
  });
  if (parts.length === 0 || parts.includes("")) return undefined;
  return parts.length === 1 ? parts[0] : parts.map((part) => part.replace(/[%/]/g, encodeURIComponent)).join("/");
}

/** Returns the fields at the top level that differ. */
export function changesOf(before: unknown, after: unknown): readonly api.FieldChange[] {
  const [old, next] = [fieldsIn(before), fieldsIn(after)];
  return [...new Set([...old.keys(), ...next.keys()])].flatMap((field) => {
    const [from, to] = [old.get(field), next.get(field)];
    const isSame = old.has(field) === next.has(field) && writeJson(ordered(from)) === writeJson(ordered(to));
    return isSame ? [] : [{ field, ...(old.has(field) && { from }), ...(next.has(field) && { to }) }];
  });
}

function fieldsIn(content: unknown): ReadonlyMap<string, unknown> {
  return new Map(isObject(content) ? Object.entries(content) : []);
}

/** What a private transaction does to a keyed record. `secret` is what hides the keys from all but the holders. */
type PrivateEdit = "secret" | "create" | "amend" | "cancel";

/** Returns what it does, which revision it makes, and the tag of all revisions, unless its record has no key. */
export function privateEditOf(
  secret: api.PrivateRecord | undefined,
): { is: PrivateEdit; revision: number; tag: string } | undefined {
  const { keyed } = (secret ?? {}) as { keyed?: "secret" | Record<string, { replaces?: number; tag?: string }> };
  if (keyed === undefined) return undefined;
  const [[is, { replaces = 0, tag = "" }] = ["secret", {}]] = keyed === "secret" ? [] : Object.entries(keyed);
  return { is: is as PrivateEdit, revision: replaces + 1, tag };
}
