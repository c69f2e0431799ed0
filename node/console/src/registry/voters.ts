/** Who decides blocks. */

import type { api } from "minidlt/browser";
import { useMemo } from "preact/hooks";

import { nameOf } from "../formats/words.js";
import { useBlockFeed } from "../ledger/feed.js";
import { get } from "../ledger/requests.js";
import { useResource } from "../ui/load.js";
import { isActive } from "./registry.js";

/** Returns the names of the nodes that vote, as soon as they are known. */
export function useVoters(status: api.Status): ReadonlySet<string> | undefined {
  const all = [status.node, ...status.peers].map(nameOf).join();
  // A node can also become a validator, or cease to be one.
  const { changed } = useBlockFeed();
  const [listed] = useResource((signal) => get<api.Nodes>("/v1/nodes", signal), [all, changed]);
  return useMemo(() => {
    if (listed.state === "loading") return undefined;
    if (listed.state === "failed") return new Set(all.split(","));
    const votes = (node: api.Node) => isActive(node) && node.roles.includes("orderer");
    return new Set(listed.value.nodes.filter(votes).map(nameOf));
  }, [listed, all]);
}

/** How many of them must agree, as in the module `vote` of the protocol. */
export function quorum(mode: api.ConsensusStatus["mode"], voters: number): number {
  return mode === "full-consent" ? voters : Math.floor((voters * 2) / 3) + 1;
}

/** Returns those that can vote now, as this node sees them. */
export function voting({ node, peers, voting }: api.Status, voters: ReadonlySet<string>): readonly string[] {
  const there = peers.filter(({ state }) => state === "connected").map(nameOf);
  if (voting.state === "voting") there.push(nameOf(node));
  return there.filter((name) => voters.has(name));
}
