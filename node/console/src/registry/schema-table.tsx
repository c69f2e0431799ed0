import { writeJson } from "minidlt/browser";

import { type FieldRow, type Schema, fieldsOf, limitsOf, othersOf } from "../formats/schema.js";
import { inlined } from "../formats/schema-references.js";
import { More } from "../ui/more.js";
import { Table } from "../ui/table.js";

/** Limit: more characters than this about the whole record are shown when one asks for them. */
const LONGEST = 500;

/** The fields that a schema names, as a table. */
export function SchemaTable({ schema: written }: { readonly schema: Schema }) {
  const schema = inlined(written);
  const fields = fieldsOf(schema);
  const whole = [...limitsOf(schema), ...moreText(othersOf(schema))].join("; ");
  const said = <p class="small lines">The whole record: {whole}</p>;
  return (
    <div class="stack">
      {fields.length > 0 && <FieldTable of={fields} />}
      {fields.length === 0 && !othersOf(schema) && (
        <p>{schema === false ? "No record can match this schema." : "Any fields are allowed."}</p>
      )}
      {whole.length > LONGEST ? <More title="Other schema constraints">{() => said}</More> : whole && said}
    </div>
  );
}

export function FieldTable({ of }: { readonly of: readonly FieldRow[] }) {
  return (
    <Table
      columns={["Field", "Data type", "Constraints"]}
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
