/** The records of one type: filters, totals and a table. */

import { visible } from "minidlt/browser";
import { useEffect, useState } from "preact/hooks";

import { save } from "../../browser/download.js";
import { type ScreenProps, href } from "../../browser/router.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { type RecordType, useRecordTypes } from "../../registry/record-types.js";
import { PrivateElsewhere } from "../../signing/foreign-node.js";
import { PeriodStatement } from "../../statements/period.js";
import { Action } from "../../ui/action.js";
import { Mark, Notice, ResourceView } from "../../ui/notice.js";
import { Breaks } from "./breaks.js";
import { ExportDialog } from "./export.js";
import { useList } from "./list.js";
import { Listing, useFields } from "./listing.js";
import { lineFields, template } from "./sheet.js";
import { UntypedRecords } from "./untyped.js";
import { useView, withoutCancelled } from "./view.js";

export function Records({ path: [name = ""] }: ScreenProps) {
  const [types, again] = useRecordTypes();
  const { isAtHome } = useSession().keys;
  if (name === "") {
    return (
      <>
        <h1>Records without a type</h1>
        <UntypedRecords />
      </>
    );
  }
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
      <Listing {...{ fields, list, view, show }} />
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
