/** What members may do, in words. */

import type { api } from "minidlt/browser";

import { counted } from "../formats/words.js";

interface Role {
  readonly name: string;
  readonly allows: string;
}

const USER_ROLES: Readonly<Record<string, Role>> = {
  admin: { name: "admin", allows: "manages all members of the organisation, and signs for it" },
  userinvoker: { name: "user manager", allows: "enrols and changes submitters and auditors" },
  nodeinvoker: { name: "node manager", allows: "enrols and changes nodes" },
  policyinvoker: { name: "policy manager", allows: "sets policies and record types" },
  contractinvoker: { name: "contract manager", allows: "deploys, changes and calls contracts" },
  submitter: { name: "submitter", allows: "submits records" },
  auditor: { name: "auditor", allows: "has read-only access" },
};

export const NODE_ROLES: Readonly<Record<api.NodeRole, Role>> = {
  peer: { name: "endorsing peer", allows: "signs automatically when a policy requires a peer" },
  orderer: { name: "validator", allows: "proposes blocks, and votes on them" },
};

const BUILT_IN = new Map(Object.entries<Role>({ ...USER_ROLES, ...NODE_ROLES }));

/** The form of a role of the network's own, as a pattern. */
export const OWN_ROLE = "[a-z][a-z0-9_\\-]{0,31}";

export function isOwnRole(role: string): boolean {
  return !BUILT_IN.has(role);
}

/** The name of a role, as people say it. */
export function roleName(role: string): string {
  return BUILT_IN.get(role)?.name ?? role;
}

export function roleAllows(role: string): string {
  return BUILT_IN.get(role)?.allows ?? "used only in policies";
}

/** Writes `an admin`, `a quality user` or `2 treasurers`. */
export function aRole(role: string, count = 1): string {
  const name = isOwnRole(role) && !/(admin|er|or|ant|ist)$/.test(role) ? `${role} user` : roleName(role);
  return count === 1 ? `${/^([aeio]|un)/.test(name) ? "an" : "a"} ${name}` : counted(count, name);
}
