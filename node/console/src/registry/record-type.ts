/** A record type with its schema, which lists of record types leave out. */

import { refusals } from "minidlt/browser";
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
