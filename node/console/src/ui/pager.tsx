import { useState } from "preact/hooks";

interface PagerProps {
  /** How many items there are in all. */
  readonly count: number;
  /** How many stand on a page. */
  readonly size: number;
  /** The first one of the page that is shown, from 0. */
  readonly first: number;
  readonly show: (first: number) => void;
}

/** Leads through a long list. It is not there if one page holds all. */
export function Pager({ count, size, first, show }: PagerProps) {
  if (count <= size) return null;
  const end = Math.min(first + size, count);
  return (
    <div class="row">
      <button type="button" disabled={first === 0} onClick={() => show(Math.max(0, first - size))}>
        Previous
      </button>
      <span class="quiet small" role="status">
        {(first + 1).toLocaleString()} to {end.toLocaleString()} of {count.toLocaleString()}
      </span>
      <button type="button" disabled={end === count} onClick={() => show(end)}>
        Next
      </button>
    </div>
  );
}

/** Returns the items of the page that is shown, the pager for them, and the place of the first. The list may shrink. */
export function usePage<Item>(items: readonly Item[], size: number) {
  const [wanted, show] = useState(0);
  const first = wanted < items.length ? wanted : 0;
  return [items.slice(first, first + size), <Pager count={items.length} {...{ size, first, show }} />, first] as const;
}
