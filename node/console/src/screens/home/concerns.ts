import type { api } from "minidlt/browser";

import { leavesOf } from "../../registry/policy.js";
import type { RecordType } from "../../registry/record-types.js";

/** Whether the person's organisation can be a party to records of a type. Who submits nothing reads them all. */
export function concerns({ policy, keyed }: RecordType, me: Pick<api.Caller, "identity" | "roles">): boolean {
  if (!policy || keyed?.moves || !me.roles.includes("submitter")) return true;
  const policies = [policy, keyed?.amend, keyed?.cancel, ...(keyed?.states?.steps ?? []).map((step) => step.policy)];
  return policies
    .flatMap(leavesOf)
    .some(({ organisation }) => [undefined, me.identity.organisation].includes(organisation));
}
