/** Reports that the node has blocks that do not come to this page: then its lists stay as they were. */

import { useRef } from "preact/hooks";

import { useBlockFeed } from "../ledger/feed.js";
import { useSession } from "../ledger/session.js";
import { isResponding, useNodeStatus } from "../ledger/status.js";
import { Notice } from "../ui/notice.js";

/** So long, a block may be on its way. */
const LATE_MS = 15_000;

export function LagNotice() {
  const nodeState = useNodeStatus();
  const { status } = nodeState;
  const newest = useBlockFeed().height;
  const { network } = useSession().initialStatus;
  const since = useRef<number>(undefined);
  since.current = newest >= status.height ? undefined : (since.current ?? Date.now());
  if (status.network.id !== network.id) {
    return <Notice tone="warn">The network was recovered with a new genesis file. Reload this page.</Notice>;
  }
  if (since.current === undefined || Date.now() - since.current < LATE_MS || !isResponding(nodeState)) return null;
  return (
    <Notice tone="warn">
      This page is not receiving new blocks and may be out of date. Reload it. If that fails, your certificate may have
      expired.
    </Notice>
  );
}
