/** The filters, the totals and the table of some records. */

import { useMemo, useRef } from "preact/hooks";

import type { RecordField } from "../../formats/record-fields.js";
import { counted } from "../../formats/words.js";
import type { RecordType } from "../../registry/record-types.js";
import { ResourceView } from "../../ui/notice.js";
import { columnsOf, otherFields } from "./columns.js";
import { Filters } from "./filters.js";
import { type List, MAX_SHOWN } from "./list.js";
import "./screen.css";
import { PAGE } from "./source.js";
import { RecordTable } from "./table.js";
import { Totals } from "./totals.js";
import { type View, isFiltered } from "./view.js";

interface ListingProps {
  readonly fields: readonly RecordField[];
  readonly list: List;
  readonly view: View;
  readonly show: (view: View) => void;
}

export function Listing({ fields, list, view, show }: ListingProps) {
  const columns = useMemo(() => columnsOf(fields), [fields]);
  const isKeyed = list.scan.source.type.keyed !== undefined;
  return (
    <>
      <Filters fields={columnsOf(fields, true)} isKeyed={isKeyed} view={view} show={show} />
      <Totals list={list} columns={columns} view={view} show={show} />
      <section class="card record-list" aria-label="Records" aria-busy={list.isPending}>
        <div class="changes" role="status">
          {list.isBehind && <button onClick={list.again}>Show the latest changes</button>}
        </div>
        {list.rows.length > 0 && <RecordTable fields={columns} list={list} view={view} show={show} />}
        <Footer list={list} view={view} />
      </section>
    </>
  );
}

/** Those of the schema. If it names none but the key, also those of the first records that were seen. */
export function useFields(type: RecordType, { rows }: List): readonly RecordField[] {
  const seen = useRef(rows);
  if (seen.current.length === 0) seen.current = rows;
  return useMemo(() => {
    if (type.fields.some(({ isKey }) => !isKey)) return type.fields;
    return [
      ...type.fields,
      ...otherFields(
        type.fields,
        seen.current.map(({ content }) => content),
      ),
    ];
  }, [type, seen.current.length > 0]);
}

function Footer({ list, view }: { readonly list: List; readonly view: View }) {
  const { scan, rows, wanted, more, again } = list;
  const { state, error, cost } = scan;
  if (error) return <ResourceView of={{ state: "failed", error }} again={again} />;
  if (state === "complete" && rows.length === 0) {
    return (
      <p class="quiet empty">{isFiltered(view) ? "No records match these filters." : "There are no records yet."}</p>
    );
  }
  if (state === "complete" && rows.length <= wanted) return null;
  const count = Math.min(rows.length, wanted);
  const [isReading, isFull] = [state === "reading", count === wanted];
  const records = counted(count, "record");
  return (
    <div class={`row ${isReading && count === 0 ? "loading" : ""}`}>
      {count < MAX_SHOWN && (
        <button onClick={() => (isReading ? scan.pause() : more())}>
          {isReading ? "Stop" : isFull ? "Show more" : "Continue"}
        </button>
      )}
      <span class="quiet small">
        {isFull && view.sort && `The first ${records} in this order.`}
        {isFull && !view.sort && (scan.source.type.keyed ? `The first ${records}, by key.` : `The newest ${records}.`)}
        {count === MAX_SHOWN && " To see the rest, add a filter or export them."}
        {!isFull &&
          `${isReading ? "Searching, step" : "Stopped at step"} ${(Math.floor(cost / PAGE) + 1).toLocaleString()}: ${records} so far.`}
        {!isFull &&
          view.filters.some(({ test }) => test === "contains") &&
          " “Is” and “begins with” are faster than “contains”."}
      </span>
    </div>
  );
}
