/** How many proposals there are, followed once for all screens. Each screen fetches those that it shows. */

import type { api } from "minidlt/browser";
import { createContext } from "preact";
import { type Inputs, useContext, useEffect, useLayoutEffect, useState } from "preact/hooks";

import { type Resource, useLiveResource } from "../ui/load.js";
import { WITH_GAPS } from "./gaps.js";
import { type Parameters, withQuery } from "./queries.js";
import { get } from "./requests.js";

const PAUSE_MS = 5000;
/** While hundreds are signed, there is news all the time. */
const REFRESH_MS = 300;

/** A new object with each answer of the node. */
export const ProposalCountsContext = createContext<api.FolderCounts | undefined>(undefined);

export function useProposalCounts(): api.FolderCounts | undefined {
  return useContext(ProposalCountsContext);
}

/** Like `useResource`, and fetches again when there may be news of proposals. */
export function useProposalResource<Value>(
  load: (signal: AbortSignal) => Promise<Value>,
  inputs: Inputs,
): [Resource<Value>, () => void] {
  return useLiveResource(load, inputs, useProposalCounts());
}

/** Follows the counts for as long as the component is there. */
export function useProposalPolling(): api.FolderCounts | undefined {
  const [counts, setCounts] = useState<api.FolderCounts>();
  const isSeen = useSeen();
  useEffect(() => {
    // Browsers have six connections to a node for all their windows, and each question holds one until there is news.
    if (!isSeen) return;
    const end = new AbortController();
    void (async () => {
      let known: number | undefined;
      while (!end.signal.aborted) {
        let pauseMs = REFRESH_MS;
        try {
          // The node answers when there is something new.
          const { changes, counts } = await proposalPage({ changes: known, limit: 1 }, end.signal);
          known = changes;
          setCounts(counts);
        } catch {
          // The connection's state is shown elsewhere.
          pauseMs = PAUSE_MS;
        }
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    })();
    return () => end.abort();
  }, [isSeen]);
  return counts;
}

/** Returns a page of proposals, also while the node lacks a private record. The inbox says what that hides. */
export function proposalPage(query: Parameters, signal?: AbortSignal): Promise<api.WaitingProposals> {
  return get(withQuery("/v1/proposals", { ...query, ...WITH_GAPS }), signal);
}

/** Whether the page is in front, and not in a hidden tab or a minimised window. */
function useSeen(): boolean {
  const [isSeen, setSeen] = useState(!document.hidden);
  // At once, so that no change is missed before.
  useLayoutEffect(() => {
    const look = () => setSeen(!document.hidden);
    document.addEventListener("visibilitychange", look);
    return () => document.removeEventListener("visibilitychange", look);
  }, []);
  return isSeen;
}
