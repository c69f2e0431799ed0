/**
 * What the numbers of a record mean. What the type declares comes first, and names are only a guess.
 *
 * | role         | example               | thousands separators | total      |
 * |--------------|-----------------------|----------------------|------------|
 * | `amount`     | a weight, a payment   | yes                  | yes        |
 * | `rate`       | a unit price, a ratio | yes                  | on request |
 * | `identifier` | a year, a postcode    | no                   | on request |
 */

import type { api } from "minidlt/browser";

import { type NumberRole, ROLES, type RecordField } from "./field-description.js";
import { stepsOf } from "./pointer.js";

const PER_UNIT = /%|\b(per|each|unit|of one|percent|percentage|pct|average|avg)\b/;
const AMOUNT = /\b(total|amount|sum|count|(number|no) of)\b/;
const RATE = /\b(rate|ratio|factor|temperature|latitude|longitude|age|score)\b/;
const PRICE = /\bprice\b/;
const PERIOD = /^(year|month) |(?<!(this|last|next) )\b(year|quarter|month|week|vintage)$/;
const CODE = /\b(id|no|nr|number|code|ref|reference|version|zip|postcode|phone|ean|gtin|sku)$|^account$/;

/** Whether it holds numbers that neither are a key nor name another record. */
export function isNumeric({ kind, isDecimal, isKey, reference }: RecordField): boolean {
  return (kind === "number" || isDecimal) && !isKey && reference === undefined;
}

/** The role that a value of `x-number` names, if any. */
export function declaredRole(annotation: unknown): NumberRole | undefined {
  return ROLES.find((role) => role === annotation);
}

/** Gives a role to each number of one object. A declared role stays. */
export function withRoles(fields: readonly RecordField[], moves: readonly api.Move[]): readonly RecordField[] {
  const described = fields.map((field) => withRole(field, moves));
  // Beside a quantity or a total, a price is that of one unit. Alone, it is what was paid.
  const priceRole = described.some(({ role }) => role === "amount") ? "rate" : "amount";
  return described.map((field) => (isNumeric(field) && !field.role ? { ...field, role: priceRole } : field));
}

function withRole(field: RecordField, moves: readonly api.Move[]): RecordField {
  if (!isNumeric(field)) return { ...field, role: undefined };
  const move = moves.find((move) => pathIn(move, move.amount) === field.path);
  if (field.role) return { ...field, isMoved: move !== undefined };
  if (!move) return { ...field, role: guessedRole(field) };
  return { ...field, role: "amount", isMoved: true, asset: field.unit ? undefined : pathIn(move, move.asset) };
}

/** The path of the field that a move points to. A constant has none. */
function pathIn({ each = "" }: api.Move, pointer: string | undefined): string | undefined {
  return pointer?.startsWith("/") ? stepsOf(each + pointer).join(".") : undefined;
}

/** Returns `undefined` for a price, whose role depends on the fields beside it. */
function guessedRole(field: RecordField): NumberRole | undefined {
  const names = [field.name, field.title].map(spaced);
  const isNamed = (pattern: RegExp): boolean => names.some((name) => pattern.test(name));
  // A leading slash begins a pointer, unlike that of EUR/kg.
  if (/[%°]|^[^/]+\//.test(field.unit ?? "")) return "rate";
  const isMeasured = field.unit !== undefined || field.isDecimal || Boolean(field.places);
  if (!isMeasured && hasYearBounds(field)) return "identifier";
  if (!isMeasured && isNamed(CODE) && !isNamed(AMOUNT)) return "identifier";
  if (isNamed(PER_UNIT)) return "rate";
  if (isNamed(AMOUNT)) return "amount";
  if (!isMeasured && isNamed(PERIOD)) return "identifier";
  if (isNamed(RATE)) return "rate";
  return isNamed(PRICE) ? undefined : "amount";
}

function hasYearBounds({ keywords: { minimum, maximum } }: RecordField): boolean {
  return Number(minimum) >= 1800 && Number(maximum) <= 2200;
}

/** Makes `unit price` of `unitPrice`, `unit_price` and `Unit price`. */
function spaced(name: string): string {
  const separated = name.replace(/(\p{Ll})(\p{Lu})/gu, "$1 $2");
  const words = separated.toLowerCase().match(/[\p{L}%]+/gu) ?? [];
  return words.join(" ");
}
