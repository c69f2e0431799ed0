/** Amounts with their decimals and units. No digit is ever hidden or rounded. */

import type { api } from "minidlt/browser";

import { type Decimal, amountOf, isNumber, writeDecimal } from "./decimal.js";
import { clipped, isObject } from "./json.js";
import { stepsOf } from "./pointer.js";
import type { FieldContent, RecordField } from "./record-fields.js";

/** Limit: a number with more decimals does not lengthen the others of its column. */
const MOST_PLACES = 6;
const LONGEST_UNIT = 64;

/** Only for the scales of charts. */
export const ROUNDED = new Intl.NumberFormat(undefined, { notation: "compact", maximumSignificantDigits: 3 });

export const CURRENCIES: ReadonlySet<unknown> = new Set(Intl.supportedValuesOf("currency"));
const currencyPlaces = new Map<string, number | undefined>();

/** Whether it holds numbers that measure something, and so are aligned and have thousands separators. */
export function isQuantity(field: RecordField | undefined): boolean {
  return field?.role === "amount" || field?.role === "rate";
}

/** Whether the schema says how to write the quantity. A bare number may be a year or a code. */
export function isAmount(field: RecordField | undefined): boolean {
  return isQuantity(field) && (field?.isDecimal === true || (field?.unit ?? field?.places) !== undefined);
}

export function alignmentOf(field: RecordField | undefined): string | undefined {
  return isQuantity(field) && !field?.isList ? "amount" : undefined;
}

export function quantityOf(field: RecordField | undefined, value: unknown): Decimal | undefined {
  return isQuantity(field) && (isNumber(value) || field?.isDecimal) ? amountOf(value) : undefined;
}

/** Empty if there is none. */
export function unitOf(field: RecordField | undefined, within: readonly unknown[] = []): string {
  const { unit = "" } = field ?? {};
  if (!unit.startsWith("/")) return unit;
  const member = (value: unknown, name: string) => (isObject(value) && Object.hasOwn(value, name) ? value[name] : null);
  const found = within.map((object) => stepsOf(unit).reduce(member, object)).find((value) => value !== null);
  return clipped(found, LONGEST_UNIT);
}

/** `places` applies where neither the field nor its currency gives the decimals. */
export function writeAmount(field: RecordField | undefined, amount: Decimal, unit: string, places = 0): string {
  if (CURRENCIES.has(unit) && !currencyPlaces.has(unit)) {
    const format = new Intl.NumberFormat("en", { style: "currency", currency: unit });
    currencyPlaces.set(unit, format.resolvedOptions().minimumFractionDigits);
  }
  return withUnit(writeDecimal(amount, field?.places ?? currencyPlaces.get(unit) ?? places), unit);
}

function withUnit(digits: string, unit: string): string {
  // A unit such as "000 EUR" must not read as more digits.
  return unit === "" ? digits : `${digits} ${/^[\p{L}\p{S}%]/u.test(unit) ? unit : `(${unit})`}`;
}

export function bookAmount(text: string, decimals: number): string {
  return writeDecimal(amountOf(text)!, decimals);
}

/** With the book's unit, or the asset if that is a currency. */
export function amountInBook(text: string, { decimals, unit }: api.Book, asset: string): string {
  const digits = bookAmount(text, decimals);
  return withUnit(digits, unit ?? (CURRENCIES.has(asset) ? asset : ""));
}

/** Such as `1,250.00 EUR`, if the field is an amount and holds one. */
export function amountText({ field, value, within, places }: FieldContent): string | undefined {
  const amount = isAmount(field) ? quantityOf(field, value) : undefined;
  return amount && writeAmount(field, amount, unitOf(field, within), places);
}

/** The decimals that align a column of these values. */
export function placesOf(field: RecordField | undefined, values: readonly unknown[]): number {
  const all = values.map((value) => quantityOf(field, value)?.places ?? 0);
  return Math.max(0, ...all.filter((places) => places <= MOST_PLACES));
}
