/** Policies as trees that can be built part by part: what they may hold, and whether anybody could meet them. */

import type { api } from "minidlt/browser";

import { readJson } from "../formats/json.js";
import { type Registry, activeOrganisations, isActive } from "./registry.js";
import { OWN_ROLE, isOwnRole } from "./roles.js";

/** What is asked of a policy. */
export type PolicyUse = "network" | "contract" | "callers" | "record-type";

/** The limits of the ledger. */
export const MAX_PARTS = 100;
export const MAX_LEVELS = 8;
const MAX_FIELDS = 16;

export const USERS: readonly api.SignerRole[] = [
  "admin",
  "policyinvoker",
  "contractinvoker",
  "userinvoker",
  "nodeinvoker",
  "submitter",
  "auditor",
];
const ROLES: readonly string[] = [...USERS, "peer", "orderer"];

/** The parts of a policy. One that names an organisation or counts them has none. */
export function partsOf({ any, all, of }: api.Policy): readonly api.Policy[] {
  return any ?? all ?? of ?? [];
}

/** Those of its parts, at any depth, that have none. */
export function leavesOf(policy: api.Policy | null | undefined): readonly api.Policy[] {
  if (!policy) return [];
  return partsOf(policy).length > 0 ? partsOf(policy).flatMap(leavesOf) : [policy];
}

export function sizeOf(policy: api.Policy): number {
  return partsOf(policy).reduce((sum, part) => sum + sizeOf(part), policy.count ?? 1);
}

/** For each role, the organisations that have active members of it, and how many. */
export type Signers = ReadonlyMap<string, ReadonlyMap<string, number>>;

export function signersOf(registry: Registry): Signers {
  const organisations = new Set(activeOrganisations(registry));
  const signers = new Map<string, Map<string, number>>();
  for (const { organisation, roles, ...member } of [...registry.users, ...registry.nodes]) {
    if (!isActive(member) || !organisations.has(organisation)) continue;
    for (const role of roles) {
      const holders = signers.get(role) ?? new Map<string, number>();
      signers.set(role, holders.set(organisation, (holders.get(organisation) ?? 0) + 1));
    }
  }
  return signers;
}

/** The roles of the network's own that somebody has. */
export function ownRoles(signers: Signers): readonly string[] {
  return [...signers.keys()].filter(isOwnRole).sort();
}

/** How many organisations are more than half of them. */
export function majorityOf(organisations: number): number {
  return Math.floor(organisations / 2) + 1;
}

/** Whether the members that there are could meet it. Who calls a contract meets its policy for that alone. */
export function isMeetable(policy: api.Policy, use: PolicyUse, registry: Registry): boolean {
  const organisations = activeOrganisations(registry);
  if (use !== "callers") return canBeMet(policy, signersOf(registry), organisations.length);
  return registry.users.some(({ organisation, roles, ...user }) => {
    const signers = new Map(roles.map((role) => [role, new Map([[organisation, 1]])]));
    return isActive(user) && canBeMet(policy, signers, organisations.length);
  });
}

function canBeMet(policy: api.Policy, signers: Signers, organisations: number): boolean {
  const { any, at_least, majority, organisation, role = "", count = 1 } = policy;
  if (majority !== undefined) return (signers.get(majority)?.size ?? 0) >= majorityOf(organisations);
  if (organisation !== undefined) return (signers.get(role)?.get(organisation) ?? 0) >= count;
  const parts = partsOf(policy);
  const least = at_least ?? (any ? 1 : parts.length);
  return parts.filter((part) => canBeMet(part, signers, organisations)).length >= least;
}

/**
 * Reads a policy from JSON that a person wrote.
 *
 * @throws TypeError if the ledger would not take it
 */
export function readPolicy(text: string, use: PolicyUse): api.Policy {
  const policy = readPart(readJson(text), use, 1);
  if (sizeOf(policy) > MAX_PARTS) throw new TypeError(`A policy can have at most ${MAX_PARTS} conditions.`);
  if (fieldsIn(policy) > MAX_FIELDS) throw new TypeError(`At most ${MAX_FIELDS} conditions can refer to the record.`);
  return policy;
}

