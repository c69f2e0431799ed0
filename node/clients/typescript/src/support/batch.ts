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

/** One failure stops no other work, unless the nodes have timed out: each of the rest would wait as long. */
export function circuitBreaker(signal: AbortSignal | undefined) {
  let obstacle: Error | undefined;
  return async <Result>(work: () => Promise<Result>): Promise<Result> => {
    signal?.throwIfAborted();
    if (obstacle) throw new LedgerError(`it was not tried because of an earlier error: ${obstacle.message}`);
    return work().catch((error: unknown) => {
      if (error instanceof Unreachable || error instanceof TooManyRequests) obstacle = error;
      throw error;
    });
  };
}

/** Works on each item, and gives it the `error` that this throws. */
export async function eachOf<Item extends { error?: Error }>(
  items: readonly Item[],
  work: (item: Item) => Promise<unknown>,
  { onProgress, signal }: BatchOptions,
): Promise<void> {
  const [left, attempt] = [items.values(), circuitBreaker(signal)];
  let done = 0;
  const worker = async () => {
    for (const item of left) {
      await attempt(() => work(item)).catch((error: unknown) => (item.error = error as Error));
      onProgress?.(++done, items.length);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}
