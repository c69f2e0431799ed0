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

/** Some of many proposals or records have failed. The others stand: each of the `results` has its own `error`. */
export class IncompleteBatch<Result extends { readonly error?: Error }> extends LedgerError {
  declare readonly results: Result[];

  /** @internal */
  constructor(results: Result[]) {
    // Messages end up in logs, and an error may quote a private record.
    const errors = results.flatMap(({ error }) => error ?? []);
    const names = [...new Set(errors.map(({ name }) => name))].join(", ");
    super(`${errors.length} of ${results.length} failed (${names}): see the results`);

    Object.defineProperty(this, "results", { value: results });
    this.submissions = errors.flatMap((error) => (error instanceof LedgerError ? error.submissions : []));
  }
}

/** Returns the results of many proposals or records, unless one has failed. */
export function finishBatch<Result extends { readonly error?: Error }>(results: Result[]): Result[] {
  if (results.some(({ error }) => error !== undefined)) throw new IncompleteBatch(results);
  return results;
}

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
