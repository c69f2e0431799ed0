/** Changes of a record type. */

import type { api } from "minidlt/browser";

import { omitted } from "../formats/json.js";

/** A type, or a change of one. */
export type Tallied = Pick<api.SetRecordType, "tally"> & Pick<api.ListedRecordType, "tally_since">;

export function hasTally(type: Tallied | undefined): boolean {
  return type?.tally === true || typeof type?.tally_since === "number";
}

/** Those of the type, and of its steps. */
export function checksOf({ checks = [], keyed }: Pick<api.SetRecordType, "checks" | "keyed">): readonly api.Check[] {
  return [...checks, ...(keyed?.states?.steps.flatMap((step) => step.checks ?? []) ?? [])];
}

type Definition = Omit<api.SetRecordType, "name" | "policy"> & Tallied & { readonly policy?: api.Policy | undefined };

/** The change that makes a type so. It replaces all of the type, so it also repeats the parts that are unknown here. */
export function changeOf(name: string, type: Definition): api.SetRecordType {
  const { schema, policy, keyed, indexes = [], checks = [], standing, ...rest } = type;
  // Without the fields that the ledger sets, or the console adds.
  const { holders, readers = [], ...more } = keyed?.private ?? {};
  const kept = omitted(more, ["accepted", "converted"]);
  const privacy = holders && { private: { ...kept, holders, ...(readers.length > 0 && { readers }) } };
  return {
    ...omitted(rest, ["computed", "tally", "tally_since", "terms", "title", "fields", "versions"]),
    name,
    schema,
    ...(checks.length > 0 && { checks }),
    ...(policy && { policy }),
    ...(keyed && { keyed: { ...keyed, ...privacy } }),
    ...(indexes.length > 0 && { indexes }),
    ...((hasTally(type) || readers.length > 0) && { tally: true }),
    ...(standing === "suspended" && { standing }),
  };
}
