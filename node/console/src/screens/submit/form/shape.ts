/** Which inputs the form of a record has, by its type. */

import type { Fields, api } from "minidlt/browser";

import { computedFieldsOf } from "../../../formats/computed.js";
import { isObject } from "../../../formats/json.js";
import { type RecordField, keywordsOf, recordFields } from "../../../formats/record-fields.js";
import { ORGANISATION } from "../../../formats/schema.js";
import { accountFieldsOf, holderFieldsOf, partiesOf, pathOf } from "../../../registry/parties.js";

export type TimeFormat = "date" | "date-time" | "time";

export interface Reference {
  readonly type: string;
  /** The organisation whose records a key alone names. */
  readonly owner: string;
}

export type Shape = (
  | { readonly is: "text" | "number" | "decimal"; readonly format?: TimeFormat; readonly reference?: Reference }
  /** For what has no other form. */
  | { readonly is: "json" }
  | { readonly is: "choice"; readonly of: readonly unknown[] }
  | { readonly is: "group"; readonly fields: readonly Field[] }
  | { readonly is: "list"; readonly each: Shape; readonly most: number }
) & {
  /** Whether it may also be nothing. Then it is, if it must be there and is left empty. */
  readonly orNull?: boolean;
  /** The field that names its unit. */
  readonly amount?: RecordField;
  /** The book in which it names the asset that is paid. */
  readonly book?: string | undefined;
};

export interface Field {
  readonly name: string;
  readonly title: string;
  /** In a table, the name of its input, which only screen readers get. */
  readonly cellLabel?: string;
  readonly description?: string | undefined;
  readonly isRequired: boolean;
  /** Whether the amendment cannot change it. */
  readonly isLocked?: boolean;
  readonly isComputed?: boolean;
  /** What a new record most likely has. */
  readonly usual?: unknown;
  readonly shape: Shape;
}

export interface Setting {
  readonly organisations: readonly string[];
  /** That of the record. */
  readonly owner: string;
  /** What the record holds now, if it is amended. */
  readonly amended?: Fields | undefined;
}

type Definition = Pick<api.RecordType, "schema" | "keyed" | "policy" | "checks">;

export function shapeOf(type: Definition, { organisations, owner, amended }: Setting): Shape {
  const { key = [], fixed = [], moves = [], states } = type.keyed ?? {};
  // An account may be a sub-account, which no list of organisations has.
  const accounts = accountFieldsOf(type);
  const holders = holderFieldsOf(type);
  const parties = [...partiesOf(type), ...holders.filter((path) => !accounts.includes(path))];
  // The path of a field in a list has no position.
  const holderPaths = holders.flatMap((path) => [path, path.replaceAll(/\.\d+(?=\.|$)/g, "")]);
  const computed = computedFieldsOf(type);
  const bookOf = (path: string) =>
    moves.find(({ from, asset = "", each = "" }) => from && [pathOf(asset), pathOf(each + asset)].includes(path))?.book;
  const ofOne = (field: RecordField, keywords: Readonly<Record<string, unknown>>): Shape => {
    const { path, kind, choices, reference, fields, isKey } = field;
    const { format } = keywords;
    if (path === states?.field) return { is: "choice", of: statesAfter(states, amended?.[path]) };
    if (kind === "choice") return { is: "choice", of: choices };
    if ("const" in keywords) return { is: "choice", of: [keywords.const] };
    if (kind === "boolean") return { is: "choice", of: [true, false] };
    if (kind === "group") return { is: "group", fields: fields.map(fieldOf) };
    if (format === ORGANISATION || parties.includes(path)) return { is: "choice", of: organisations };
    const is = kind === "number" ? "number" : field.isDecimal ? "decimal" : "text";
    const book = bookOf(path);
    if (reference !== undefined) return { is, reference: { type: reference, owner }, book };
    if (format === "date" || format === "date-time" || format === "time") return { is: "text", format };
    return { is: kind === "any" && !isKey && !field.isDecimal ? "json" : is, amount: field, book };
  };
  const ofList = (field: RecordField): Shape => {
    const { items, prefixItems, maxItems = Infinity } = field.keywords;
    const each = ofOne(field, keywordsOf(items));
    return prefixItems || each.is === "json" ? { is: "json" } : { is: "list", each, most: Number(maxItems) };
  };
  const fieldOf = (field: RecordField): Field => {
    const { name, path, title, isRequired, isList, keywords } = field;
    const shape = isList ? ofList(field) : ofOne(field, keywords);
    const only = isRequired && shape.is === "choice" && shape.of.length === 1 ? shape.of[0] : undefined;
    // A majority can change the schema without the holders, so it must not choose who gets a record.
    const namesHolder = holderPaths.some((holder) => holder === path || holder.startsWith(`${path}.`));
    const preset = namesHolder ? undefined : (only ?? keywords.default);
    return {
      name,
      title: namesHolder ? titleWithName(title, name) : title,
      ...(typeof keywords.description === "string" && { description: keywords.description }),
      isRequired,
      isLocked: amended !== undefined && [...key, ...fixed].includes(path),
      usual: preset ?? (pathOf(type.policy?.organisation_in) === path ? owner : undefined),
      shape: { ...shape, ...(takesNull(keywords) && { orNull: true }) },
      ...(computed.includes(path) && { isComputed: true, isRequired: false, usual: undefined }),
    };
  };
  const fields = recordFields(type);
  // A schema that describes nothing is for records with any fields.
  const isDescribed = fields.some(({ keywords }) => Object.keys(keywords).length > 0);
  return isDescribed || amended ? { is: "group", fields: fields.map(fieldOf) } : { is: "json" };
}

/** A majority can move a title, so a holder's field always shows its name. */
function titleWithName(title: string, name: string): string {
  const plain = (text: string) => text.toLowerCase().replaceAll(/[\s_-]/g, "");
  return plain(title) === plain(name) ? title : `${title} (${name})`;
}

/** Adds the fields of a record that its schema does not name. */
export function withFieldsOf(shape: Shape, record: unknown): Shape {
  if (shape.is !== "group" || !isObject(record)) return { is: "json" };
  const others = Object.keys(record).filter((name) => !shape.fields.some((field) => field.name === name));
  const fields = others.map((name): Field => {
    const is = typeof record[name] === "string" ? "text" : typeof record[name] === "number" ? "number" : "json";
    return { name, title: name, isRequired: false, shape: { is } };
  });
  return { is: "group", fields: [...shape.fields, ...fields] };
}

function statesAfter({ first, steps }: api.States, state: unknown): readonly unknown[] {
  return state === undefined ? first : [state, ...steps.filter(({ from }) => from === state).map(({ to }) => to)];
}

function takesNull(keywords: Readonly<Record<string, unknown>>): boolean {
  const alternatives = [keywords.anyOf ?? keywords.oneOf ?? []].flat().map((one) => keywordsOf(one).type);
  return [keywords.type, alternatives].flat().includes("null") || [keywords.enum].flat().includes(null);
}
