/** What a busy person must know: whether the network commits, who is missing, and since when. */

import type { api } from "minidlt/browser";

import { nameOf } from "../../formats/words.js";
import { type NodeState, isResponding, refusalOf } from "../../ledger/status.js";
import { quorum, voting } from "../../registry/voters.js";
import type { Tone } from "../../ui/notice.js";
import { clock } from "../../ui/time.js";
import { listed } from "./words.js";

/** As `/readyz`, which calls a node not ready then. */
const UNDECIDED_MS = 15_000;

export interface Summary {
  readonly tone: Tone;
  readonly text: string;
}

/**
 * Puts it into one sentence. An idle network writes no blocks, so the time of the last one says nothing.
 *
 * @param voters the names of the nodes that vote
 * @param samples what the node saw in the last hours, the oldest first
 */
export function summaryOf(
  nodeState: NodeState,
  voters: ReadonlySet<string>,
  samples: readonly api.ActivitySample[],
): Summary {
  const { status, lost } = nodeState;
  if (lost && !isResponding(nodeState)) {
    const why = refusalOf(nodeState) ?? "The other nodes may still be running.";
    const text = `This node has not responded since ${clock(lost.since)}. ${why}`;
    return { tone: "bad", text };
  }

  const missing = status.peers.filter(({ state }) => state !== "connected").map(nameOf);
  const have = missing.length === 1 ? "has" : "have";
  const missed =
    missing.length > 0 && `${listed(missing)} ${have} not been connected${missingSince(nodeState, samples)}`;
  const needed = quorum(status.consensus.mode, voters.size);

  if (status.fork) {
    return { tone: "bad", text: "The chain has forked: this node has seen two certified blocks at the same height." };
  }
  if (voting(status, voters).length < needed) {
    const count = `${needed} of ${voters.size} validators are needed.`;
    if (!missed) {
      const { reason = "no reason given" } = status.voting;
      return { tone: "bad", text: `The network cannot commit, because this node is not voting: ${reason}. ${count}` };
    }
    // Those that this node does not reach may reach each other.
    const isAlone = missing.filter((name) => voters.has(name)).length >= needed;
    const who = isAlone ? "This node is cut off, and the others may commit without it" : "The network cannot commit";
    return { tone: "bad", text: `${who}: ${missed}. ${count}` };
  }
  if (status.stale !== undefined) return { tone: "bad", text: `Nothing can be read here: ${status.stale}.` };
  const stalled = undecidedSince(nodeState, samples);
  if (stalled !== undefined) {
    const { waits_for, missing, height } = status.consensus;
    const awaited = listed((waits_for.length > 0 ? waits_for : missing).map(nameOf));
    const text = `The network has stalled: block ${height} has been waiting since ${clock(stalled)}`;
    return { tone: "bad", text: awaited ? `${text} for ${awaited}.` : `${text}.` };
  }
  if (missed) return { tone: "warn", text: `The network is running, but ${missed}.` };
  if (voters.has(nameOf(status.node)) && status.voting.state !== "voting") {
    return { tone: "warn", text: "The network is running, but this node is not voting." };
  }
  const all = status.peers.length + 1;
  return {
    tone: "good",
    text: `The network is running, and ${all === 1 ? "its only node is" : `all ${all} nodes are`} online.`,
  };
}

/** Writes since when as few nodes are connected as now: as this page saw it, or else as the samples tell. */
function missingSince({ status, gone }: NodeState, samples: readonly api.ActivitySample[]): string {
  const { peers } = status;
  const now = peers.filter(({ state }) => state === "connected").length;
  if (gone.size === peers.length - now) return ` since ${clock(Math.max(...gone.values()))}`;
  const before = samples.findLastIndex(({ peers }) => peers > now);
  const first = samples[before + 1] ?? samples[before];
  if (first === undefined) return "";
  return before < 0 ? ` since ${clock(first.at)} or earlier` : ` since ${clock(first.at)}`;
}

/** Since when transactions wait for the block under way, if that is too long. */
function undecidedSince(nodeState: NodeState, samples: readonly api.ActivitySample[]): number | undefined {
  const { status, undecidedSince: seen } = nodeState;
  if (seen === undefined) return undefined;
  const moved = samples.findLastIndex(({ height, waiting }) => height !== status.height || waiting === 0);
  const since = Math.min(seen, samples[moved + 1]?.at ?? seen);
  return Date.now() - since >= UNDECIDED_MS ? since : undefined;
}
