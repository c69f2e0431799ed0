/** Keeps count of what a person cannot see yet, because nobody should sign before they have seen what it does. */

import { createContext } from "preact";
import { useContext, useLayoutEffect, useState } from "preact/hooks";

import type { Loaded } from "./load.js";

/** Why something is not there. */
type Reason = Exclude<Loaded<unknown>["state"], "ready">;

/** Is told why something is not there. The function that it returns takes this back. */
type Tell = (reason: Reason) => () => void;

const UnseenContext = createContext<Tell>(() => () => undefined);

/** What is in it tells of all that it cannot show. */
export const UnseenProvider = UnseenContext.Provider;

/** Tells whoever wants to know that something is not there, until it is ready. */
export function useTellUnseen(state: Loaded<unknown>["state"]): void {
  const tell = useContext(UnseenContext);
  useLayoutEffect(() => (state === "ready" ? undefined : tell(state)), [tell, state]);
}

/** Returns why things are not there, an item for each of them, and the function for the provider. */
export function useUnseen(): [readonly Reason[], Tell] {
  const [all, setAll] = useState<readonly { readonly reason: Reason }[]>([]);
  const [tell] = useState(() => (reason: Reason) => {
    const one = { reason };
    setAll((all) => [...all, one]);
    return () => setAll((all) => all.filter((other) => other !== one));
  });
  return [all.map(({ reason }) => reason), tell];
}