const fieldsIn = (policy: api.Policy): number =>
  partsOf(policy).reduce((sum, part) => sum + fieldsIn(part), policy.organisation_in === undefined ? 0 : 1);

function readPart(value: unknown, use: PolicyUse, level: number): api.Policy {
  if (level > MAX_LEVELS) throw new TypeError(`A policy can have at most ${MAX_LEVELS} levels.`);
  const policy = (typeof value === "object" && value !== null ? value : {}) as Readonly<Record<string, unknown>>;
  const names = Object.keys(policy).sort().join(" ");
  const list = (parts: unknown) => {
    if (Array.isArray(parts) && parts.length > 0) return parts.map((part) => readPart(part, use, level + 1));
    throw new TypeError("any, all and of each take a list of at least one policy.");
  };
  if (names === "any") return { any: list(policy.any) };
  if (names === "all") return { all: list(policy.all) };
  if (names === "majority") return { majority: roleOf(policy.majority) };
  if (names === "at_least of") {
    const [of, at_least] = [list(policy.of), Number(policy.at_least)];
    if (Number.isInteger(policy.at_least) && at_least >= 1 && at_least <= of.length) return { at_least, of };
    throw new TypeError("at_least must be a whole number from 1 to the number of conditions.");
  }
  const { organisation, organisation_in } = policy;
  const leaf = names.replace(/^count /, "");
  if (leaf === "organisation role" && typeof organisation === "string") {
    return { organisation, ...peopleOf(policy) };
  }
  if (leaf === "organisation_in role" && typeof organisation_in === "string") {
    if (use !== "record-type") throw new TypeError("Only the policy of a record type can have organisation_in.");
    if (!organisation_in.startsWith("/")) throw new TypeError("organisation_in must begin with /, as in /seller.");
    return { organisation_in, ...peopleOf(policy) };
  }
  throw new TypeError(
    "Each condition must be one of: organisation with role, majority, any, all, or at_least with of.",
  );
}

function peopleOf({ role: given, count }: Readonly<Record<string, unknown>>): api.Policy {
  const role = roleOf(given);
  if (count === undefined) return { role };
  if (typeof count === "number" && Number.isInteger(count) && count >= 1 && isOfUsers(role)) return { role, count };
  throw new TypeError("count must be a positive whole number, and applies only to user roles.");
}

export function isOfUsers(role: string): boolean {
  return USERS.includes(role) || isOwnRole(role);
}

function roleOf(role: unknown): api.SignerRole {
  if (typeof role === "string" && new RegExp(`^${OWN_ROLE}$`).test(role)) return role;
  throw new TypeError(`A role must be one of ${ROLES.join(", ")}, or a custom role.`);
}

/** What a policy says with which members agree on a version of the rules. If it says anything else, they do not. */
export const CONSENT = { majority: "admin" } as const;

/** The version of the rules on which members agree by a policy with this name. */
export function rulesVersion(policy: string): string | undefined {
  return /^rules\.(\d+)(?:\.from\.\d+)?$/.exec(policy)?.[1];
}

const PURPOSES = new Map([
  ["orderers", "Defines who must approve adding or removing a validator."],
  [
    "organisations",
    "Defines who must approve when an organisation joins, leaves or replaces its CA, and who can disable any contract.",
  ],
  ["policies", "Defines who must approve changes to policies and record types."],
  [
    "private.purge",
    "Defines who must approve destroying a private record. Each holder's admin must also sign, unless it has accepted this policy.",
  ],
  ["hosted-members", "Defines who must approve admitting a hosted member that has no vote."],
]);

/** The names of the policies that have an effect, apart from agreements on rules. */
export const USED_NAMES = [...PURPOSES.keys()];

/** Whether the network does anything by it. */
export function isUsed(name: string): boolean {
  return PURPOSES.has(name) || rulesVersion(name) !== undefined;
}

/** What the network does with a policy of this name. */
export function purposeOf(name: string): string {
  const version = rulesVersion(name);
  if (version !== undefined) {
    return `Approves version ${version} of the rules. Once they take effect, this cannot be undone.`;
  }
  return PURPOSES.get(name) ?? "Has no effect: the network does not use a policy with this name.";
}
