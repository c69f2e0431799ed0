/** What members may do, in words. */

import type { api } from "minidlt/browser";

interface Role {
  readonly name: string;
  readonly allows: string;
}

export const USER_ROLES: Readonly<Record<api.UserRole, Role>> = {
  admin: { name: "admin", allows: "manages all members of the organisation, and signs for it" },
  userinvoker: { name: "user manager", allows: "enrols and changes submitters and auditors" },
  nodeinvoker: { name: "node manager", allows: "enrols and changes nodes" },
  policyinvoker: { name: "policy manager", allows: "sets policies and record types" },
  contractinvoker: { name: "contract manager", allows: "deploys, changes and calls contracts" },
  submitter: { name: "submitter", allows: "submits records" },
  auditor: { name: "auditor", allows: "only reads" },
};

export const NODE_ROLES: Readonly<Record<api.NodeRole, Role>> = {
  peer: { name: "endorsing peer", allows: "signs by itself where a policy asks for a peer" },
  orderer: { name: "validator", allows: "proposes blocks, and votes on them" },
};

/** The name of a role, as people say it. */
export function roleName(role: string): string {
  return ({ ...USER_ROLES, ...NODE_ROLES } as Readonly<Record<string, Role>>)[role]?.name ?? role;
}

/** Writes `an admin`. */
export function aRole(role: string): string {
  const name = roleName(role);
  return `${/^[aeio]/.test(name) ? "an" : "a"} ${name}`;
}
