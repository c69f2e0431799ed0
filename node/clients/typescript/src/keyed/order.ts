/** The order in which rows can be committed if they name each other. */

import { type Change, signersOf, waitsFor } from "./sheet.js";

/** A single row, or rows that name each other in a cycle. One that people must sign is first. */
type Group = Change[];

/** Puts each row after those that it names, and rows that need the same signatures together. */
export function batchesOf(changes: readonly Change[]): Group[][] {
  const byName = new Map(changes.map((change) => [change.verdict.name, change]));
  const named = ({ verdict: { awaits = [], follows = [] } }: Change) =>
    [...awaits, ...follows].flatMap((name) => byName.get(name) ?? []);
  const batches: Group[][] = [];
  const [batchOf, latest] = [new Map<Change, number>(), new Map<string, number>()];
  for (const group of groupsOf(changes, named)) {
    const signers = [...new Set(group.map(signersOf))].sort().join();
    const earliest = group.flatMap(named).reduce((most, other) => Math.max(most, batchOf.get(other) ?? 0), 0);
    const last = latest.get(signers) ?? -1;
    const at = last < earliest ? batches.length : last;
    latest.set(signers, at);
    for (const row of group) batchOf.set(row, at);
    (batches[at] ??= []).push(group.sort((one, other) => waitsFor([other]).length - waitsFor([one]).length));
  }
  return batches;
}

/** Yields the strongly connected components, by Gabow's algorithm. */
function* groupsOf(rows: readonly Change[], named: (row: Change) => Change[]): Generator<Group, void> {
  const [path, starts]: [Change[], number[]] = [[], []];
  const places = new Map<Change, number>();
  const work = rows.map((row) => ({ row, isLeaving: false })).reverse();
  for (let next = work.pop(); next; next = work.pop()) {
    const { row, isLeaving } = next;
    const place = places.get(row);
    if (place === undefined) {
      places.set(row, path.length);
      starts.push(path.length);
      path.push(row);
      work.push({ row, isLeaving: true }, ...named(row).map((row) => ({ row, isLeaving: false })));
    } else if (!isLeaving) {
      while ((starts.at(-1) ?? 0) > place) starts.pop();
    } else if (starts.at(-1) === place) {
      starts.pop();
      const group = path.splice(place);
      for (const done of group) places.set(done, Infinity);
      yield group;
    }
  }
}
