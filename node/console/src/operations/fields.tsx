/** What is new in the fields of a record type. */

import { writeJson } from "minidlt/browser";

import type { FieldRow, Schema } from "../formats/schema.js";
import { type FieldChange, compareFields } from "../formats/schema-changes.js";
import { counted } from "../formats/words.js";
import { useRecordType } from "../registry/record-types.js";
import { FieldTable, moreText } from "../registry/schema-table.js";
import { More } from "../ui/more.js";
import { ResourceView, Mark } from "../ui/notice.js";
import { Table } from "../ui/table.js";

interface FieldChangesProps {
  readonly type: string;
  /** That of the type now. */
  readonly revision: number;
  readonly then: Schema;
}

/** Compares a schema with that of the type now, which lists of record types leave out. */
export function FieldChanges({ type, revision, then }: FieldChangesProps) {
  const [entry, again] = useRecordType(type, revision);
  return (
    <ResourceView of={entry} again={again}>
      {(now) => <Changes now={now.schema} then={then} />}
    </ResourceView>
  );
}

function Changes({ now, then }: { readonly now: Schema; readonly then: Schema }) {
  const { same, changed } = compareFields(now, then);
  const fields = same.filter(({ path }) => path.length > 0);
  return (
    <>
      {changed.length > 0 && <Table columns={["Field", "Now", "Afterwards"]} rows={changed.map(rowOf)} />}
      {fields.length > 0 ? (
        <More title={`${counted(fields.length, "field")} without a change`}>{() => <FieldTable of={fields} />}</More>
      ) : (
        changed.length === 0 && <p>Its fields do not change.</p>
      )}
    </>
  );
}

function rowOf({ now, then }: FieldChange) {
  const { path = [] } = then ?? now ?? {};
  const [tone, word] =
    then === undefined ? (["bad", "gone"] as const) : now ? (["warn", "changed"] as const) : (["good", "new"] as const);
  return {
    key: writeJson(path),
    cells: [
      <>
        {path.join(" / ") || "The whole record"} <Mark tone={tone}>{word}</Mark>
      </>,
      <Constraints of={now} beside={then} />,
      <Constraints of={then} beside={now} />,
    ],
  };
}

interface ConstraintsProps {
  readonly of: FieldRow | undefined;
  readonly beside: FieldRow | undefined;
}

/** What is asked of a field, so that one sees in what it differs. */
function Constraints({ of, beside }: ConstraintsProps) {
  if (of === undefined) return <>–</>;
  const { description, schema } = of;
  const text = wordsOf(of, beside);
  const isToldApart = beside === undefined || text !== wordsOf(beside, of) || description !== beside.description;
  return (
    <>
      <span class="lines">{isToldApart ? text : writeJson(schema)}</span>
      {description && <div class="quiet small">{description}</div>}
    </>
  );
}

function wordsOf({ kind, limits, more, isRequired }: FieldRow, beside?: FieldRow): string {
  const isNowRequired = isRequired && beside?.isRequired === false;
  const presence = isRequired ? (isNowRequired ? ["required"] : []) : ["optional"];
  return [kind, ...limits, ...moreText(more), ...presence].join("; ");
}
