/** Many questions to the node whose answers come in pages: a few at a time, within a bound, and further on request. */

import type { api } from "minidlt/browser";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";

import { asError } from "../ui/load.js";
import { WITH_GAPS, gapsOf, mergeGaps } from "./gaps.js";
import { AT_ONCE } from "./parallel.js";
import { type Parameters, withQuery } from "./queries.js";
import { NodeProblem, get } from "./requests.js";

/** Limit: most requests until the person asks for more. */
const REQUESTS = 60;
/** Looking further ends when so many more were found. */
const ENOUGH = 20;
/** Limit: with so many found, no more is asked for. */
export const MAX_HITS = 1000;

/** One request, and the way to continue after it. */
export interface Lookup<Hit> {
  /** What it looks through, in words. */
  readonly about: string;
  readonly ask: (signal: AbortSignal) => Promise<{
    readonly hits: readonly Hit[];
    /** How many items it has looked through, if that is known. */
    readonly read?: number;
    readonly gaps?: api.Gaps | undefined;
    readonly next?: Lookup<Hit>["ask"] | undefined;
  }>;
}

export interface Progress<Hit> {
  readonly hits: readonly Hit[];
  /** Those that are not through yet, each with how much it has read. */
  readonly open: ReadonlyMap<Lookup<Hit>, number>;
  /** Those that have not answered once. */
  readonly unanswered: ReadonlySet<Lookup<Hit>>;
  readonly isRunning: boolean;
  readonly gaps?: api.Gaps | undefined;
  readonly error?: Error | undefined;
}

export interface Lookups<Hit> extends Progress<Hit> {
  readonly further: () => void;
  readonly stop: () => void;
}

/** Asks each for its first page, and again with `trigger`, unless the person has looked further. */
export function useLookups<Hit>(lookups: readonly Lookup<Hit>[], trigger?: unknown): Lookups<Hit> {
  const [progress, show] = useState(() => new LookupRunner(lookups, () => undefined).progress(true));
  const [told, tell] = useState(trigger);
  const runner = useRef<LookupRunner<Hit>>(undefined);
  useLayoutEffect(() => {
    const isFirst = runner.current === undefined;
    // What is shown stays until all that is new is there.
    const begun = new LookupRunner(lookups, (now) => (isFirst || begun.wentFurther || !now.isRunning) && show(now));
    runner.current = begun;
    void begun.run(false);
    return () => begun.end();
  }, [lookups, told]);
  useEffect(() => {
    if (!runner.current?.isRunning && !runner.current?.wentFurther) tell(trigger);
  }, [trigger, progress]);
  return { ...progress, further: () => void runner.current?.run(true), stop: () => runner.current?.stop() };
}

export class LookupRunner<Hit> {
  readonly #hits: Hit[] = [];
  /** In the order of their turns. */
  readonly #open: Map<Lookup<Hit>, { readonly ask: Lookup<Hit>["ask"]; readonly read: number }>;
  readonly #unanswered: Set<Lookup<Hit>>;
  #round = new AbortController();
  #error: Error | undefined;
  #gaps: api.Gaps | undefined;
  isRunning = false;
  wentFurther = false;

  constructor(
    lookups: readonly Lookup<Hit>[],
    private show: (progress: Progress<Hit>) => void,
  ) {
    this.#open = new Map(lookups.map((lookup) => [lookup, { ask: lookup.ask, read: 0 }]));
    this.#unanswered = new Set(lookups);
  }

  progress(isRunning = this.isRunning): Progress<Hit> {
    const open = new Map([...this.#open].map(([lookup, { read }]) => [lookup, read]));
    return {
      hits: [...this.#hits],
      open,
      unanswered: new Set(this.#unanswered),
      isRunning,
      error: this.#error,
      gaps: this.#gaps,
    };
  }

  async run(isFurther: boolean): Promise<void> {
    if (this.isRunning) return;
    [this.isRunning, this.wentFurther, this.#error, this.#round] = [true, isFurther, undefined, new AbortController()];
    this.show(this.progress());
    const { signal } = this.#round;
    const enough = Math.min(isFurther ? this.#hits.length + ENOUGH : Infinity, MAX_HITS);
    const queue = [...this.#open.keys()];
    let left = REQUESTS;
    const worker = async () => {
      while (!signal.aborted && this.#hits.length < enough && queue[0] && left-- > 0) {
        const lookup = queue.shift()!;
        if ((await this.#ask(lookup, signal)) && isFurther) queue.push(lookup);
        this.show(this.progress());
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, worker));
    this.isRunning = false;
    this.show(this.progress());
  }

  /** Returns whether there is a next page. After a failure, the lookup stays where it was. */
  async #ask(lookup: Lookup<Hit>, signal: AbortSignal): Promise<boolean> {
    const before = this.#open.get(lookup)!;
    try {
      const { hits, read = 0, next, gaps } = await before.ask(signal);
      this.#gaps = mergeGaps(this.#gaps, gaps);
      this.#hits.push(...hits);
      this.#unanswered.delete(lookup);
      this.#open.delete(lookup);
      if (next) this.#open.set(lookup, { ask: next, read: before.read + read });
      return next !== undefined;
    } catch (error) {
      if (!signal.aborted) this.#error = asError(error);
      return false;
    }
  }

  stop(): void {
    this.#round.abort();
  }

  end(): void {
    this.show = () => undefined;
    this.stop();
  }
}

/** Asks a route whose pages follow each other by `next` and `after`. */
export function pagesOf<Page extends { readonly next?: string | null; readonly gaps?: api.Gaps }, Hit>(
  path: string,
  parameters: Parameters,
  pick: (page: Page) => { readonly hits: readonly Hit[]; readonly read?: number },
): Lookup<Hit>["ask"] {
  return async (signal) => {
    const page = await get<Page>(withQuery(path, { ...parameters, ...WITH_GAPS }), signal);
    const next = page.next ? { ...parameters, after: page.next } : undefined;
    return { ...pick(page), gaps: gapsOf(page), next: next && pagesOf(path, next, pick) };
  };
}

/** Asks for the public and private records of a type that meet conditions. There are none if the user may read none. */
export function recordPages<Hit>(
  type: string,
  parameters: Parameters,
  hitOf: (record: api.KeyedRecord) => Hit | undefined,
): Lookup<Hit>["ask"] {
  const ask = pagesOf(`/v1/records/${type}`, { ...parameters, private: true }, ({ records }: api.RecordPage) => ({
    hits: records.map(hitOf).filter((hit): hit is Hit => hit !== undefined),
    read: parameters.where ? 0 : records.length,
  }));
  return (signal) =>
    ask(signal).catch((error: unknown) => {
      if (error instanceof NodeProblem && error.problem.status === 403) return { hits: [] };
      throw error;
    });
}
