/** What edits do to keyed records, in words. */

import { type api, visible, writeJson } from "minidlt/browser";

import { amountText } from "../formats/amounts.js";
import { clipped, isObject, textOf } from "../formats/json.js";
import { changesOf, keyOf } from "../formats/keys.js";
import { stepPhrase } from "../formats/steps.js";
import { capitalised, counted, enumerate } from "../formats/words.js";
import type { Keys } from "../registry/keys.js";
import { mainAmountText, recordName, senderOf } from "../registry/main-fields.js";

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

/** A change of a record's state. */
interface Step {
  readonly state: string;
  /** The other fields that change. */
  readonly changes: readonly api.FieldChange[];
  /** Whether some of them are no part of the step. */
  readonly alsoAmends: boolean;
}

/** The step that an edit takes, if any. */
export function stepOf(edit: api.Edit, keys: Keys): Step | undefined {
  const states = keys.get(edit.type)?.keyed?.states;
  if (!states || deedOf(edit) !== "Amend") return undefined;

  const all = changesOf(edit.before, edit.content);
  const change = all.find(({ field }) => field === states.field);
  if (!change) return undefined;

  const state = textOf(change.to);
  const { fields = [] } = states.steps.find(({ from, to }) => from === change.from && to === state) ?? {};
  const changes = all.filter((other) => other !== change);
  return { state, changes, alsoAmends: changes.some(({ field }) => !fields.includes(field)) };
}

/** Such as "Approve invoice INV-2". */
function stepName({ state, alsoAmends }: Step, object: string): string {
  const phrase = stepPhrase(plain(state), object);
  return alsoAmends ? `Amend and ${phrase}` : capitalised(phrase);
}

/** Such as "Approve invoice INV-2 from Supplier: 1,250.00 EUR". */
function stepTitle(edit: api.Edit, step: Step, keys: Keys): string {
  const type = keys.get(edit.type)!;
  const key = keyOf(type.keyed?.key ?? [], edit.content) ?? "";
  const own = recordName(type, key, edit.content, { quote: (text) => plain(text, Infinity), hasParties: true });
  const name = `${visible(inSentence(type.title ?? edit.type))} ${own}`;
  const sender = senderOf(type, edit.content);

  const title = stepName(step, sender ? `${name} from ${plain(sender)}` : name);
  const details = [mainAmountText(type, edit.content), changesText(edit, step.changes, keys)].filter(Boolean);
  return details.length > 0 ? `${title}: ${visible(details.join(", "))}` : title;
}

/** An abbreviation keeps its capitals. */
function inSentence(title: string): string {
  return title.replace(/^\p{Lu}(?=\p{Ll})/u, (first) => first.toLowerCase());
}

export function typesOf(edits: readonly api.Edit[] = []): readonly string[] {
  return [...new Set(edits.map(({ type }) => type))];
}

/** Such as "Amend lot L-0042: kg 480 → 510", or "Create 300 records of type lot". */
export function editsTitle(edits: readonly api.Edit[], keys: Keys): string {
  const [first] = edits;
  const steps = edits.map((edit) => stepOf(edit, keys));
  const [step] = steps;
  if (first && edits.length === 1) {
    if (step) return stepTitle(first, step, keys);
    const changes = verbOf(first) === "Amend" ? changesText(first, changesOf(first.before, first.content), keys) : "";
    return `${editName(first, keys)}${changes && `: ${changes}`}`;
  }

  const types = typesOf(edits);
  const which = types.length > NAMED ? counted(types.length, "type") : `type ${enumerate(types, "or")}`;
  if (step && steps.every((other) => other?.state === step.state)) {
    const alsoAmends = steps.some((other) => other?.alsoAmends);
    return stepName({ ...step, alsoAmends }, `${counted(edits.length, "record")} of ${which}`);
  }

  const verbs = edits.map(deedOf);
  const counts = (["Create", "Amend", "Upgrade", "Cancel"] as const).flatMap((verb) => {
    const count = verbs.filter((one) => one === verb).length;
    return count > 0 ? [[verb, count] as const] : [];
  });
  const deeds = counts.map(([verb, count], at) => {
    return `${at === 0 ? verb : verb.toLowerCase()} ${counted(count, "record")}`;
  });
  return `${enumerate(deeds)} of ${which}`;
}

/** Such as "Cancel lot L-0042". */
export function editName(edit: api.Edit, keys: Keys): string {
  const key = keyOf(keys.get(edit.type)?.keyed?.key ?? [], edit.before ?? edit.content);
  const object = key === undefined ? `a record of type ${edit.type}` : `${edit.type} ${plain(key, Infinity)}`;
  const step = stepOf(edit, keys);
  return step ? stepName(step, object) : `${deedOf(edit)} ${object}`;
}

/** Such as `kg 480 → 510, note none → "wet"`. */
function changesText({ type, before, content }: api.Edit, all: readonly api.FieldChange[], keys: Keys): string {
  const changes = all.flatMap(innermost);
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
