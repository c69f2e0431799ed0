/** What filters mean for the node, and for records that it cannot sort out. */

import type { Condition } from "minidlt/browser";

import { textOf, valuesAt } from "../../formats/json.js";
import type { RecordField } from "../../formats/record-fields.js";
import { LAST } from "../../ledger/queries.js";
import { meets } from "../ledger/new-matches.js";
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
  const all = filters.flatMap((filter) =>
    meaningOf(filter, fields.find(({ path }) => path === filter.field) ?? unknownField(filter.field)),
  );
  // Only the node knows which record a reference names.
  all.sort(([, one], [, other]) => Number(other === "eq") - Number(one === "eq"));
  const has = (content: unknown, { field, text }: Filter) =>
    valuesAt(content, field).some((value) => textOf(value).toLowerCase().includes(text.toLowerCase()));
  const [rest, parts] = [all.slice(most), filters.filter(({ test }) => test === "contains")];
  return {
    where: all.slice(0, most),
    keeps: (content) =>
      rest.every((one) => valuesAt(content, one[0]).some((value) => meets(value, one))) &&
      parts.every((filter) => has(content, filter)),
  };
}

function meaningOf({ field, test, text }: Filter, { kind, choices, reference }: RecordField): readonly Condition[] {
  if (test === "contains") return [];
  if (test === "begins") {
    return [
      [field, "ge", text],
      [field, "le", text + LAST],
    ];
  }
  if (kind === "time") return [[field, test, test === "le" ? text + LAST : text]];
  const isText = kind === "text" || kind === "date" || choices.includes(text);
  return [[field, test, isText ? text : kind === "number" && !reference ? valueOf(text) : valueFor(test, text)]];
}
