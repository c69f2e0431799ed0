/** What waits for signatures, followed once for all screens. */

import type { api } from "minidlt/browser";
import { createContext } from "preact";
import { useContext, useEffect, useLayoutEffect, useMemo, useState } from "preact/hooks";

import { get } from "./requests.js";

const PAUSE_MS = 5000;
/** Timers cannot wait much longer than some days. */
const LONGEST_MS = 24 * 3_600_000;

/** All proposals, the oldest first, as soon as the node has told them. */
type Proposals = readonly api.WaitingProposal[] | undefined;

export const ProposalsContext = createContext<Proposals>(undefined);

export function useProposals(): Proposals {
  return useContext(ProposalsContext);
}

/** Follows the proposals for as long as the component is there. */
export function useProposalPolling(): Proposals {
  const [proposals, setProposals] = useState<Proposals>();
  const isSeen = useSeen();
  useEffect(() => {
    // Browsers have six connections to a node for all their windows, and each question holds one until there is news.
    if (!isSeen) return;
    const end = new AbortController();
    void (async () => {
      let known = "";
      while (!end.signal.aborted) {
        try {
          // The node answers when there is something new.
          const { changes, proposals } = await get<api.WaitingProposals>(`/v1/proposals${known}`, end.signal);
          known = `?changes=${changes}`;
          setProposals(proposals);
        } catch {
          // The connection's state is shown elsewhere.
          await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
        }
      }
    })();
    return () => end.abort();
  }, [isSeen]);
  return useUnexpired(proposals);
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

/** Leaves out proposals as soon as they expire. Nodes remove them only now and then. */
function useUnexpired(proposals: Proposals): Proposals {
  const [now, setNow] = useState(Date.now);
  const next = Math.min(...(proposals ?? []).map(({ expires }) => expires).filter((expires) => expires > now));
  useEffect(() => {
    const timer = setTimeout(() => setNow(Date.now()), Math.min(next - Date.now(), LONGEST_MS));
    return () => clearTimeout(timer);
  }, [next, now]);
  return useMemo(() => proposals?.filter(({ expires }) => expires > now), [proposals, now]);
}
