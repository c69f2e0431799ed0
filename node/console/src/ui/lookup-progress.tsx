import { enumerate } from "../formats/words.js";
import { type Lookups, MAX_HITS } from "../ledger/lookups.js";
import { GapNotice } from "./gap-notice.js";
import { Notice } from "./notice.js";

/** Limit: how many of the places are named that were not looked through. */
const NAMED = 4;

/** Says where there may be more than was found, and continues there. */
export function LookupProgress<Hit>({ of }: { readonly of: Lookups<Hit> }) {
  const { hits, open, isRunning, error, further, stop } = of;
  const gaps = <GapNotice of={of.gaps} subject="This list" />;
  if (open.size === 0) return gaps;
  const placeOf = (about: string, read: number) => (read > 0 ? `${about} (${read.toLocaleString()} read)` : about);
  const places = [...new Set([...open].map(([{ about }, read]) => placeOf(about, read)))].sort();
  const named = enumerate([...places.slice(0, NAMED), ...(places.length > NAMED ? ["elsewhere"] : [])]);
  const isFull = hits.length >= MAX_HITS;
  return (
    <>
      {gaps}
      {error && <Notice tone="bad">{error.message}</Notice>}
      <div class={`row small ${isRunning ? "loading" : ""}`}>
        <p class="quiet grows" role="status">
          {isRunning ? "Searching" : "There may be more"} in <bdi>{named}</bdi>
          {isRunning ? " …" : isFull ? `. This list is limited to ${MAX_HITS.toLocaleString()}.` : "."}
        </p>
        {!isFull && <button onClick={isRunning ? stop : further}>{isRunning ? "Stop" : "Search further"}</button>}
      </div>
    </>
  );
}
