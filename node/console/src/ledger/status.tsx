/** How this node and its peers are, followed once for all screens. */

import type { api } from "minidlt/browser";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useLayoutEffect, useState } from "preact/hooks";

import { nameOf } from "../formats/words.js";
import { asError } from "../ui/load.js";
import { NodeProblem, get } from "./requests.js";
import { useSession } from "./session.js";

/** A node that takes longer is as good as gone. */
const TIMEOUT_MS = 4000;
/** A node that tells nothing for so long is not only busy. */
const BUSY_MS = 15_000;
/** The polling interval while nobody looks at the page. */
const HIDDEN_PAUSE_MS = 30_000;
/** Two answers tell when something happened between them if they lie no further apart. */
const FRESH_MS = 60_000;

export interface NodeState {
  /** What the node last reported. */
  readonly status: api.Status;
  /** When it told that. All times are those of this browser, in ms since 1970. */
  readonly at: number;
  /** Why it does not tell more at the moment, and since when. */
  readonly lost?: { readonly since: number; readonly error: Error };
  /** When this page saw that nodes lost their connection, by their names. */
  readonly gone: ReadonlyMap<string, number>;
  /** Since when this page has seen the nodes try to agree on the same block. */
  readonly undecidedSince?: number;
}

const StatusContext = createContext<NodeState | undefined>(undefined);

export function useNodeStatus(): NodeState {
  const state = useContext(StatusContext);
  if (state === undefined) throw new Error("useNodeStatus must be called inside StatusProvider");
  return state;
}

/** Follows the status for all that is in it. */
export function StatusProvider(given: { readonly pauseMs: number; readonly children: ComponentChildren }) {
  const { pauseMs, children } = given;
  const { initialStatus } = useSession();
  const [nodeState, setNodeState] = useState<NodeState>({ status: initialStatus, at: Date.now(), gone: new Map() });
  useLayoutEffect(() => {
    const end = new AbortController();
    void (async () => {
      while (!end.signal.aborted) {
        try {
          const inTime = AbortSignal.any([end.signal, AbortSignal.timeout(TIMEOUT_MS)]);
          const status = await get<api.Status>("/v1/status", inTime);
          setNodeState((before) => withStatus(before, status, Date.now()));
        } catch (error) {
          if (end.signal.aborted) return;
          const since = Date.now();
          setNodeState((before) => ({
            ...before,
            lost: { since: before.lost?.since ?? since, error: asError(error) },
          }));
        }
        await pause(pauseMs, end.signal);
      }
    })();
    return () => end.abort();
  }, [pauseMs]);
  return <StatusContext.Provider value={nodeState}>{children}</StatusContext.Provider>;
}

/** Whether what the node last reported still counts: it answers, or is only busy. */
export function isResponding({ lost }: NodeState): boolean {
  return lost === undefined || (lost.error instanceof NodeProblem && Date.now() - lost.since < BUSY_MS);
}

/** Why a node that answers tells nothing more, for example because this person is suspended. */
export function refusalOf({ lost }: NodeState): string | undefined {
  return lost?.error instanceof NodeProblem ? `Reason: ${lost.error.message}.` : undefined;
}

function withStatus(before: NodeState, status: api.Status, now: number): NodeState {
  // After a pause, such as that of a closed laptop, this page did not see when things happened.
  const isFresh = now - before.at < FRESH_MS;
  const connected = isFresh ? before.status.peers.filter(({ state }) => state === "connected").map(nameOf) : undefined;
  const gone = new Map<string, number>();
  for (const name of status.peers.filter(({ state }) => state !== "connected").map(nameOf)) {
    const since = before.gone.get(name) ?? (connected?.includes(name) === true ? now : undefined);
    if (since !== undefined) gone.set(name, since);
  }
  const { active, height } = status.consensus;
  const isSame = isFresh && before.status.consensus.height === height;
  const undecidedSince = (isSame ? before.undecidedSince : undefined) ?? now;
  return { status, at: now, gone, ...(active && { undecidedSince }) };
}

/** Waits until it is time to ask again: at once when somebody comes back to the page. */
function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", change);
      signal.removeEventListener("abort", done);
      resolve();
    };
    const change = () => document.hidden || done();
    const timer = setTimeout(done, document.hidden ? Math.max(ms, HIDDEN_PAUSE_MS) : ms);
    document.addEventListener("visibilitychange", change);
    signal.addEventListener("abort", done);
  });
}
