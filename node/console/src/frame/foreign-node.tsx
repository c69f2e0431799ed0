/** At another organisation's node, people only read: this page comes from that organisation, and so would see their key. */

import { useLayoutEffect } from "preact/hooks";

import { whereToSign } from "../ledger/other-nodes.js";
import { useSession } from "../ledger/session.js";
import { useNodeStatus } from "../ledger/status.js";
import { Notice } from "../ui/notice.js";

/** Tells the keyring whose node this is, and the person where to sign if it is another organisation's. */
export function ForeignNodeNotice() {
  const { me, keys } = useSession();
  const { status } = useNodeStatus();
  const host = status?.node.organisation;
  useLayoutEffect(() => {
    if (host !== undefined) void keys.locate(host);
  }, [keys, host]);
  if (status === undefined || host === me.identity.organisation) return null;
  return <Notice tone="warn">{whereToSign(status, me.identity)}</Notice>;
}
