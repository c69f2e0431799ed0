/** What is new in a schema, field by field. */

import { writeJson } from "minidlt/browser";

import { ordered } from "./json.js";
import { type FieldRow, type Schema, rowsOf } from "./schema.js";
import { inlined } from "./schema-references.js";

/** What is asked of a field before and after a change. One of them is missing where there is no such field. */
export interface FieldChange {
  readonly now?: FieldRow;
  readonly then?: FieldRow;
}

/** Compares all fields of two schemas. The whole record comes first, as a field without a path. */
export function compareFields(
  now: Schema,
  then: Schema,
): { same: readonly FieldRow[]; changed: readonly FieldChange[] } {
  const [before, after] = [now, then].map((schema) => {
    return new Map(rowsOf([], inlined(schema), true).map((row) => [row.place, row]));
  }) as [Map<string, FieldRow>, Map<string, FieldRow>];
  const same: FieldRow[] = [];
  const changed: FieldChange[] = [];
  for (const key of new Set([...after.keys(), ...before.keys()])) {
    const [now, then] = [before.get(key), after.get(key)];
    if (now && then && textOf(now) === textOf(then)) same.push(then);
    else changed.push({ ...(now && { now }), ...(then && { then }) });
  }
  return { same, changed };
}

/** Whether two schemas ask for the same. The order of their keywords and of required fields says nothing. */
export function isSameSchema(one: Schema, other: Schema): boolean {
  return compareFields(one, other).changed.length === 0;
}

/** These are told by the rows of the fields in it. */
const NESTED = ["properties", "items", "required"];

/** All that is asked of a field itself, as a text. */
function textOf({ schema, isRequired, isDescribed }: FieldRow): string {
  if (typeof schema === "boolean") return writeJson([isRequired, isDescribed, schema && {}]);
  const own = Object.entries(schema).filter(([keyword]) => !NESTED.includes(keyword));
  return writeJson([isRequired, isDescribed, ordered(Object.fromEntries(own))]);
}
