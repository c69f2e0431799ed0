/** Reads a record and its revisions, be it public or private. */

import { type KeyedRecord, type KeyedRecords, type Ledger, type api, refusals } from "minidlt/browser";

import { withQuery } from "../../ledger/queries.js";
import { get } from "../../ledger/requests.js";
import type { RecordAddress } from "../../ui/record-link.js";

export function recordsOf(ledger: Ledger, { type, holders }: RecordAddress): KeyedRecords {
  return ledger.records(type, holders ? { privateTo: holders } : {});
}

export async function recordAt(ledger: Ledger, address: RecordAddress): Promise<KeyedRecord> {
  const { type, name, holders, revisedBy } = address;
  if (holders && revisedBy) return revisedRecord(ledger, { type, name, holders }, revisedBy);
  try {
    return await recordsOf(ledger, address).get(name);
  } catch (error) {
    if (!holders || !(error instanceof refusals.NotFound)) throw error;
    // A reference of a private record does not tell whether it names a private one.
    return recordAt(ledger, { type, name }).catch(() => Promise.reject(error));
  }
}

/** Each holder may have a record with this key, and the transaction does not tell whose it revised. */
async function revisedRecord(ledger: Ledger, address: RecordAddress, transaction: string): Promise<KeyedRecord> {
  const [{ revision } = { revision: 1 }] = (await ledger.transaction(transaction)).revisions;
  for (const name of [address.name, ...(address.holders ?? []).map((holder) => `${address.name}@${holder}`)]) {
    try {
      const record = await recordsOf(ledger, address).get(name);
      const [made] = await revisionsOf(record, revision, revision);
      if (made?.transaction === transaction) return record;
    } catch (error) {
      if (!(error instanceof refusals.NotFound || error instanceof refusals.AmbiguousKey)) throw error;
    }
  }
  throw new Error("This node has no record with this key that the transaction revised. It may have been destroyed.");
}

/** Returns the revisions with these numbers, the oldest first. */
export async function revisionsOf(
  { type, name, holders }: RecordAddress,
  first: number,
  last: number,
  signal?: AbortSignal,
): Promise<readonly api.HistoricRecord[]> {
  const path = `/v1/records/${type}/${encodeURIComponent(name)}/history`;
  const revisions: api.HistoricRecord[] = [];
  // Large records end a page early.
  for (let after: number | null = first - 1; after !== null && after < last;) {
    const page: api.RecordHistory = await get(
      withQuery(path, { holders: holders?.join(), after, limit: last - after }),
      signal,
    );
    revisions.push(...page.revisions);
    after = page.next;
  }
  return revisions;
}
