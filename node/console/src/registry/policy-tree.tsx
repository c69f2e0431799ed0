/** Policies, and what of them is met, in words. */

import type { api } from "minidlt/browser";

import { enumerate, nameOf } from "../formats/words.js";
import { type Branch, Tree } from "../ui/tree.js";
import { majorityOf, partsOf } from "./policy.js";
import { activeOrganisations, useRegistry } from "./registry.js";
import { aRole } from "./roles.js";

/** The tree of a policy: who has to sign. */
export function PolicyTree({ policy, label = "Who has to sign" }: PolicyProps) {
  const organisations = activeOrganisations(useRegistry());
  return <Tree root={branchOf(policy, organisations.length)} label={label} />;
}

interface PolicyProps {
  readonly policy: api.Policy;
  readonly label?: string;
}

function branchOf(policy: api.Policy, organisations: number): Branch {
  const parts = partsOf(policy).map((part) => branchOf(part, organisations));
  return { text: ruleOf(policy, organisations), parts };
}

/** What a policy itself asks for, without its parts. */
function ruleOf(policy: api.Policy, organisations: number): string {
  const { any, all, at_least, of = [], majority, organisation, organisation_in, role = "", count } = policy;
  if (majority !== undefined) return majorityText(majority, majorityOf(organisations), organisations);
  if (organisation !== undefined) return `${aRole(role, count)} of ${organisation}`;
  if (organisation_in !== undefined) {
    return `${aRole(role, count)} of the organisation named in the record at ${organisation_in}`;
  }
  return groupText(at_least ?? (any ? 1 : (all ?? []).length), (any ?? all ?? of).length);
}

function majorityText(role: string, least: number, organisations: number): string {
  if (organisations === 1) return `${aRole(role)} of the only organisation`;
  return `${least} of the ${organisations} organisations, each by ${aRole(role)}`;
}

function groupText(least: number, parts: number): string {
  if (parts === 1) return "This";
  return least === parts ? `All of these ${parts}` : `${least === 1 ? "One" : `At least ${least}`} of these ${parts}`;
}

/** What a node says of a policy, and who signed for it. */
export function SignaturesTree({ explained }: { readonly explained: api.NeededPolicy }) {
  const organisations = activeOrganisations(useRegistry());
  return <Tree root={explainedBranch(explained, organisations)} label={`Signatures for ${explained.policy}`} />;
}

function explainedBranch(explained: api.Explanation, organisations: readonly string[]): Branch {
  const { met, majority, at_least = 0, organisation, organisation_in, by = [], parts = [] } = explained;
  // Its parts name the organisations, which says more than where the records have them.
  if (organisation_in !== undefined && parts[0] && !parts[1]) return explainedBranch(parts[0], organisations);
  const signed = by.length > 0 ? `signed: ${enumerate(by.map(nameOf))}` : undefined;
  const have = new Set(by.map(({ organisation }) => organisation));
  const others = organisations.filter((name) => !have.has(name));
  const isMissing = !met && majority !== undefined;
  const missing = isMissing ? `missing: ${at_least - have.size} of ${enumerate(others)}` : undefined;
  const lacking = by.length > 0 ? `missing: ${(explained.count ?? 1) - by.length} more` : "missing";
  const more = [signed, organisation !== undefined && !met ? lacking : missing].filter(Boolean).join("; ");
  return {
    text: askedText(explained),
    isMet: met,
    ...(more !== "" && { more }),
    parts: parts.map((part) => explainedBranch(part, organisations)),
  };
}

/** What a part of a policy asks for, as a node tells it. */
function askedText({ parts = [], at_least = 0, organisations = 0, ...asked }: api.Explanation): string {
  const { majority, organisation, organisation_in, role = "", count } = asked;
  if (majority !== undefined) return majorityText(majority, at_least, organisations);
  if (organisation !== undefined) return `${aRole(role, count)} of ${organisation}`;
  if (organisation_in === undefined) return groupText(at_least, parts.length);
  if (parts.length > 0) return groupText(parts.length, parts.length);
  return `${aRole(role, count)} of the organisation that a record should name at ${organisation_in}`;
}
