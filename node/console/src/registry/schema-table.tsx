import { writeJson } from "minidlt/browser";

import { type FieldRow, type Schema, fieldsOf, limitsOf, othersOf } from "../formats/schema.js";
import { Table } from "../ui/table.js";

/** The fields that a schema names, as a table. */
export function SchemaTable({ schema }: { readonly schema: Schema }) {
  const fields = fieldsOf(schema);
  const whole = [...limitsOf(schema), ...moreText(othersOf(schema))];
  return (
    <div class="stack">
      {fields.length === 0 ? <p>{schema === false ? "No record fits." : "Any fields."}</p> : <FieldTable of={fields} />}
      {whole.length > 0 && <p class="small">The whole record: {whole.join("; ")}</p>}
    </div>
  );
}

export function FieldTable({ of }: { readonly of: readonly FieldRow[] }) {
  return (
    <Table
      columns={["Field", "Holds", "Limits"]}
      rows={of.map(({ path, kind, limits, isRequired, description, more }) => ({
        key: path.join("/"),
        cells: [
          <>
            {path.join(" / ")}
            {!isRequired && <span class="quiet small"> (optional)</span>}
          </>,
          <>
            {kind}
            {description && <div class="quiet small">{description}</div>}
          </>,
          // Patterns may be long.
          <span class="lines">{[...limits, ...moreText(more)].join("; ") || "–"}</span>,
        ],
      }))}
    />
  );
}

export function moreText(more: FieldRow["more"]): readonly string[] {
  return more === undefined ? [] : [writeJson(more)];
}
