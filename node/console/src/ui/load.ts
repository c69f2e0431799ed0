import { type Inputs, useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";

/** What is being fetched, and what has come of it. */
export type Resource<Value> =
  | { readonly state: "loading" }
  | { readonly state: "ready"; readonly value: Value }
  | { readonly state: "failed"; readonly error: Error };

/**
 * Fetches something when a component appears, and again when one of `inputs` changes. What was there stays until then.
 *
 * @returns what there is, and a function that fetches it again
 */
export function useResource<Value>(
  load: (signal: AbortSignal) => Promise<Value>,
  inputs: Inputs,
): [Resource<Value>, () => void] {
  const [loaded, setLoaded] = useState<Resource<Value>>({ state: "loading" });
  const [round, setRound] = useState(0);
  // At once, and not after the next frame, which would show that it loads.
  useLayoutEffect(() => {
    const end = new AbortController();
    load(end.signal).then(
      (value) => end.signal.aborted || setLoaded({ state: "ready", value }),
      (error: unknown) => end.signal.aborted || setLoaded({ state: "failed", error: asError(error) }),
    );
    return () => end.abort();
  }, [...inputs, round]);
  return [loaded, () => setRound((round) => round + 1)];
}

/** Like `useResource`, and fetches again when `trigger` changes, without aborting a running request. */
export function useLiveResource<Value>(
  load: (signal: AbortSignal) => Promise<Value>,
  inputs: Inputs,
  trigger: unknown,
): [Resource<Value>, () => void] {
  const last = useRef({ trigger, isDone: false });
  const [loaded, again] = useResource((signal) => {
    last.current = { trigger, isDone: false };
    const request = last.current;
    return load(signal).finally(() => (request.isDone = true));
  }, inputs);
  useEffect(() => {
    if (last.current.isDone && last.current.trigger !== trigger) again();
  }, [trigger, loaded]);
  return [loaded, again];
}

/** Keeps the last value when reloading fails. */
export function useLastReady<Value>(loaded: Resource<Value>): Resource<Value> {
  const last = useRef(loaded);
  if (loaded.state === "ready" || last.current.state !== "ready") last.current = loaded;
  return last.current;
}

export function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
