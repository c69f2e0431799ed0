import { useEffect, useRef, useState } from "preact/hooks";

import { otherNodesAdvice } from "../ledger/other-nodes.js";
import { useSession } from "../ledger/session.js";
import { isResponding, useNodeStatus, refusalOf } from "../ledger/status.js";
import { Time } from "../ui/time.js";

const TOLD_MS = 4000;

/**
 * What to do while the node of this page does not answer. It stands above the screen, where it covers nothing. That the
 * node is back is only for screen readers: others see this go.
 */
export function Connection() {
  const nodeState = useNodeStatus();
  const { identity } = useSession().me;
  const isLost = !isResponding(nodeState);
  const wasLost = useRef(false);
  const [isBack, setBack] = useState(false);
  useEffect(() => {
    if (isLost === wasLost.current) return;
    wasLost.current = isLost;
    setBack(!isLost);
    if (isLost) return;
    const timer = setTimeout(() => setBack(false), TOLD_MS);
    return () => clearTimeout(timer);
  }, [isLost]);
  return (
    <p class={isLost ? "notice warn" : "unseen"} role="status">
      {isLost && nodeState.lost && (
        <>
          This node has not responded since <Time ms={nodeState.lost.since} short />. This page may be out of date.{" "}
          {refusalOf(nodeState) ?? otherNodesAdvice(nodeState.status, identity)}
        </>
      )}
      {!isLost && isBack && "This node is responding again."}
    </p>
  );
}
