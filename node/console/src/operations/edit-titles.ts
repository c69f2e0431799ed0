/** What edits do to keyed records, in words. */

import { type api, visible, writeJson } from "minidlt/browser";

import { amountText } from "../formats/amounts.js";
import { clipped, isObject } from "../formats/json.js";
import { changesOf, keyOf } from "../formats/keys.js";
import { counted, enumerate } from "../formats/words.js";
import type { Keys } from "../registry/keys.js";

/** Limit: most changes and types that a title names, and most characters of each name and value in it. */
const NAMED = 3;
const LONGEST = 40;

export type Verb = "Create" | "Amend" | "Cancel";

export function verbOf({ replaces, content }: api.Edit): Verb {
  return !replaces ? "Create" : content === undefined || content === null ? "Cancel" : "Amend";
}

/** Such as "from version 0 to 1 of its type", if a revision changes its record's version. */
export function upgradeText(
  before: api.RecordConsent | undefined,
  after: api.RecordConsent | undefined,
): string | undefined {
  const from = before?.terms ?? 0;
  return after && after.terms !== from ? `from version ${from} to ${after.terms} of its type` : undefined;
}

export function upgradeOf(edit: api.Edit): string | undefined {
  return verbOf(edit) === "Amend" ? upgradeText(edit.consent?.before, edit.consent?.after) : undefined;
}

function deedOf(edit: api.Edit): Verb | "Upgrade" {
  return upgradeOf(edit) ? "Upgrade" : verbOf(edit);
}

export function typesOf(edits: readonly api.Edit[] = []): readonly string[] {
  return [...new Set(edits.map(({ type }) => type))];
}

/** Such as "Amend lot L-0042: kg 480 → 510", or "Create 300 records of type lot". */
export function editsTitle(edits: readonly api.Edit[], keys: Keys): string {
  const [first] = edits;
  if (first && edits.length === 1) {
    const changes = verbOf(first) === "Amend" ? changesText(first, keys) : "";
    return `${editName(first, keys)}${changes && `: ${changes}`}`;
  }
  const verbs = edits.map(deedOf);
  const counts = (["Create", "Amend", "Upgrade", "Cancel"] as const).flatMap((verb) => {
    const count = verbs.filter((one) => one === verb).length;
    return count > 0 ? [[verb, count] as const] : [];
  });
  const deeds = counts.map(([verb, count], at) => {
    return `${at === 0 ? verb : verb.toLowerCase()} ${counted(count, "record")}`;
  });
  const types = typesOf(edits);
  const which = types.length > NAMED ? counted(types.length, "type") : `type ${enumerate(types, "or")}`;
  return `${enumerate(deeds)} of ${which}`;
}

/** Such as "Cancel lot L-0042". */
export function editName(edit: api.Edit, keys: Keys): string {
  const key = keyOf(keys.get(edit.type)?.keyed?.key ?? [], edit.before ?? edit.content);
  return `${deedOf(edit)} ${key === undefined ? `a record of type ${edit.type}` : `${edit.type} ${plain(key, Infinity)}`}`;
}

/** Such as `kg 480 → 510, note none → "wet"`. */
function changesText({ type, before, content }: api.Edit, keys: Keys): string {
  const changes = changesOf(before, content).flatMap(innermost);
  const shown = (name: string, value: unknown, record: unknown) => {
    if (value === undefined) return "none";
    const field = keys.get(type)?.fields.find((one) => one.name === name);
    return visible(clipped(amountText({ field, value, within: [record] }) ?? writeJson(value), LONGEST));
  };
  const named = changes
    .slice(0, NAMED)
    .map(({ field, from, to }) =>
      Array.isArray(to) && to.some(isObject)
        ? `${plain(field)} changed`
        : `${plain(field)} ${shown(field, from, before)} → ${shown(field, to, content)}`,
    );
  const more = changes.length - named.length;
  return [...named, ...(more > 0 ? [`and ${counted(more, "other field")}`] : [])].join(", ");
}

/** The changes within a group of fields, such as that of `address.city`. */
export function innermost(change: api.FieldChange): readonly api.FieldChange[] {
  const { field, from, to } = change;
  if (!isObject(from) || !isObject(to)) return [change];
  return changesOf(from, to).flatMap((inner) => innermost({ ...inner, field: `${field}.${inner.field}` }));
}

/** A name, in quotation marks if it could pass for a part of the sentence. */
export function plain(name: string, longest = LONGEST): string {
  return visible(clipped(/^[\p{L}\p{N}_./@%-]+$/u.test(name) ? name : writeJson(name), longest));
}
