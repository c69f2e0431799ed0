/** At another organisation's node, people only read: this page comes from that organisation, and so would see their key. */

import { whereToSign } from "../ledger/other-nodes.js";
import { useSession } from "../ledger/session.js";
import { useNodeStatus } from "../ledger/status.js";
import { Notice } from "../ui/notice.js";

export function ForeignNodeNotice() {
  const { me, keys } = useSession();
  const { status } = useNodeStatus();
  if (keys.isAtHome) return null;
  return <Notice tone="warn">{whereToSign(status, me.identity)}</Notice>;
}

/** Replaces a screen that would send private keys or values to another organisation's node. */
export function PrivateElsewhere() {
  return (
    <>
      <h1>Private records</h1>
      <Notice tone="warn">This node belongs to another organisation. Open this page on a node of your own.</Notice>
    </>
  );
}
