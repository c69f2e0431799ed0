/** What a row or a form changes of its record. */

import { type api, visible } from "minidlt/browser";

import { differencesOf } from "../../formats/differences.js";
import type { RecordField } from "../../formats/record-fields.js";
import { innermost } from "../../operations/edit-titles.js";
import { FieldValue } from "../../ui/field-value.js";
import { LineTable, fitsLineTable } from "../../ui/line-table.js";
import { fieldAt } from "./row.js";

interface ChangeListProps {
  readonly of: readonly api.FieldChange[];
  readonly fields: readonly RecordField[];
  /** The record after the changes, for its units. */
  readonly content?: unknown;
  readonly isBrief?: boolean;
}

export function ChangeList({ of: changes, fields, content, isBrief = false }: ChangeListProps) {
  const [first] = differencesOf(changes, fields, content);
  const placeOf = ({ field }: api.FieldChange) => fields.findIndex(({ name }) => name === field);
  return (
    <ul class="bare change-list" aria-label="Changes">
      {changes
        .toSorted((one, other) => placeOf(one) - placeOf(other))
        .flatMap(innermost)
        .map((change) => {
          const { field, title } = fieldAt(fields, placeOf(change) < 0 ? change.field.split(".") : [change.field]);
          const before = { ...first?.before, field, value: change.from };
          const after = { ...first?.after, field, value: change.to };
          if (fitsLineTable({ before, after })) {
            return (
              <li key={change.field}>
                <bdi>{visible(title)}</bdi>:{" "}
                {isBrief ? "changed" : <LineTable {...{ before, after }} Value={ShownValue} />}
              </li>
            );
          }
          return (
            <li key={change.field}>
              <bdi>{visible(title)}</bdi>:{" "}
              <del>
                <ShownValue {...before} isBrief={isBrief} />
              </del>{" "}
              →{" "}
              <ins>
                <ShownValue {...after} isBrief={isBrief} />
              </ins>
            </li>
          );
        })}
    </ul>
  );
}

/** Without links: the records that it names may not be there yet. */
export function ShownValue({ field, ...value }: Parameters<typeof FieldValue>[0]) {
  const { reference, ...plain } = field ?? {};
  return (
    <FieldValue field={reference === undefined ? field : ({ ...plain, kind: "text" } as RecordField)} {...value} />
  );
}
