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

/** Like `useResource`, and fetches again when `news` changes. News does not cut a request short. */
export function useLiveResource<Value>(
  load: (signal: AbortSignal) => Promise<Value>,
  inputs: Inputs,
  news: unknown,
): [Resource<Value>, () => void] {
  const last = useRef({ news, isDone: false });
  const [loaded, again] = useResource((signal) => {
    last.current = { news, isDone: false };
    const request = last.current;
    return load(signal).finally(() => (request.isDone = true));
  }, inputs);
  useEffect(() => {
    if (last.current.isDone && last.current.news !== news) again();
  }, [news, loaded]);
  return [loaded, again];
}

export function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
