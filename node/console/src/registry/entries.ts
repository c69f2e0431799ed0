/** The lists of the registry, each fetched once per change for all screens. */

import type { Ledger } from "minidlt/browser";

import { useBlockFeed } from "../ledger/feed.js";
import { useSession } from "../ledger/session.js";
import { useResource } from "../ui/load.js";

type Kind = Parameters<Ledger["entries"]>[0];

/** Signing out reloads the page, so this never outlives a session. */
const cache = new Map<Kind, { readonly changed: number | undefined; readonly list: Promise<unknown> }>();

/** Returns a list that is at least as new as the block `changed`. */
export function entriesAt<K extends Kind>(ledger: Ledger, kind: K, changed: number | undefined) {
  const cached = cache.get(kind);
  if (cached && cached.changed === changed) return cached.list as typeof list;
  const list = ledger.entries(kind);
  cache.set(kind, { changed, list });
  list.catch(() => cache.delete(kind));
  return list;
}

/** Empty until they are loaded. */
export function useEntries<K extends Kind>(kind: K) {
  const { ledger } = useSession();
  const { changed } = useBlockFeed();
  const [loaded] = useResource(() => entriesAt(ledger, kind, changed), [kind, changed]);
  return loaded.state === "ready" ? loaded.value : [];
}

export function useEntryNames(kind: Kind): readonly string[] {
  return useEntries(kind).map(({ name = "" }) => name);
}
