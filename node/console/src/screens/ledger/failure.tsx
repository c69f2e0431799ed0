import { type api, refusals } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { useBlockFeed } from "../../ledger/feed.js";
import { Notice, ResourceView } from "../../ui/notice.js";
import { BlockLink } from "../../ui/values.js";
import { type Query, findsAll, pathOf, without } from "./query.js";

const DAY_MS = 86_400_000;

/** Says why a search ended, and what helps. */
export function Failure({
  error,
  query,
  again,
}: {
  readonly error: Error;
  readonly query: Query;
  readonly again: () => void;
}) {
  if (error instanceof refusals.NotIndexed) {
    const { fields = [] } = error.problem as Partial<api.Problem>;
    const day = { ...query, since: new Date(Date.now() - DAY_MS) };
    return (
      <div class="notice warn stack" role="alert">
        <p>
          The ledger is too large to search for {fields.join(", ") || "this"} without an index, and this node has none.
        </p>
        <ul>
          <li>
            <a href={href("ledger", ...pathOf(day))}>Search only the last 24 hours</a>, or choose another time in “More
            filters”.
          </li>
          <li>Add an author, a record type, or a condition on an indexed field.</li>
          <li>Or ask the operator of this node to add {fields[0] ?? "the field"} to “indexes” in its config.yaml.</li>
        </ul>
      </div>
    );
  }
  return <ResourceView of={{ state: "failed", error }} again={again} />;
}

/** Says what to do if nothing was found. */
export function NoMatches({ query }: { readonly query: Query }) {
  const head = useBlockFeed().height;
  const { where = [], from = 0 } = query;
  if (findsAll(query)) {
    return (
      <Notice>
        There are no transactions yet. <a href={href("submit")}>Submit a record</a>
      </Notice>
    );
  }
  if (from > head)
    return (
      <Notice>
        Block {from} does not exist yet. The latest block is <BlockLink height={head} />.
      </Notice>
    );
  // What is said of the block tells why it is empty.
  if (from === query.to && findsAll(without(query, "from", "to"))) return null;
  // Dates such as 2005 look like numbers, but are texts in records.
  const asTexts = where.map(([field, test, value]) => [field, test, String(value)] as const);
  const hasNumbers = where.some(([, , value]) => typeof value !== "string");
  return (
    <Notice>
      Nothing was found{where.length > 1 && ` that meets all ${where.length} conditions above`}. Field names and text
      must match the records exactly.{" "}
      {hasNumbers && (
        <>
          Numbers match only numeric values:{" "}
          <a href={href("ledger", ...pathOf({ ...query, where: asTexts }))}>search for them as text instead</a>
        </>
      )}
    </Notice>
  );
}
