/** What changes of policies and record types set. */

import { type api, writeJson } from "minidlt/browser";

import { PolicyTree } from "../registry/policy-tree.js";
import { SchemaTable } from "../registry/schema-table.js";
import type { Row } from "./rows.js";

export function policyRow(then: api.Policy, now: api.Policy | null | undefined, what = "Who has to sign"): Row {
  return {
    what,
    then: <PolicyTree policy={then} label={`${what}, afterwards`} />,
    ...(now && { now: <PolicyTree policy={now} label={`${what}, now`} /> }),
  };
}

/** What is set of a record type besides the fields of one that is there. */
export function recordTypeRows(set: api.SetRecordType, now?: api.ListedRecordType): readonly Row[] {
  const { schema, policy, standing = "active" } = set;
  const what = "Who has to sign a record";
  const before = now?.policy ?? undefined;
  const signers = policy
    ? policyRow(policy, before, what)
    : { what, ...(before && { now: policyRow(before, null).then }), then: "only its author" };
  return [
    ...(standing === (now?.standing ?? "active") ? [] : [{ what: "State", now: now?.standing, then: standing }]),
    ...(now ? [] : [{ what: "Fields", then: <SchemaTable schema={schema} /> }]),
    ...(now && writeJson(policy) === writeJson(before) ? [] : [signers]),
  ];
}
