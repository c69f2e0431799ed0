/** The nodes and their newest blocks, on one line. */

import { href } from "../../browser/router.js";
import { nameOf } from "../../formats/words.js";
import { useBlockFeed } from "../../ledger/feed.js";
import { isResponding, useNodeStatus } from "../../ledger/status.js";
import { Mark } from "../../ui/notice.js";

export function NodeStrip() {
  const nodeState = useNodeStatus();
  const { node, peers } = nodeState.status;
  const own = { name: nameOf(node), isUp: isResponding(nodeState), height: useBlockFeed().height };
  const others = peers.map((peer) => ({ name: nameOf(peer), isUp: peer.state === "connected", height: peer.height }));
  return (
    <ul class="bare node-strip small" aria-label="Nodes">
      {[own, ...others].map(({ name, isUp, height }) => (
        <li key={name}>
          <a href={href("overview")}>{name}</a>{" "}
          {isUp ? <Mark tone="good">block {height ?? 0}</Mark> : <Mark tone="bad">not connected</Mark>}
        </li>
      ))}
    </ul>
  );
}
