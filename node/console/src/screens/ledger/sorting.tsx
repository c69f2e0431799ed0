import { counted } from "../../formats/words.js";

interface SortingProps {
  readonly isSorted: boolean;
  readonly isNewestFirst: boolean;
  /** How many transactions are in the table. */
  readonly count: number;
  /** Fetches more, if there may be more. */
  readonly more: (() => void) | undefined;
}

/** Says in which order the table is, and of what. It is always there, so that the table stays where it is. */
export function Sorting({ isSorted, isNewestFirst, count, more }: SortingProps) {
  return (
    <p class="quiet small sorting" role="status">
      {!isSorted && `Showing the ${isNewestFirst ? "newest" : "oldest"} first. Click a column heading to sort.`}
      {isSorted && more === undefined && "All results are sorted."}
      {isSorted && more !== undefined && (
        <>
          Only the {counted(count, "transaction")} in the table are sorted. There are more results.{" "}
          <button type="button" class="plain" onClick={more}>
            Load more
          </button>
        </>
      )}
    </p>
  );
}
