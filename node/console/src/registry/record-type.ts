/** A record type with its schema, which lists of record types leave out. */

import { type api, refusals } from "minidlt/browser";
import { useRef } from "preact/hooks";

import { useBlockFeed } from "../ledger/feed.js";
import { useSession } from "../ledger/session.js";
import { useResource } from "../ui/load.js";

/** The type with its schema. Nodes tell it one block after the list, as soon as they can prove it. */
export function useRecordType(name: string, revision: number | undefined) {
  const { ledger } = useSession();
  const { blocks } = useBlockFeed();
  const found = useRef<number | undefined>(undefined);
  const load = async () => {
    try {
      const { value } = await ledger.entry("record-types", name);
      found.current = value.revision;
      return value;
    } catch (error) {
      if (error instanceof refusals.NotFound) return undefined;
      throw error;
    }
  };
  return useResource(load, [name, revision, found.current === revision ? 0 : blocks[0]?.height]);
}

/** A type, or a change of one. */
export type Tallied = Pick<api.SetRecordType, "tally"> & Pick<api.ListedRecordType, "tally_since">;

export function hasTally(type: Tallied | undefined): boolean {
  return type?.tally === true || typeof type?.tally_since === "number";
}

type Definition = Omit<api.SetRecordType, "name" | "policy"> & Tallied & { readonly policy?: api.Policy | undefined };

/** The change that makes a type so. It replaces all of the type: what it does not name is lost, except a tally. */
export function changeOf(name: string, type: Definition): api.SetRecordType {
  const { revision, schema, policy, keyed, indexes = [], standing } = type;
  return {
    name,
    schema,
    ...(revision !== undefined && { revision }),
    ...(policy && { policy }),
    ...(keyed && { keyed }),
    ...(indexes.length > 0 && { indexes }),
    ...(hasTally(type) && { tally: true }),
    ...(standing === "suspended" && { standing }),
  };
}
