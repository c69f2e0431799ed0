/** The screen "Ledger": the newest transactions, and the search for others. */

import { useEffect, useMemo, useRef, useState } from "preact/hooks";

import { type Path, type ScreenProps, href } from "../../browser/router.js";
import { counted } from "../../formats/words.js";
import { useBlockFeed } from "../../ledger/feed.js";
import { useNodeStatus } from "../../ledger/status.js";
import { PeriodStatement } from "../../statements/period.js";
import { BlockFacts } from "./block-facts.js";
import { Columns } from "./columns.js";
import { ExportDialog } from "./export-dialog.js";
import { Failure, NoMatches } from "./failure.js";
import { type Findings, useFindings } from "./finder.js";
import { newerThan } from "./new-matches.js";
import { NewestBlocks } from "./newest-blocks.js";
import { type Query, queryOf, pathOf } from "./query.js";
import { AUTHOR, type Order, defaultColumns, fieldsOf, rowsOf, sorted } from "./rows.js";
import "./screen.css";
import { SearchBar } from "./search-bar.js";
import { Sorting } from "./sorting.js";
import { Table } from "./table.js";

/** So many records of one transaction stand in the table. */
const RECORDS_OF_ONE = 10;

export function LedgerScreen({ path }: ScreenProps) {
  const { status } = useNodeStatus();
  const [query, change] = useQuery(path);
  const [findings, more, again] = useFindings(query);
  const [chosen, setOrder] = useState<Order>();
  const [isExporting, setExporting] = useState(false);
  const { found, state } = findings;
  const rows = useMemo(() => found.flatMap((one) => rowsOf(one, RECORDS_OF_ONE)), [found]);
  const fields = useMemo(() => fieldsOf(rows), [rows]);
  const columns = query.columns ?? defaultColumns(fields);
  const order = chosen && (chosen.column === AUTHOR || columns.includes(chosen.column)) ? chosen : undefined;
  const shown = useMemo(() => (order ? sorted(rows, order) : rows), [rows, order]);
  const indexed = status.indexes.fields.map(({ field }) => field);
  const isBlock = query.from !== undefined && query.from === query.to;
  const sort = (column: Order["column"]) => {
    setOrder(
      order?.column !== column
        ? { column, isFalling: true }
        : order.isFalling
          ? { column, isFalling: false }
          : undefined,
    );
  };
  const sortByTime = () => {
    setOrder(undefined);
    if (order === undefined) change({ ...query, newest: query.newest === false });
  };
  // It may be long, and each new block comes by here.
  const table = useMemo(() => {
    const isNewestFirst = query.newest !== false;
    return <Table {...{ rows: shown, columns, order, isNewestFirst, sort, sortByTime }} />;
  }, [shown, query, order]);
  const newOnes = <NewMatchesButton query={query} covered={findings.covered} show={again} />;
  return (
    <>
      <div class="head">
        <h1>Ledger</h1>
        <div class="row">
          <Columns fields={fields} chosen={columns} choose={(columns) => change({ ...query, columns })} />
          <button disabled={found.length === 0} onClick={() => setExporting(true)}>
            Export
          </button>
          {query.recordType !== undefined && <PeriodStatement key={query.recordType} type={query.recordType} />}
        </div>
      </div>
      {!isBlock && <NewestBlocks />}
      <SearchBar query={query} indexed={indexed} fields={fields} />
      {isBlock && <BlockFacts height={query.from ?? 0} />}
      {found.length === 0 && newOnes}
      {found.length > 0 && (
        <section class="card found" aria-label="Transactions">
          {newOnes}
          <Sorting
            isSorted={order !== undefined}
            isNewestFirst={query.newest !== false}
            count={found.length}
            more={state === "complete" ? undefined : more}
          />
          {table}
        </section>
      )}
      <Rest findings={findings} more={more} isAutomatic={order === undefined} />
      {state === "complete" && found.length === 0 && <NoMatches query={query} />}
      {findings.error && <Failure error={findings.error} query={query} again={again} />}
      {isExporting && (
        <ExportDialog
          query={query}
          found={found}
          isComplete={state === "complete"}
          columns={columns}
          close={() => setExporting(false)}
        />
      )}
    </>
  );
}

/** Returns what the address asks for, and a function that changes it without a new step in the browser's history. */
function useQuery(path: Path): [Query, (query: Query) => void] {
  const [changed, setChanged] = useState<{ readonly path: Path; readonly query: Query }>();
  const given = useMemo(() => queryOf(path), [path]);
  const change = (query: Query) => {
    history.replaceState(null, "", href("ledger", ...pathOf(query)));
    setChanged({ path, query });
  };
  return [changed?.path === path ? changed.query : given, change];
}

/** Says that there are new transactions. The table changes only when the reader wants it. */
function NewMatchesButton({ query, covered, show }: { query: Query; covered: number; show: () => void }) {
  const { count, isLeast } = newerThan(covered, useBlockFeed(), query);
  return (
    <div class="newer" role="status">
      {count > 0 && (
        <button onClick={show}>
          {count.toLocaleString()}
          {isLeast && " or more"} new · show
        </button>
      )}
    </div>
  );
}

/** Continues when the reader comes to the end of the table. */
function Rest({ findings, more, isAutomatic }: { findings: Findings; more: () => void; isAutomatic: boolean }) {
  const place = useRef<HTMLButtonElement>(null);
  const { state, found } = findings;
  useEffect(() => {
    if (!isAutomatic || state !== "paused" || !place.current) return;
    const watch = new IntersectionObserver(([entry]) => entry?.isIntersecting && more(), { rootMargin: "300px" });
    watch.observe(place.current);
    return () => watch.disconnect();
  }, [isAutomatic, state, found]);
  if (state === "searching")
    return <p class="quiet loading">{found.length > 0 ? "Searching for more …" : "Searching …"}</p>;
  if (state === "paused") {
    return (
      <div class="row">
        <button ref={place} onClick={more}>
          Show more
        </button>
      </div>
    );
  }
  if (state !== "complete" || found.length === 0) return null;
  return <p class="quiet small">End of results: {counted(found.length, "transaction")}.</p>;
}
