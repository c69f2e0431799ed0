/** What users are called. That is not on the ledger, so no block reports a change. */

import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect, useMemo } from "preact/hooks";

import { useResource } from "../ui/load.js";
import { useSession } from "./session.js";

/** The polling interval. So long may a name be shown after it was erased. */
const PAUSE_MS = 30_000;

interface DisplayNames {
  /** By `name@organisation`. */
  readonly names: ReadonlyMap<string, string>;
  /** Fetches them at once. */
  readonly again: () => void;
}

const NONE: DisplayNames = { names: new Map(), again: () => undefined };
const DisplayNamesContext = createContext(NONE);

export function useDisplayNames(): DisplayNames {
  return useContext(DisplayNamesContext);
}

export function DisplayNamesProvider({ children }: { readonly children: ComponentChildren }) {
  const { ledger } = useSession();
  const [loaded, again] = useResource(() => ledger.displayNames(), []);
  useEffect(() => {
    const timer = setTimeout(again, PAUSE_MS);
    return () => clearTimeout(timer);
  }, [loaded]);
  // Without them, identities are shown alone.
  const value = useMemo(() => ({ names: loaded.state === "ready" ? loaded.value : NONE.names, again }), [loaded]);
  return <DisplayNamesContext.Provider value={value}>{children}</DisplayNamesContext.Provider>;
}
