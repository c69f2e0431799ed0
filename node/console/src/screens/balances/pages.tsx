/** Reads the balances or movements of a book, and keeps them current. */

import type { api } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { type Parameters, withQuery } from "../../ledger/queries.js";
import { useRecordUpdates } from "../../ledger/record-updates.js";
import { NodeProblem, getWhenReady } from "../../ledger/requests.js";
import { useLiveResource } from "../../ui/load.js";
import { Notice, ResourceView } from "../../ui/notice.js";

/** Limit: how many pages are read, and how many rows are drawn at once. */
const MAX_PAGES = 10;
export const ROWS = 50;
const REFRESH_MS = 5000;

interface PagesProps<Page> {
  readonly path: string;
  readonly query: Parameters;
  readonly isFirstOnly?: boolean;
  readonly children: (pages: readonly [Page, ...Page[]]) => ComponentChildren;
}

/** Give it the query as its key, so that no amount is shown under another query's filters. */
export function Pages<Page extends Pick<api.Movements, "next" | "summing">>({
  path,
  query,
  isFirstOnly,
  children,
}: PagesProps<Page>) {
  const load = async (signal: AbortSignal) => {
    const read = (after?: string) => getWhenReady<Page>(withQuery(`/v1/books/${path}`, { ...query, after }), signal);
    let first = await read();
    // For a very busy account, the node needs several requests to sum the balances.
    while (first.summing && first.next) first = await read(first.next);
    const pages: [Page, ...Page[]] = [first];
    for (const { next } of pages) if (next && !isFirstOnly && pages.length < MAX_PAGES) pages.push(await read(next));
    return pages;
  };
  const [loaded, again] = useLiveResource(load, [], useRecordUpdates(REFRESH_MS));
  // An account of a private book that this node does not have. Trying again would not help.
  if (loaded.state === "failed" && loaded.error instanceof NodeProblem && loaded.error.problem.status === 403) {
    return <Notice>Not shown: {loaded.error.message}.</Notice>;
  }
  return (
    <>
      {loaded.state === "ready" && !isFirstOnly && loaded.value.at(-1)?.next && (
        <Notice tone="warn">
          This list is incomplete. Narrow the filters, or export all of it with <code>minidlt balance</code>.
        </Notice>
      )}
      <ResourceView of={loaded} again={again} children={children} />
    </>
  );
}
