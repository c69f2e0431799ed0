/** Where people can continue while the node of this page does not answer, or is not theirs. */

import type { api } from "minidlt/browser";

import { enumerate, nameOf } from "../formats/words.js";

/** More would not help anybody to choose. */
const NAMED = 2;

/**
 * Names other nodes, the best ones first. The ledger has the addresses at which nodes find each other, and not those for
 * browsers, so it cannot lead there.
 */
export function otherNodesAdvice(status: api.Status, { organisation }: { readonly organisation: string }): string {
  const isOwn = (peer: api.Peer) => peer.organisation === organisation;
  const there = status.peers.filter(({ state }) => state === "connected");
  const own = there.some(isOwn) ? there.filter(isOwn) : status.peers.filter(isOwn);
  if (own.length > 0) return `Open the address of another node of your organisation: ${some(own)}.`;
  const advice = "Your organisation has no other node. Contact the node’s operator.";
  return there.length > 0
    ? `${advice} Until it is back, you can read the ledger on any other node, such as ${some(there)}.`
    : advice;
}

/** Says where people sign who are at another organisation's node. */
export function whereToSign(status: api.Status, { organisation }: { readonly organisation: string }): string {
  const own = status.peers.filter((peer) => peer.organisation === organisation);
  const where =
    own.length > 0 ? `open the address of a node of ${organisation}: ${some(own)}` : "use the minidlt command";
  return `This node belongs to ${status.node.organisation}. You can read here, but never enter your signing key. To sign, ${where}.`;
}

function some(nodes: readonly api.Peer[]): string {
  return enumerate(nodes.slice(0, NAMED).map(nameOf), "or");
}
