/** What the node of this page knows of a transaction. */

import type { Outcome } from "minidlt/browser";

import { NodeProblem, get } from "./requests.js";

/** Returns what became of a transaction, or nothing if the node does not know it. */
export async function outcomeOf(id: string, signal: AbortSignal): Promise<Outcome | undefined> {
  try {
    return await get<Outcome>(`/v1/transactions/${id}`, signal);
  } catch (error) {
    if (error instanceof NodeProblem && error.problem.status === 404) return undefined;
    throw error;
  }
}
