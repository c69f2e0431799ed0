/** What users and nodes may be given. */

import type { api } from "minidlt/browser";

import { nameOf } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { isActive, useRegistry } from "../../registry/registry.js";
import { NODE_ROLES, USER_ROLES } from "../../registry/roles.js";
import { Choices } from "../../signing/form.js";

export function userRoleOptions(roles: readonly api.UserRole[]) {
  return roles.map((value) => ({ value, text: USER_ROLES[value].name, more: USER_ROLES[value].allows }));
}

export const NODE_ROLE_OPTIONS = (["peer", "orderer"] as const).map((value) => ({
  value,
  text: NODE_ROLES[value].name,
  more: NODE_ROLES[value].allows,
}));

/** The person's own gateways that are active: new users get them unless it is chosen otherwise. */
export function useOwnGateways(): readonly string[] {
  const { me } = useSession();
  const active = useRegistry().nodes.filter(isActive).map(nameOf);
  return (me.user?.gateways ?? []).map(nameOf).filter((name) => active.includes(name));
}

interface GatewayProps {
  /** As `name@organisation`. */
  readonly value: readonly string[];
  readonly set: (value: readonly string[]) => void;
}

/** The nodes that a user may submit through, those of the own organisation first. */
export function GatewayChoice({ value, set }: GatewayProps) {
  const own = useSession().me.identity.organisation;
  // The ledger refuses one that is not active any more, so it is shown until it is taken away.
  const shown = useRegistry().nodes.filter((node) => isActive(node) || value.includes(nameOf(node)));
  const ordered = [
    ...shown.filter(({ organisation }) => organisation === own),
    ...shown.filter(({ organisation }) => organisation !== own),
  ];
  const options = ordered.map((node) => ({
    value: nameOf(node),
    text: nameOf(node),
    ...(!isActive(node) && { more: `${node.standing}, so take it away` }),
  }));
  return <Choices label="Gateways: the nodes to submit through" value={value} set={set} options={options} />;
}
