/** What differs between two revisions of a record, prepared for display. */

import { type api, writeJson } from "minidlt/browser";

import { isObject, ordered } from "./json.js";
import { type RecordField, membersIn } from "./record-fields.js";

export type FieldDifference = ReturnType<typeof differencesOf>[number];

/** `content` is the later revision. Each side keeps its own record, because the currency may change, too. */
export function differencesOf(
  changes: readonly api.FieldChange[],
  fields: readonly RecordField[] = [],
  content?: unknown,
) {
  const undone = Object.fromEntries(changes.map(({ field, from }) => [field, from ?? null]));
  const earlier = { ...(isObject(content) && content), ...undone };
  const members = new Map(membersIn(earlier, fields).map((member) => [member.name, member]));
  return changes.map(({ field: name, from, to }) => {
    const { field, title } = members.get(name)!;
    return { title, before: { field, value: from, within: [earlier] }, after: { field, value: to, within: [content] } };
  });
}

export interface LinePair {
  readonly status: "same" | "changed" | "added" | "removed";
  /** Positions in the earlier and the later list, from 0. */
  readonly from: number;
  readonly to: number;
}

/** Aligns two lists in linear time. An insertion does not change the lines below it; a moved line is removed and added. */
export function pairLines(before: readonly unknown[], after: readonly unknown[]): readonly LinePair[] {
  const textsOf = (lines: readonly unknown[]) => lines.map((line) => writeJson(ordered(line)));
  const [old, next] = [textsOf(before), textsOf(after)];
  const positionsOf = (texts: readonly string[]) => new Map<unknown, number>(texts.map((text, at) => [text, at]));
  const [inOld, inNext] = [positionsOf(old), positionsOf(next)];
  const distance = (start: number, at = -1) => (at < start ? Infinity : at - start);
  const statusAt = (from: number, to: number): LinePair["status"] => {
    if (old[from] === next[to]) return "same";
    if (from === old.length || to === next.length) return from === old.length ? "added" : "removed";
    const [added, removed] = [distance(to, inNext.get(old[from])), distance(from, inOld.get(next[to]))];
    return added < removed ? "added" : removed < Infinity ? "removed" : "changed";
  };
  const pairs: LinePair[] = [];
  for (let from = 0, to = 0; from < old.length || to < next.length;) {
    const status = statusAt(from, to);
    pairs.push({ status, from, to });
    if (status !== "added") from++;
    if (status !== "removed") to++;
  }
  return pairs;
}
