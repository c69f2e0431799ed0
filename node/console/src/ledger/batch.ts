/** Reads the results of work on many proposals or records. */

import { IncompleteBatch } from "minidlt/browser";

/** Returns all results, also if some have failed. A screen shows the `error` of each. */
export async function resultsOf<Result extends { readonly error?: Error }>(work: Promise<Result[]>): Promise<Result[]> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof IncompleteBatch) return error.results as Result[];
    throw error;
  }
}
