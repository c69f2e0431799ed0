import { type NodeState, isResponding } from "../../ledger/status.js";
import { Time } from "../../ui/time.js";

/** Says from when the numbers below it are, if the node does not tell newer ones. */
export function AsOf({ nodeState }: { readonly nodeState: NodeState }) {
  const { at } = nodeState;
  if (isResponding(nodeState)) return null;
  return (
    <p class="quiet small">
      as of <Time ms={at} short />
    </p>
  );
}
