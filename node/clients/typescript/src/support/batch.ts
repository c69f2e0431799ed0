/** Does the same for many things, a few at a time. */

import { LedgerError, Unreachable } from "../errors.js";
import { TooManyRequests } from "../refusals.js";
import type { Names } from "./option-names.js";

/** Limit: so many are worked on at once. Browsers open six connections with a node. */
const AT_ONCE = 4;

export interface BatchOptions {
  /** Is called after each one, also if it has failed. */
  readonly onProgress?: ((done: number, total: number) => void) | undefined;
  /** No more are begun then. Each of the rest gets the signal's reason as its `error`. */
  readonly signal?: AbortSignal | undefined;
}

export const BATCH_OPTIONS: Names<BatchOptions> = { onProgress: true, signal: true };

/**
 * Works on each item, and gives it the `error` that this throws. The work may add items.
 *
 * One failure stops no other, unless the nodes have run out the user's patience: each of the rest would wait as long.
 */
export async function eachOf<Item extends { error?: Error }>(
  items: readonly Item[],
  work: (item: Item) => Promise<unknown>,
  { onProgress, signal }: BatchOptions,
): Promise<void> {
  let [next, done] = [0, 0];
  let obstacle: Error | undefined;
  const worker = async () => {
    while (next < items.length) {
      const item = items[next++] as Item;
      try {
        signal?.throwIfAborted();
        if (obstacle) throw new LedgerError(`it was not tried because of an earlier error: ${obstacle.message}`);
        await work(item);
      } catch (error) {
        item.error = error as Error;
        if (error instanceof Unreachable || error instanceof TooManyRequests) obstacle = error;
      }
      done++;
      onProgress?.(done, items.length);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}
