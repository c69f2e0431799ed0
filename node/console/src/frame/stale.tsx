/** Reports that the node is not current: then it refuses most of what the screens ask for. */

import { otherNodesAdvice } from "../ledger/other-nodes.js";
import { useSession } from "../ledger/session.js";
import { isResponding, useNodeStatus } from "../ledger/status.js";
import { Notice } from "../ui/notice.js";

export function StaleNotice() {
  const nodeState = useNodeStatus();
  const { identity } = useSession().me;
  const { status } = nodeState;
  if (!status.stale || !isResponding(nodeState)) return null;

  return (
    <Notice tone="warn">
      This node is not current. It shows no records or balances until it is, and those on this page may be out of date.
      Reason: {status.stale}. {otherNodesAdvice(status, identity)}
    </Notice>
  );
}
