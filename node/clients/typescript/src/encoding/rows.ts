/** The rows of the operations `revise`, `private` and `batch`: edits first, then private records. */

import type * as api from "../api.js";

type Parts = Pick<api.SignedOperation, "revise" | "private" | "batch">;

/** Returns the public edits of an operation. */
export function editsIn({ revise, batch }: Parts): readonly api.Edit[] {
  return revise ?? batch?.edits ?? [];
}

/** Returns the private records of an operation. All have the same `holders`. */
export function privateRecordsIn(operation: Parts): readonly api.PrivateRecord[] {
  return operation.private ? [operation.private] : (operation.batch?.private ?? []);
}

/** Returns the ids by which a transaction's private records are read, shared, disclosed and purged. */
export function privateIdsOf({ id, operation }: { readonly id: string; readonly operation: Parts }): string[] {
  const suffix = (at: number) => (parseInt(id.slice(-4), 16) ^ (at + 1)).toString(16).padStart(4, "0");
  return privateRecordsIn(operation).map((_, at) => (operation.batch ? id.slice(0, -4) + suffix(at) : id));
}

/** Returns what a node shows of each private record of a transaction. */
export function privateViewsOf(transaction: api.Transaction): readonly api.BatchRecord[] {
  if (transaction.operation.private) return [{ ...transaction, private_id: transaction.id }];
  return privateIdsOf(transaction).map((private_id, at) => ({ ...transaction.private?.[at], private_id }));
}

/** Who gets some private rows. */
export interface Audience {
  /** Their positions, from 0. */
  readonly rows: readonly number[];
  /** Includes those who join or leave with this revision. */
  readonly holders: readonly string[];
  readonly readers: readonly string[];
  readonly joining: readonly string[];
  /** They still see this revision, but no later one. */
  readonly leaving: readonly string[];
}
