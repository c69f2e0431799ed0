/** The columns that stay beside the key when a table is narrow. */

import { CURRENCIES, isQuantity } from "../../formats/amounts.js";
import type { RecordField } from "../../formats/record-fields.js";

/** What marks the main amount, the strongest sign first. */
const SIGNS: readonly ((field: RecordField) => boolean)[] = [
  ({ role }) => role === "amount",
  ({ unit = "" }) => CURRENCIES.has(unit) || /currency|ccy/i.test(unit),
  ({ isMoved }) => isMoved === true,
  ({ isRequired }) => isRequired,
  ({ name }) => /^(total|amount)$/i.test(name),
];

/** The paths of the main amount and of the status, where there are such. `stateField` is that of the type's states. */
export function mainColumns(fields: readonly RecordField[], stateField: string | undefined): readonly string[] {
  const status = stateField ?? fields.find(({ name }) => name.toLowerCase() === "status")?.path;
  return [mainAmount(fields)?.path, status].filter((path) => path !== undefined);
}

function mainAmount(fields: readonly RecordField[]): RecordField | undefined {
  let candidates = fields.filter((field) => isQuantity(field) && !field.isList);
  for (const hasSign of SIGNS) {
    if (candidates.some(hasSign)) candidates = candidates.filter(hasSign);
  }
  // A result follows its parts: net, tax, gross.
  return candidates.at(-1);
}
