/** All columns that a table can have, and those that it has until a person chooses others. */

import { listsOf } from "../../formats/lists.js";
import type { RecordField } from "../../formats/record-fields.js";
import { type Described, mainFieldsOf, numberOf } from "../../registry/main-fields.js";
import { valueAt } from "../ledger/rows.js";
import type { RecordRow } from "./source.js";

/** Limit: more do not fit a laptop's screen, and nobody reads them. */
const USUAL_COLUMNS = 7;
/** Limit: a column counts as empty if it is so in this many of the first rows. */
const SAMPLE = 200;

/** The column with the link to the record. Every table begins with it. */
const KEY = "_key";
const OWNER = "_owner";
const AUDIENCE = "_audience";

export interface Column {
  readonly id: string;
  readonly title: string;
  readonly field?: RecordField;
  readonly value: (row: RecordRow) => unknown;
}

/** `type` has the fields as a table does, with each member of a group by itself. */
export function tableColumns(type: Described, rows: readonly RecordRow[]): readonly Column[] {
  const { number } = mainFieldsOf(type);
  const sole = number.length === 1 ? number[0] : undefined;
  const link: Column = {
    id: KEY,
    title: type.keyed ? (sole?.title ?? "Key") : "Committed",
    value: ({ keyed, content, created }) => (keyed ? numberOf(type, keyed.key, content) : created),
  };

  const ofField = (field: RecordField): Column => ({
    id: field.path,
    title: field.title,
    field,
    value: ({ content }) => valueAt(content, field.path),
  });
  const owner: Column = {
    id: OWNER,
    title: type.keyed ? "Owner" : "Submitted by",
    value: ({ keyed, author }) => keyed?.owner ?? author.organisation,
  };
  const audience: Column = {
    id: AUDIENCE,
    title: "Visible to",
    value: ({ keyed }) => keyed?.holders?.concat(keyed.readers ?? []).join(", ") ?? "all members",
  };

  const hasPrivate = rows.some(({ keyed }) => keyed?.holders);
  return [
    link,
    ...type.fields.filter((field) => field !== sole).map(ofField),
    owner,
    ...(hasPrivate ? [audience] : []),
  ];
}

/** The ids of the columns without which two rows could look alike. Nobody can hide them. */
export function requiredColumns(
  type: Described,
  all: readonly Column[],
  rows: readonly RecordRow[],
): readonly string[] {
  const { kinds, parties } = mainFieldsOf(type);
  const restOfKey = [...parties.filter(({ isKey }) => isKey), ...kinds].map(({ path }) => path);

  // Records with one key differ in their owners or their holders.
  const namesakes = [...listsOf(rows.flatMap((row) => (row.keyed ? [[row.keyed.key, row] as const] : []))).values()];
  const tellsApart = ({ value }: Column) =>
    namesakes.some((same) => same.some((row) => value(row) !== value(same[0]!)));
  const origin = all.filter((column) => [OWNER, AUDIENCE].includes(column.id) && tellsApart(column));
  return [KEY, ...restOfKey, ...origin.map(({ id }) => id)];
}

/** The ids of the key, the parties, the amount, the dates and the state. Other fields fill the room that is left. */
export function usualColumns(type: Described, all: readonly Column[], rows: readonly RecordRow[]): readonly string[] {
  const { parties, amount, dates, state } = mainFieldsOf(type);
  const main = [amount, state, dates[0], ...parties, dates[1]].flatMap((field) => field?.path ?? []);

  const sample = rows.slice(0, SAMPLE);
  const hasOwners = new Set(sample.map(({ keyed }) => keyed?.owner)).size > 1;
  // Where no field says so, these tell whose record it is, and who sees it.
  const origin = [...(hasOwners && parties.length === 0 ? [OWNER] : []), ...(type.keyed?.private ? [] : [AUDIENCE])];
  const others = type.fields
    .filter(({ isKey }) => !isKey)
    .toSorted((one, other) => Number(one.isList) - Number(other.isList));
  const ranking = [
    ...requiredColumns(type, all, rows),
    ...main,
    ...origin,
    ...others.map(({ path }) => path),
    OWNER,
    AUDIENCE,
  ];

  const filled = all.filter(({ value }) => sample.some((row) => !isEmpty(value(row)))).map(({ id }) => id);
  return [...new Set(ranking)].filter((id) => filled.includes(id)).slice(0, USUAL_COLUMNS);
}

function isEmpty(value: unknown): boolean {
  return value === undefined || value === null || value === "" || (Array.isArray(value) && value.length === 0);
}
