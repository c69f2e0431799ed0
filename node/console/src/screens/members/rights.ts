/** What the person may do here. The nodes decide it; this only leaves out what they would refuse. */

import type { api } from "minidlt/browser";

import { type Session, hasRole } from "../../ledger/session.js";

/** Roles that a user manager may give, too. */
const PLAIN: readonly api.UserRole[] = ["submitter", "auditor"];

/** The roles that the person may give to users of the own organisation. */
export function rolesToGive(session: Session): readonly api.UserRole[] {
  if (!hasRole(session, "admin")) return hasRole(session, "userinvoker") ? PLAIN : [];
  return [...PLAIN, "userinvoker", "nodeinvoker", "policyinvoker", "contractinvoker", "admin"];
}

export function mayChangeUser(
  session: Session,
  { organisation, roles }: Pick<api.User, "organisation" | "roles">,
): boolean {
  if (organisation !== session.me.identity.organisation) return false;
  return hasRole(session, "admin") || (hasRole(session, "userinvoker") && roles.every((role) => PLAIN.includes(role)));
}

export function mayChangeNode(session: Session, { organisation }: api.Node): boolean {
  return organisation === session.me.identity.organisation && hasRole(session, "nodeinvoker");
}
