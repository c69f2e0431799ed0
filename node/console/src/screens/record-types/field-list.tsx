/** The fields of a type, one below the other, and the same as JSON. */

import { useRegistry } from "../../registry/registry.js";
import { Checkbox } from "../../ui/inputs.js";
import { JsonField } from "../../ui/json-field.js";
import { FieldRow } from "./field-row.js";
import { type Field, type Fields, KINDS, readSchema, schemaOf, withKeyword } from "./fields.js";

const NEW_FIELD: Field = { name: "", isRequired: true, schema: KINDS.text.schema };

interface FieldListProps {
  /** The name of the type. */
  readonly type: string;
  readonly of: Fields;
  readonly set: (change: Partial<Fields>) => void;
  readonly setSchema: (schema: Readonly<Record<string, unknown>>) => void;
  /** The fields that the key, the states or the indexes name. */
  readonly needed: readonly string[];
}

export function FieldList({ type, of: { fields, rest }, set, setSchema, needed }: FieldListProps) {
  const targets = useRegistry().recordTypes.flatMap(({ name, keyed }) => (keyed && name !== type ? [name] : []));
  // Not one whose name is only being typed.
  const isNeeded = (field: Field) =>
    needed.includes(field.name) && fields.find(({ name }) => name === field.name) === field;
  return (
    <fieldset aria-label="Fields">
      {fields.map((field, at) => (
        <FieldRow
          key={at}
          {...{ field, targets }}
          set={(changed) => set({ fields: fields.with(at, changed) })}
          remove={isNeeded(field) ? undefined : () => set({ fields: fields.toSpliced(at, 1) })}
        />
      ))}
      <div>
        <button type="button" onClick={() => set({ fields: [...fields, NEW_FIELD] })}>
          Add a field
        </button>
      </div>
      <Checkbox
        label="Allow no other fields"
        checked={rest.additionalProperties === false}
        set={(checked) =>
          set({
            // Else no record could have a field that is only required.
            fields: checked ? fields.map((field) => ({ ...field, isOther: false })) : fields,
            rest: withKeyword(rest, "additionalProperties", checked ? false : undefined),
          })
        }
      />
      <JsonField label="JSON Schema" value={schemaOf({ fields, rest })} set={setSchema} read={readSchema} />
    </fieldset>
  );
}
