/** The private records that an answer lacks. */

import type { api } from "minidlt/browser";

/** With these parameters, a node names the private records that it lacks, where it would otherwise refuse to answer. */
export const WITH_GAPS = { complete: "false" } as const;

/** Limit: most that are named. */
const NAMED = 100;

export function isIncomplete(gaps: api.Gaps | undefined): boolean {
  return gaps !== undefined && (gaps.missing > 0 || gaps.hidden);
}

/** All that a page lacks, also what was not delivered to its organisation as a reader. */
export function gapsOf(page: { readonly gaps?: api.Gaps; readonly undelivered?: api.Gaps }): api.Gaps | undefined {
  return mergeGaps(page.gaps, page.undelivered);
}

/** Those of two pages, which may repeat each other. The counts stay lower bounds. */
export function mergeGaps(known: api.Gaps | undefined, page: api.Gaps | undefined): api.Gaps | undefined {
  if (!known || !page) return known ?? page;
  const records = [...new Map([...known.records, ...page.records].map((gap) => [gap.private_id, gap])).values()];
  const missing = records.filter((gap) => !gap.written_off);
  const writtenOff = records.filter((gap) => gap.written_off);
  return {
    missing: Math.max(known.missing, page.missing, missing.length),
    written_off: Math.max(known.written_off, page.written_off, writtenOff.length),
    records: [...missing, ...writtenOff].slice(0, NAMED),
    hidden: known.hidden || page.hidden,
  };
}
