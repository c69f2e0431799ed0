/** Keeps count of what a person cannot see yet, because nobody should sign before they have seen what it does. */

import { createContext } from "preact";
import { useContext, useLayoutEffect, useState } from "preact/hooks";

import type { Resource } from "./load.js";

/** Why something is not there. */
type Reason = Exclude<Resource<unknown>["state"], "ready">;

/** Is told why something is not there. The function that it returns takes this back. */
type Register = (reason: Reason) => () => void;

const PlaceholderContext = createContext<Register>(() => () => undefined);

/** What is in it reports all that it cannot show. */
export const PlaceholderProvider = PlaceholderContext.Provider;

/** Tells whoever wants to know that something is not there, until it is ready. */
export function usePlaceholder(state: Resource<unknown>["state"]): void {
  const register = useContext(PlaceholderContext);
  useLayoutEffect(() => (state === "ready" ? undefined : register(state)), [register, state]);
}

/** Returns why things are not there, an item for each of them, and the function for the provider. */
export function usePlaceholders(): [readonly Reason[], Register] {
  const [all, setAll] = useState<readonly { readonly reason: Reason }[]>([]);
  const [register] = useState(() => (reason: Reason) => {
    const one = { reason };
    setAll((all) => [...all, one]);
    return () => setAll((all) => all.filter((other) => other !== one));
  });
  return [all.map(({ reason }) => reason), register];
}
