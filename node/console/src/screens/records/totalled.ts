/** Which columns have a total. */

import { isNumeric } from "../../formats/number-roles.js";
import type { RecordField } from "../../formats/record-fields.js";

/** The numbers that have a total only on request. */
export function optionalTotals(columns: readonly RecordField[], currencies: readonly RecordField[]): RecordField[] {
  return columns.filter((field) => isNumeric(field) && !isAlwaysTotalled(field, currencies));
}

/** `requested` has the paths that the user chose. */
export function totalledFields(
  columns: readonly RecordField[],
  currencies: readonly RecordField[],
  requested: readonly string[] = [],
): RecordField[] {
  return columns
    .filter(isNumeric)
    .filter((field) => isAlwaysTotalled(field, currencies) || requested.includes(field.path))
    .map((field) => ({ ...field, role: "amount" }));
}

/** Each asset has its own total. Currencies are few, but every record may name another order or security. */
function isAlwaysTotalled({ role, asset }: RecordField, currencies: readonly RecordField[]): boolean {
  return role === "amount" && (asset === undefined || currencies.some(({ path }) => path === asset));
}
