/** What filters mean for the node, and for records that it cannot sort out. */

import type { Condition } from "minidlt/browser";

import { meets } from "../../formats/comparison.js";
import { textOf, valuesAt } from "../../formats/json.js";
import type { RecordField } from "../../formats/record-fields.js";
import { LAST } from "../../ledger/queries.js";
import { MOST_CONDITIONS, valueFor, valueOf } from "../ledger/query.js";
import { unknownField } from "./columns.js";
import type { Filter } from "./view.js";

export interface Conditions {
  /** For the node. */
  readonly where: readonly Condition[];
  /** The rest, which the browser checks. */
  readonly keeps: (content: unknown) => boolean;
}

export function conditionsOf(
  filters: readonly Filter[],
  fields: readonly RecordField[],
  most = MOST_CONDITIONS,
): Conditions {
  const fieldOf = (name: string) => fields.find(({ path }) => path === name) ?? unknownField(name);
  const all = filters.flatMap((filter) => meaningOf(filter, fieldOf(filter.field)));
  // Only the node knows which record a reference names.
  all.sort(([, one], [, other]) => Number(other === "eq") - Number(one === "eq"));
  const has = (content: unknown, { field, text }: Filter) =>
    valuesAt(content, field).some((value) => textOf(value).toLowerCase().includes(text.toLowerCase()));
  const [rest, parts] = [all.slice(most), filters.filter(({ test }) => test === "contains")];
  return {
    where: all.slice(0, most),
    keeps: (content) =>
      rest.every((one) => valuesAt(content, one[0]).some((value) => meets(value, one, fieldOf(one[0]).isDecimal))) &&
      parts.every((filter) => has(content, filter)),
  };
}

function meaningOf(
  { field, test, text }: Filter,
  { kind, isDecimal, choices, reference }: RecordField,
): readonly Condition[] {
  if (test === "contains") return [];
  if (test === "begins") {
    return [
      [field, "ge", text],
      [field, "le", text + LAST],
    ];
  }
  const day = kind === "time" && dayOf(text);
  if (day) {
    const [from, before] = [
      [field, "ge", day[0]],
      [field, "lt", day[1]],
    ] as const;
    return { ge: [from], le: [before], eq: [from, before] }[test];
  }
  const isText = isDecimal || kind === "time" || kind === "text" || kind === "date" || choices.includes(text);
  return [[field, test, isText ? text : kind === "number" && !reference ? valueOf(text) : valueFor(test, text)]];
}

/** When a day begins on the reader's clock, on which the table shows times, and when the next one does. */
function dayOf(text: string): readonly [string, string] | undefined {
  const first = new Date(/^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00` : NaN);
  if (Number.isNaN(first.getTime())) return undefined;
  const next = new Date(new Date(first).setHours(24));
  return [first.toISOString(), next.getUTCFullYear() > 9999 ? "9999-12-31T23:59:60Z" : next.toISOString()];
}
