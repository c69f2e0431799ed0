/** What a row or a form changes of its record. */

import { type api, visible } from "minidlt/browser";

import type { RecordField } from "../../formats/record-fields.js";
import { innermost } from "../../operations/edit-titles.js";
import { FieldValue } from "../../ui/field-value.js";
import { fieldAt } from "./row.js";

interface ChangeListProps {
  readonly of: readonly api.FieldChange[];
  readonly fields: readonly RecordField[];
  readonly isBrief?: boolean;
}

export function ChangeList({ of: changes, fields, isBrief = false }: ChangeListProps) {
  const placeOf = ({ field }: api.FieldChange) => fields.findIndex(({ name }) => name === field);
  return (
    <ul class="bare change-list" aria-label="Changes">
      {changes
        .toSorted((one, other) => placeOf(one) - placeOf(other))
        .flatMap(innermost)
        .map((change) => {
          const { field, title } = fieldAt(fields, placeOf(change) < 0 ? change.field.split(".") : [change.field]);
          return (
            <li key={change.field}>
              <bdi>{visible(title)}</bdi>:{" "}
              <del>
                <ShownValue field={field} value={change.from} isBrief={isBrief} />
              </del>{" "}
              →{" "}
              <ins>
                <ShownValue field={field} value={change.to} isBrief={isBrief} />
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
