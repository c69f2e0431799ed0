/** The records of one type: filters, totals and a table. */

import { visible } from "minidlt/browser";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";

import { save } from "../../browser/download.js";
import { type ScreenProps, href } from "../../browser/router.js";
import type { RecordField } from "../../formats/record-fields.js";
import { counted } from "../../formats/words.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { type RecordType, useRecordTypes } from "../../registry/record-types.js";
import { PrivateElsewhere } from "../../signing/foreign-node.js";
import { PeriodStatement } from "../../statements/period.js";
import { Action } from "../../ui/action.js";
import { Mark, Notice, ResourceView } from "../../ui/notice.js";
import { Breaks } from "./breaks.js";
import { columnsOf, otherFields } from "./columns.js";
import { ExportDialog } from "./export.js";
import { Filters } from "./filters.js";
import { type List, MAX_SHOWN, useList } from "./list.js";
import { lineFields, template } from "./sheet.js";
import { PAGE } from "./source.js";
import { RecordTable } from "./table.js";
import { Totals } from "./totals.js";
import { type View, isFiltered, useView, withoutCancelled } from "./view.js";
import "./screen.css";

export function Records({ path: [name = ""] }: ScreenProps) {
  const [types, again] = useRecordTypes();
  const { isAtHome } = useSession().keys;
  return (
    <ResourceView of={types} again={again}>
      {(types) => {
        const type = types.find((type) => type.name === name);
        if (type?.keyed?.private && !isAtHome) return <PrivateElsewhere />;
        if (type) return <OfType key={name} type={type} />;
        return (
          <>
            <h1>Records</h1>
            <Notice>
              There is no record type “{visible(name)}”. <a href={href("record-types")}>See all record types</a>
            </Notice>
          </>
        );
      }}
    </ResourceView>
  );
}

function OfType({ type }: { readonly type: RecordType }) {
  const session = useSession();
  const [view, show] = useView(type.name);
  const list = useList(type, view);
  const fields = useFields(type, list);
  const columns = useMemo(() => columnsOf(fields), [fields]);
  const [exporting, setExporting] = useState<{ readonly lines?: string }>();
  const [title, isKeyed] = [visible(type.title), type.keyed !== undefined];
  const isSuspended = type.standing === "suspended";
  const hasMatch = [type, ...(type.versions?.earlier ?? [])].some(({ keyed }) =>
    keyed?.states?.steps.some(({ match }) => match),
  );
  // After the frame has set its own.
  useEffect(() => void (document.title = `${title} · minidlt`));
  return (
    <>
      <div class="head">
        <h1>
          <bdi>{title}</bdi> {isSuspended && <Mark tone="warn">suspended</Mark>}
        </h1>
        <div class="row record-actions">
          {hasRole(session, "submitter") && !isSuspended && (
            <>
              <a class="button main" href={href("submit", type.name)}>
                New record
              </a>
              <a class="button" href={href("submit", type.name)}>
                Load a sheet
              </a>
            </>
          )}
          {fields.length > 0 && (
            <Action run={async () => save(`${type.name}-template.xlsx`, await template(type))} working="Template">
              Template
            </Action>
          )}
          <button onClick={() => setExporting({})}>Export</button>
          {lineFields(type).map(({ name, title }) => (
            <button key={name} onClick={() => setExporting({ lines: name })}>
              Export {visible(title)}
            </button>
          ))}
          <PeriodStatement type={type.name} />
        </div>
      </div>
      {hasMatch && <Breaks type={type} />}
      <Filters fields={columnsOf(fields, true)} isKeyed={isKeyed} view={view} show={show} />
      <Totals list={list} columns={columns} view={view} show={show} />
      <section class="card record-list" aria-label="Records" aria-busy={list.isPending}>
        <div class="changes" role="status">
          {list.isBehind && <button onClick={list.again}>Show the latest changes</button>}
        </div>
        {list.rows.length > 0 && <RecordTable fields={columns} list={list} view={view} show={show} />}
        <Footer list={list} view={view} />
      </section>
      {isKeyed && (
        <p class="quiet small">
          {view.cancelled && "Totals and exports exclude cancelled records. "}
          Private records are listed if you can read them.{" "}
          <a href={href("ledger", "recordType", type.name)}>The ledger</a> shows every revision.
        </p>
      )}
      {exporting && (
        <ExportDialog
          source={{ user: session.ledger.user, type, selection: withoutCancelled(view) }}
          lines={exporting.lines}
          close={() => setExporting(undefined)}
        />
      )}
    </>
  );
}

/** Those of the schema. If it names none but the key, also those of the first records that were seen. */
function useFields(type: RecordType, { rows }: List): readonly RecordField[] {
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
