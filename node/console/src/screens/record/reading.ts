/** Reads a record and its revisions, be it public or private. */

import { type KeyedRecord, type KeyedRecords, type Ledger, type api, refusals } from "minidlt/browser";

import { type Parameters, withQuery } from "../../ledger/queries.js";
import { getWhenReady } from "../../ledger/requests.js";
import type { RecordAddress } from "../../ui/record-link.js";

export function recordsOf(ledger: Ledger, { type, holders }: RecordAddress): KeyedRecords {
  return ledger.records(type, holders ? { privateTo: holders } : {});
}

/** With the address that found it. A former holder does not know the current holders, which would also find it. */
export type AddressedRecord = KeyedRecord & { readonly address: RecordAddress };

export async function recordAt(ledger: Ledger, address: RecordAddress): Promise<AddressedRecord> {
  const { type, name, holders } = address;
  try {
    const record = await recordsOf(ledger, address).get(name);
    // No copy: the client remembers the exact content by the object.
    return Object.assign(record, { address: { type, name: record.name, holders } });
  } catch (error) {
    if (!holders || !(error instanceof refusals.NotFound)) throw error;
    // The holders may have changed, or be those of a record that refers to this one.
    return recordAt(ledger, { type, name }).catch(() => Promise.reject(error));
  }
}

export function routeOf(
  { type, name, holders }: RecordAddress,
  part: "history" | "links",
  parameters: Parameters,
): string {
  const path = `/v1/records/${type}/${encodeURIComponent(name)}/${part}`;
  return withQuery(path, { ...parameters, private: true, holders: holders?.join() });
}

/** Returns the revisions with these numbers that the organisation has, the oldest first. */
export async function revisionsOf(
  address: RecordAddress,
  first: number,
  last: number,
  signal: AbortSignal,
): Promise<readonly api.HistoricRecord[]> {
  const revisions: api.HistoricRecord[] = [];
  // Large records end a page early.
  for (let after: number | null = first - 1; after !== null && after < last;) {
    const page: api.RecordHistory = await getWhenReady(
      routeOf(address, "history", { after, limit: last - after }),
      signal,
    );
    revisions.push(...page.revisions.filter(({ revision }) => revision <= last));
    after = page.next;
  }
  return revisions;
}
