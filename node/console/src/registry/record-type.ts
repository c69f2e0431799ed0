/** Changes of a record type. */

import type { api } from "minidlt/browser";

/** A type, or a change of one. */
export type Tallied = Pick<api.SetRecordType, "tally"> & Pick<api.ListedRecordType, "tally_since">;

export function hasTally(type: Tallied | undefined): boolean {
  return type?.tally === true || typeof type?.tally_since === "number";
}

type Definition = Omit<api.SetRecordType, "name" | "policy"> & Tallied & { readonly policy?: api.Policy | undefined };

/** The change that makes a type so. It replaces all of the type: what it does not name is lost, except a tally. */
export function changeOf(name: string, type: Definition): api.SetRecordType {
  const { revision, schema, policy, keyed, indexes = [], standing } = type;
  // Without the fields that the ledger sets.
  const { holders, readers = [] } = keyed?.private ?? {};
  const privacy = holders && { private: { holders, ...(readers.length > 0 && { readers }) } };
  return {
    name,
    schema,
    ...(revision !== undefined && { revision }),
    ...(policy && { policy }),
    ...(keyed && { keyed: { ...keyed, ...privacy } }),
    ...(indexes.length > 0 && { indexes }),
    ...((hasTally(type) || readers.length > 0) && { tally: true }),
    ...(standing === "suspended" && { standing }),
  };
}
