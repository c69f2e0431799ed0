/** The fields of a type as a table has them. */

import { isNumber } from "../../formats/decimal.js";
import { isObject } from "../../formats/json.js";
import { type RecordField, recordFields } from "../../formats/record-fields.js";

/** Limit: further fields are on the record's page, and in exports. */
const MAX_COLUMNS = 40;

/** Each member of a group has its own column. Lists stay whole, unless `opensLists`. */
export function columnsOf(fields: readonly RecordField[], opensLists = false): readonly RecordField[] {
  const open = (field: RecordField): readonly RecordField[] => {
    if (field.kind !== "group" || (field.isList && !opensLists)) return [field];
    return field.fields.flatMap((one) =>
      open({ ...one, title: `${field.title}: ${one.title}`, isList: field.isList || one.isList }),
    );
  };
  return fields.flatMap(open).slice(0, MAX_COLUMNS);
}

/** The fields that these contents have besides those of the schema. */
export function otherFields(known: readonly RecordField[], contents: readonly unknown[]): readonly RecordField[] {
  const types = new Map<string, Set<string>>();
  for (const [name, value] of contents.filter(isObject).flatMap((content) => Object.entries(content))) {
    const type = isNumber(value) ? "number" : value === null ? "null" : typeof value;
    types.set(name, (types.get(name) ?? new Set<string>()).add(type));
  }
  for (const { name } of known) types.delete(name);
  const properties = Object.fromEntries([...types].map(([name, all]) => [name, { type: [...all] }]));
  return recordFields({ schema: { properties } });
}

/** A field of which nothing is known but its name. */
export function unknownField(path: string): RecordField {
  return {
    name: path,
    path,
    title: path,
    kind: "any",
    isDecimal: false,
    isList: false,
    isKey: false,
    choices: [],
    fields: [],
    isRequired: false,
    keywords: {},
  };
}

export function isDated({ kind }: RecordField): boolean {
  return kind === "date" || kind === "time";
}
