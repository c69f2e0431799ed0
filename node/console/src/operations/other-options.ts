/** Shows the options of a change for which the console has no words, so that nobody signs them unseen. */

import { type api, visible, writeJson } from "minidlt/browser";

import { childOf, isObject } from "../formats/json.js";
import type { FieldComparison } from "./rows.js";

/** The members that other rows show. With `true`, they show all of it. A list stands for its items. */
interface Coverage {
  [member: string]: Coverage | true;
}

const whole = (...names: string[]): Coverage => Object.fromEntries(names.map((name) => [name, true]));

const policy = whole("at_least", "count", "majority", "organisation", "organisation_in", "role");
Object.assign(policy, { all: policy, any: policy, of: policy });
const checks = whole("always", "field", "message", "rule");
const steps = { ...whole("documents", "fields", "from", "match", "to"), checks, policy };
const keyed = {
  ...whole("common", "fixed", "key", "references"),
  amend: policy,
  cancel: policy,
  moves: whole("amount", "asset", "book", "control", "date", "each", "forced", "from", "signed", "to", "when"),
  private: whole("accepted", "converted", "holders", "readers"),
  states: { ...whole("field", "first", "pending", "posted"), steps },
};
const accepts = whole("holders", "name", "readers");
const member = whole("address", "gateways", "node", "public_key", "revision", "roles", "standing", "user");

/** A new option needs no entry here. Add it only together with its words. */
const COVERAGE: Coverage = {
  accept_record_type: whole("holders", "name", "organisation", "readers"),
  add_organisation: { ...whole("ca", "organisation"), admin: whole("gateways", "name", "public_key", "roles") },
  change_node: member,
  change_organisation: whole("ca", "organisation", "revision"),
  change_user: member,
  close_book: whole("name", "through"),
  enrol_node: member,
  enrol_user: member,
  join: {
    signature: true,
    request: {
      ...whole("admin", "host", "moves", "organisation", "votes"),
      // The fingerprint stands for these.
      ...whole("admin_key", "created", "network", "next_recovery_key", "recovery_key"),
      accepts,
      first_node: whole("address", "ca", "name", "public_key", "validator"),
    },
  },
  remove_organisation: whole("organisation", "revision"),
  replace_admin: { certificate: true, request: whole("admin", "network", "public_key", "revision") },
  revoke_certificates: whole("issued_before", "member", "serials"),
  set_book: {
    ...whole("assets", "dated", "decimals", "keeper", "name", "revision", "spend", "unit"),
    authority: policy,
    issue: policy,
  },
  set_definitions: { ...whole("books", "policies", "record_types"), accepts },
  set_policy: { ...whole("name", "revision"), policy },
  set_record_type: { ...whole("indexes", "name", "revision", "schema", "standing", "tally"), checks, keyed, policy },
  set_vote: whole("organisation", "revision", "votes"),
};

/** `current` is the change that would leave the entry as it is. With it, removed options are shown, too. */
export function otherRows(change: api.Change, current?: object): readonly FieldComparison[] {
  const then = new Map(optionsIn(change, COVERAGE, []));
  const now = new Map(optionsIn(current, COVERAGE, []));
  return [...new Set([...then.keys(), ...now.keys()])]
    .filter((what) => then.get(what) !== now.get(what))
    .map((what) => ({ what, now: now.get(what), then: then.get(what) ?? "none" }));
}

type Option = readonly [place: string, value: string];

function optionsIn(value: unknown, coverage: unknown, path: readonly string[]): readonly Option[] {
  if (coverage === true || value === undefined) return [];
  if (coverage === undefined) return [[path.slice(path.length > 1 ? 1 : 0).join(" / "), visible(writeJson(value))]];
  if (Array.isArray(value)) return value.flatMap((item, at) => optionsIn(item, coverage, [...path, String(at + 1)]));
  if (!isObject(value)) return [];
  return Object.entries(value).flatMap(([name, inner]) => optionsIn(inner, childOf(coverage, name), [...path, name]));
}
