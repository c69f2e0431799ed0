/** What users and nodes may be given. */

import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { ownRoles, signersOf } from "../../registry/policy.js";
import { isActive, useRegistry } from "../../registry/registry.js";
import { NODE_ROLES, OWN_ROLE, isOwnRole, roleAllows, roleName } from "../../registry/roles.js";
import { Choices } from "../../signing/form.js";
import { InputField } from "../../ui/inputs.js";
import { rolesToGive } from "./rights.js";

export function userRoleOptions(roles: readonly api.UserRole[]) {
  return roles.map((value) => ({ value, text: roleName(value), more: roleAllows(value) }));
}

interface RoleProps {
  readonly value: readonly api.UserRole[];
  readonly set: (value: readonly api.UserRole[]) => void;
}

/** The roles of a user. Only an admin gives those of the network's own. */
export function RoleChoice({ value, set }: RoleProps) {
  const session = useSession();
  const given = ownRoles(signersOf(useRegistry()));
  const [typed, setTyped] = useState(value.filter(isOwnRole).join(", "));
  const [builtIn, setBuiltIn] = useState<readonly string[]>(value.filter((role) => !isOwnRole(role)));
  const choose = (builtIn: readonly string[], typed: string) => {
    setBuiltIn(builtIn);
    setTyped(typed);
    set([...new Set([...builtIn, ...typed.split(/[ ,]+/).filter(Boolean)])]);
  };
  return (
    <>
      <Choices
        label="Roles"
        value={builtIn}
        set={(chosen) => choose(chosen, typed)}
        options={userRoleOptions(rolesToGive(session))}
      />
      {hasRole(session, "admin") && (
        <InputField
          label="Custom roles, used only in policies"
          placeholder={`such as ${given.length > 0 ? given.join(", ") : "quality, treasurer"}`}
          pattern={`(${OWN_ROLE}([ ,]+|$))*`}
          title="lowercase letters, digits, hyphens and underscores; separate roles with commas"
          autocomplete="off"
          spellcheck={false}
          value={typed}
          set={(text) => choose(builtIn, text)}
        />
      )}
    </>
  );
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
    ...(!isActive(node) && { more: `${node.standing}, so remove it` }),
  }));
  return <Choices label="Gateways: the nodes to submit through" value={value} set={set} options={options} />;
}
