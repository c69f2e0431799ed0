/** What people look for in a record: its name, its parties, its amount, its dates and its state. */

import { type api, visible } from "minidlt/browser";

import { amountText } from "../formats/amounts.js";
import { textOf, valuesAt } from "../formats/json.js";
import { mainAmount } from "../formats/main-amount.js";
import type { RecordField } from "../formats/record-fields.js";
import { ORGANISATION } from "../formats/schema.js";
import { accountFieldsOf, holderFieldsOf, partiesOf, pathOf } from "./parties.js";

const DEADLINE = /due|until|expir|deadline|matur/i;

export interface Described extends Partial<Pick<api.RecordType, "keyed" | "policy">> {
  readonly title?: string;
  readonly fields: readonly RecordField[];
}

export interface MainFields {
  /** The parts of the key that are neither parties nor choices, such as an invoice's number. */
  readonly number: readonly RecordField[];
  /** The parts of the key that are choices, such as invoice or credit note. */
  readonly kinds: readonly RecordField[];
  readonly parties: readonly RecordField[];
  readonly amount: RecordField | undefined;
  /** Deadlines come first. */
  readonly dates: readonly RecordField[];
  readonly state: RecordField | undefined;
}

export function mainFieldsOf(type: Described): MainFields {
  const fields = type.fields.filter(({ isList }) => !isList);
  const named = [...partiesOf(type), ...holderFieldsOf(type), ...accountFieldsOf(type)];
  const parties = fields.filter(({ path, keywords }) => named.includes(path) || keywords.format === ORGANISATION);

  const key = fields.filter(({ isKey }) => isKey);
  const own = key.filter((field) => !parties.includes(field) && field.kind !== "choice");
  const number = own.length > 0 ? own : key;

  const dates = fields.filter(({ kind }) => kind === "date" || kind === "time");
  const isDeadline = ({ name, title }: RecordField) => DEADLINE.test(`${name} ${title}`);
  const stateField = type.keyed?.states?.field;
  return {
    number,
    kinds: key.filter((field) => field.kind === "choice" && !number.includes(field)),
    parties,
    amount: mainAmount(fields),
    dates: [...dates.filter(isDeadline), ...dates.filter((field) => !isDeadline(field))],
    state: fields.find(({ path, name }) => (stateField ? path === stateField : name.toLowerCase() === "status")),
  };
}

function textIn(content: unknown, path: string): string {
  return valuesAt(content, path).map(textOf).join();
}

/** Such as `INV-2` for the key `Supplier/invoice/INV-2`. Whoever shows it must also show the parties. */
export function numberOf(type: Described, key: string, content: unknown): string {
  const { number } = mainFieldsOf(type);
  if (number.length === 0 || number.length >= (type.keyed?.key.length ?? 0)) return key;
  return number.map(({ path }) => textIn(content, path)).join("/");
}

interface NameOptions {
  /** Sets the record's own texts apart. */
  readonly quote?: (text: string) => string;
  /** Whether the name stands alone, and so needs the parties in its key. The sender is left to the caller. */
  readonly hasParties?: boolean;
}

/** Such as "INV-2", or "CN-1 (credit-note)". */
export function recordName(type: Described, key: string, content: unknown, options: NameOptions = {}): string {
  const { quote = (text) => text, hasParties = false } = options;
  const { number, kinds, parties } = mainFieldsOf(type);
  const texts = (fields: readonly RecordField[]) => fields.map(({ path }) => textIn(content, path));

  const sender = pathOf(type.policy?.organisation_in);
  const inKey = parties.filter(
    (field) => hasParties && field.isKey && !number.includes(field) && field.path !== sender,
  );
  const others = [...texts(kinds).filter((kind) => kind.toLowerCase() !== type.title?.toLowerCase()), ...texts(inKey)];

  const name = quote(numberOf(type, key, content));
  return others.length > 0 ? `${name} (${others.map((text) => quote(text)).join(", ")})` : name;
}

/** Such as "Invoice INV-2". */
export function recordTitle(type: Described & { readonly title: string }, key: string, content: unknown): string {
  return visible(`${type.title} ${recordName(type, key, content)}`);
}

/** The party that must sign a new record, if a field names it. */
export function senderOf(type: Described, content: unknown): string | undefined {
  const path = pathOf(type.policy?.organisation_in);
  return path && (textIn(content, path) || undefined);
}

/** Such as `1,250.00 EUR`. */
export function mainAmountText(type: Described, content: unknown): string | undefined {
  const field = mainFieldsOf(type).amount;
  return field && amountText({ field, value: valuesAt(content, field.path)[0], within: [content] });
}
