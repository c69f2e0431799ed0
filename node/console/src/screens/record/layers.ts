/** Where linked records stand in their picture: in rows from origin to destination, grouped where a row is full. */

import type { api } from "minidlt/browser";

import { listsOf } from "../../formats/lists.js";

/** Limit: most rows on each side of the record. What is further away stands in the outermost. */
export const ROWS = 8;

type Linked = Pick<api.KeyedRecord, "type" | "name" | "links">;

/** One record, or several that stand together. */
export interface Box<One> {
  readonly id: string;
  readonly records: readonly One[];
  readonly row: number;
  /** From the middle of its row, in boxes. */
  readonly offset: number;
}

export interface Layout<One> {
  readonly boxes: readonly Box<One>[];
  /** From what is named to what names it. */
  readonly arrows: readonly (readonly [from: Box<One>, to: Box<One>])[];
  readonly rows: number;
  /** Whether some are further away than their row says. */
  readonly isFolded: boolean;
}

export interface Neighbours<One> {
  readonly record: One;
  /** What it names, at any depth. */
  readonly origins: readonly One[];
  /** What names it. */
  readonly destinations: readonly One[];
}

export function idOf({ type, name }: Pick<Linked, "type" | "name">): string {
  return `${type}/${name}`;
}

/**
 * @param width most boxes of a row
 * @param partyOf tells records of one type apart that should not share a box if there is room
 */
export function layOut<One extends Linked>(
  { record, origins, destinations }: Neighbours<One>,
  width: number,
  partyOf: (record: One) => string,
): Layout<One> {
  const all = new Map([...origins, ...destinations, record].map((one) => [idOf(one), one]));
  const pairs = [...all.values()].flatMap((one) =>
    one.links.flatMap(({ type, key, owner }) => {
      const named = all.get(idOf({ type, name: owner ? `${key}@${owner}` : key }));
      return named ? [[named, one] as const] : [];
    }),
  );
  // In a circle of references, a record is on both sides.
  const below = new Set(destinations.map((one) => all.get(idOf(one))!).filter((one) => one !== record));
  const above = new Set(origins.map((one) => all.get(idOf(one))!).filter((one) => one !== record && !below.has(one)));
  const [upward, downward] = [listsOf(pairs), listsOf(pairs.map(([named, one]) => [one, named] as const))];
  const [up, down] = [layersOf(above, upward), layersOf(below, downward)];
  const middle = Math.min(up.length, ROWS);
  const boxOf = new Map<One, Box<One>>([[record, { id: idOf(record), records: [record], row: middle, offset: 0 }]]);
  for (const [layers, nearer, sign] of [[up, upward, -1] as const, [down, downward, 1] as const]) {
    const folded = layers.length > ROWS ? [...layers.slice(0, ROWS - 1), layers.slice(ROWS - 1).flat()] : layers;
    for (const [at, layer] of folded.entries()) {
      // Each stands near those that it is linked with, so that few arrows cross.
      const pull = (records: readonly One[]) =>
        mean(records.flatMap((one) => nearer.get(one) ?? []).flatMap((other) => boxOf.get(other)?.offset ?? []));
      const groups = groupsOf(layer, width, partyOf).map((records) => ({ records, pull: pull(records) }));
      for (const [place, { records }] of groups.sort((one, other) => one.pull - other.pull).entries()) {
        const [row, offset] = [middle + sign * (at + 1), place - (groups.length - 1) / 2];
        const box = { id: idOf(records[0]!), records, row, offset };
        for (const one of records) boxOf.set(one, box);
      }
    }
  }
  const arrows = pairs.map(([named, one]) => [boxOf.get(named)!, boxOf.get(one)!] as const);
  const distinct = new Map(arrows.map((arrow) => [`${arrow[0].id}\0${arrow[1].id}`, arrow]));
  return {
    boxes: [...new Set(boxOf.values())].sort((one, other) => one.row - other.row || one.offset - other.offset),
    arrows: [...distinct.values()].filter(([from, to]) => from.row !== to.row),
    rows: middle + 1 + Math.min(down.length, ROWS),
    isFolded: Math.max(up.length, down.length) > ROWS,
  };
}

/** Puts each record one layer behind the furthest of those that are one step nearer, so that arrows keep their direction. */
function layersOf<One>(side: ReadonlySet<One>, nearer: ReadonlyMap<One, readonly One[]>): readonly (readonly One[])[] {
  const depths = new Map<One, number>();
  const depthOf = (one: One): number => {
    if (!side.has(one)) return 0;
    if (!depths.has(one)) {
      // A circle that comes back here ends.
      depths.set(one, 0);
      depths.set(one, 1 + Math.max(0, ...(nearer.get(one) ?? []).map(depthOf)));
    }
    return depths.get(one)!;
  };
  const layers = listsOf([...side].map((one) => [depthOf(one), one] as const));
  return [...layers].sort(([one], [other]) => one - other).map(([, layer]) => layer);
}

/** Takes the finest groups that fit, and then opens the smallest while there is room. */
function groupsOf<One extends Linked>(layer: readonly One[], width: number, partyOf: (record: One) => string) {
  const by = (nameOf: (one: One) => string) => [...listsOf(layer.map((one) => [nameOf(one), one] as const)).values()];
  const ways = [by((one) => `${one.type}/${partyOf(one)}`), by(({ type }) => type)];
  const groups = ways.find(({ length }) => length <= width) ?? [layer];
  let room = width - groups.length;
  return groups
    .toSorted((one, other) => one.length - other.length)
    .flatMap((group) => {
      if (group.length - 1 > room) return [group];
      room -= group.length - 1;
      return group.map((one) => [one]);
    });
}

function mean(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0) / (numbers.length || 1);
}
