/** What waits for the person. It is followed once, so that all screens and the tab's title show one count. */

import type { api } from "minidlt/browser";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect, useLayoutEffect, useState } from "preact/hooks";

import { type Resource, useLastReady, useLiveResource } from "../ui/load.js";
import { useBlockFeed } from "./feed.js";
import { useProposalCounts } from "./proposals.js";
import { useRecordUpdates } from "./record-updates.js";
import { getWhenReady } from "./requests.js";

/** Limit: most records that are listed. */
const LISTED = 200;
const REFRESH_MS = 3000;
/** A hidden tab gets no news of proposals. */
const IDLE_REFRESH_MS = 60_000;

interface InboxState {
  readonly inbox: Resource<api.Inbox>;
  readonly again: () => void;
  /** Such as `3` or `1,000+`. Empty if nothing is known to wait. */
  readonly count: string;
}

const InboxContext = createContext<InboxState>({ inbox: { state: "loading" }, again: () => undefined, count: "" });

export function useInbox(): InboxState {
  return useContext(InboxContext);
}

/** Fetches the steps when a list of them appears. The earlier answer may have one that the person has just taken. */
export function useWaitingSteps(): readonly api.WaitingStep[] {
  const { inbox, again } = useInbox();
  const [earlier] = useState(inbox);
  useLayoutEffect(again, []);
  return inbox.state === "ready" && inbox !== earlier ? inbox.value.steps : [];
}

/** Unless they are `listed`, records are only counted: a node may log each one that is read. */
export function InboxProvider({
  listed,
  children,
}: {
  readonly listed: boolean;
  readonly children: ComponentChildren;
}) {
  const [round, setRound] = useState(0);
  const trigger = [useRecordUpdates(REFRESH_MS), useBlockFeed().changed, round].join();
  const [loaded, again] = useLiveResource(
    (signal) => getWhenReady<api.Inbox>(`/v1/inbox?complete=false&limit=${listed ? LISTED : 0}`, signal),
    [listed],
    trigger,
  );
  useEffect(() => {
    const mayArrive = loaded.state !== "ready" || Boolean(loaded.value.gaps?.missing);
    const timer = setTimeout(() => setRound(round + 1), mayArrive ? REFRESH_MS : IDLE_REFRESH_MS);
    return () => clearTimeout(timer);
  }, [loaded, round]);
  const inbox = useLastReady(loaded);
  const live = useProposalCounts()?.asks_you;
  const { count: known = 0, step_count = 0, more = false } = inbox.state === "ready" ? inbox.value : {};
  const total = live === undefined || document.hidden ? known : live + step_count;
  const count = total === 0 && !more ? "" : `${total.toLocaleString()}${more ? "+" : ""}`;
  return <InboxContext.Provider value={{ inbox, again, count }}>{children}</InboxContext.Provider>;
}
