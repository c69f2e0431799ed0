/** The figure that a record is about. */

import { CURRENCIES, isQuantity } from "./amounts.js";
import type { RecordField } from "./record-fields.js";

/** What marks the main amount, the strongest sign first. */
const SIGNS: readonly ((field: RecordField) => boolean)[] = [
  ({ name }) => /^(payable|amount_?due)$/i.test(name),
  ({ role }) => role === "amount",
  ({ unit = "" }) => CURRENCIES.has(unit) || /currency|ccy/i.test(unit),
  ({ isMoved }) => isMoved === true,
  ({ isRequired }) => isRequired,
  ({ name }) => /^(total|amount)$/i.test(name),
];

export function mainAmount(fields: readonly RecordField[]): RecordField | undefined {
  let candidates = fields.filter((field) => isQuantity(field) && !field.isList);
  for (const hasSign of SIGNS) {
    if (candidates.some(hasSign)) candidates = candidates.filter(hasSign);
  }
  // A result follows its parts: net, tax, gross.
  return candidates.at(-1);
}
