/** The fields that make the key of each record type, for screens that need no more of the registry. */

import type { Ledger } from "minidlt/browser";

import { useBlockFeed } from "../ledger/feed.js";
import { useSession } from "../ledger/session.js";
import { useResource } from "../ui/load.js";

export type Keys = ReadonlyMap<string, readonly string[]>;

export const NO_KEYS: Keys = new Map();

/** A key never changes, so only a type that is not known is asked for. */
const known = new WeakMap<Ledger, Keys>();

/** Returns the keys of these types. Until they have come, or if they do not, records are told without their keys. */
export function useKeys(types: readonly string[]): Keys {
  const { ledger } = useSession();
  const { changed } = useBlockFeed();
  const missing = types.find((type) => known.get(ledger)?.has(type) !== true);
  useResource(async () => {
    if (missing === undefined) return;
    const listed = await ledger.entries("record-types");
    known.set(ledger, new Map(listed.map(({ name, keyed }) => [name, keyed?.key ?? []])));
  }, [ledger, missing, changed]);
  return known.get(ledger) ?? NO_KEYS;
}
