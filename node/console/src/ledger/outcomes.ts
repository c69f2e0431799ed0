/** What the node of this page knows of a transaction. */

import type { Outcome } from "minidlt/browser";

import { getIfThere } from "./requests.js";

/** Returns what became of a transaction, or nothing if the node does not know it. */
export function outcomeOf(id: string, signal: AbortSignal): Promise<Outcome | undefined> {
  return getIfThere<Outcome>(`/v1/transactions/${id}`, signal);
}
