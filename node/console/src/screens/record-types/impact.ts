/** Which open records would no longer fit after a change of their type. The client core examines each page. */

import type { api } from "minidlt/browser";

import { withQuery } from "../../ledger/queries.js";
import { WITH_GAPS } from "../../ledger/gaps.js";
import { getWhenReady } from "../../ledger/requests.js";
import { Reader } from "../submit/reader.js";

export interface Impact {
  readonly read: number;
  readonly open: number;
  readonly unfit: number;
  readonly summary: string;
  readonly examples: readonly { name: string; holders: string[]; reason: string }[];
  /** What the counts leave out. */
  readonly notes: readonly string[];
}

/** Small enough for the page to stay responsive. */
const PAGE = 250;

/** Returns `null` if the change cannot affect existing records. */
export async function impactOf(
  set: api.SetRecordType,
  now: api.RecordType,
  isNewVersion: boolean,
  signal: AbortSignal,
  onProgress?: (read: number) => void,
): Promise<Impact | null> {
  if (!now.keyed) return null;
  const reader = await Reader.load();
  const types = [now, set].map(({ schema, checks, keyed }) => ({ schema, checks, keyed }));
  if (!reader.ask({ begin_impact: { types, is_new_version: isNewVersion, now: Date.now() } })) return null;
  for (let after: string | undefined; ;) {
    const path: string = withQuery(`/v1/records/${set.name}`, { ...WITH_GAPS, private: true, limit: PAGE, after });
    const { records, next, lacking } = await getWhenReady<api.RecordPage>(path, signal);
    const add_page = { records, has_next: next !== null, lacking, now: Date.now() };
    const [hasMore, impact] = reader.ask({ add_page }) as [boolean, Impact];
    if (!hasMore) return impact;
    onProgress?.(impact.read);
    after = next ?? undefined;
  }
}
