/** What was committed in the last hours, and how fast. */

import type { Block, api } from "minidlt/browser";
import { useEffect, useMemo, useRef } from "preact/hooks";

import { get } from "../../ledger/requests.js";
import { type Resource, useResource } from "../../ui/load.js";

/** What people call now. */
const NOW_MS = 5000;
/** Over less time, one block would look like a storm. */
const LEAST_MS = 2000;

/** Returns the samples. The last ones stay while the node gives no others. */
export function useActivity(): Resource<api.Activity> {
  const [activity, again] = useResource((signal) => get<api.Activity>("/v1/activity", signal), []);
  const kept = useRef<Resource<api.Activity>>(activity);
  if (activity.state === "ready" || kept.current.state !== "ready") kept.current = activity;
  useEffect(() => {
    // A node that has just started has no sample yet.
    const every = activity.state === "ready" && activity.value.samples.length > 0 ? activity.value.every_s : 5;
    const timer = setTimeout(again, every * 1000);
    return () => clearTimeout(timer);
  }, [activity]);
  return kept.current;
}

/** One moment of the charts. */
export interface Point {
  /** In seconds since 1970, by the node's clock. */
  readonly at: number;
  /** Transactions a second. Unknown while the node was off, as the rest. */
  readonly rate: number | null;
  /** In seconds: the median from the proposal of a block to its commit, and what one of a hundred exceeded. */
  readonly median: number | null;
  readonly slow: number | null;
}

export function pointsOf({ every_s, samples }: api.Activity): readonly Point[] {
  return samples.flatMap(({ at, transactions, commit_ms }, index) => {
    const [median, slow] = commit_ms ?? [];
    const before = (samples[index - 1]?.at ?? at) / 1000;
    const point = {
      at: at / 1000,
      rate: transactions / every_s,
      median: median === undefined ? null : median / 1000,
      slow: slow === undefined ? null : slow / 1000,
    };
    const wasOff = point.at - before > 2 * every_s;
    return wasOff ? [{ at: before + every_s, rate: null, median: null, slow: null }, point] : [point];
  });
}

/** Returns the transactions a second of the last few seconds, whenever the component is drawn. */
export function useRate(blocks: readonly Block[]): number {
  const came = useMemo(() => Date.now(), [blocks]);
  return rateOf(blocks, Date.now() - came);
}

/**
 * Counts by the times of the blocks, as the browser's clock may differ.
 *
 * @param blocks the newest first. The last one only begins the time: when the page opens, it may be old
 * @param idleMs how long ago the newest one came
 */
export function rateOf(blocks: readonly Block[], idleMs: number): number {
  const [newest] = blocks;
  const first = blocks.at(-1);
  if (newest === undefined || first === undefined) return 0;
  const now = newest.created.getTime() + idleMs;
  const recent = blocks.slice(0, -1).filter(({ created }) => now - created.getTime() < NOW_MS);
  const count = recent.reduce((sum, { transactions }) => sum + transactions.length, 0);
  const time = Math.min(Math.max(now - first.created.getTime(), LEAST_MS), NOW_MS);
  return (count * 1000) / time;
}
