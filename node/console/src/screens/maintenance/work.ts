/** Work that a node does. It continues when another screen is shown, and what came of it is there afterwards. */

import { useLayoutEffect, useState } from "preact/hooks";

import { asError } from "../../ui/load.js";

export type Work<Result> =
  | { readonly state: "none" }
  /** `since` is in milliseconds since 1970. */
  | { readonly state: "running"; readonly since: number }
  | { readonly state: "done"; readonly at: number; readonly result: Result }
  | { readonly state: "failed"; readonly at: number; readonly error: Error };

const all = new Map<string, Work<unknown>>();
const changes = new EventTarget();

/** Returns how the work of this name stands, and the function that begins it. */
export function useWork<Result>(name: string): [Work<Result>, (work: () => Promise<Result>) => void] {
  const [, redraw] = useState({});
  useLayoutEffect(() => {
    const follow = () => redraw({});
    changes.addEventListener(name, follow);
    return () => changes.removeEventListener(name, follow);
  }, [name]);
  const begin = (work: () => Promise<Result>) => {
    const set = (state: Work<Result>) => {
      all.set(name, state);
      changes.dispatchEvent(new Event(name));
    };
    set({ state: "running", since: Date.now() });
    work().then(
      (result) => set({ state: "done", at: Date.now(), result }),
      (error: unknown) => set({ state: "failed", at: Date.now(), error: asError(error) }),
    );
  };
  return [(all.get(name) ?? { state: "none" }) as Work<Result>, begin];
}
