import { type api, writeJson } from "minidlt/browser";
import { useState } from "preact/hooks";

import { isSameSchema } from "../../formats/schema-changes.js";
import { useNodeStatus } from "../../ledger/status.js";
import { KeyFacts, keyFacts } from "../../registry/key-rules.js";
import { isMeetable } from "../../registry/policy.js";
import { PolicyBuilder } from "../../registry/policy-builder.js";
import { changeOf, hasTally } from "../../registry/record-type.js";
import { useRegistry } from "../../registry/registry.js";
import { Form, NameField } from "../../signing/form.js";
import { JsonField } from "../../ui/json-field.js";
import { FieldRow } from "./field-row.js";
import { type Field, KINDS, fieldsOf, orderedSchemaOf, readSchema, schemaOf, without } from "./fields.js";

interface SetRecordTypeProps {
  /** The type that is changed. Left out for a new one. */
  readonly entry?: api.RecordType & { readonly name: string };
  readonly close: () => void;
}

/** The version of the rules that allows `x-order` and tallies. */
const LATER_RULES = 3;

const NEW_FIELD: Field = { name: "", isRequired: true, schema: KINDS.text.schema };

export function SetRecordType({ entry, close }: SetRecordTypeProps) {
  const registry = useRegistry();
  const { status } = useNodeStatus();
  const [name, setName] = useState(entry?.name ?? "");
  const given = entry?.schema ?? { type: "object" };
  const [edited, setEdited] = useState(() => fieldsOf(typeof given === "boolean" ? {} : given));
  const [policy, setPolicy] = useState<api.Policy | undefined>(entry?.policy);
  const [tally, setTally] = useState(hasTally(entry));
  const { fields, rest } = edited;
  const setFields = (fields: readonly Field[]) => setEdited({ fields, rest });
  const isTaken = entry === undefined && registry.recordTypes.some((other) => other.name === name);
  // New ones have no name yet.
  const names = fields.map(({ name }) => name).filter(Boolean);
  const isTwice = new Set(names).size < names.length;
  const isSame =
    entry !== undefined &&
    isSameSchema(schemaOf(edited), entry.schema) &&
    writeJson(policy) === writeJson(entry.policy) &&
    tally === hasTally(entry);
  const canBeSigned = policy === undefined || isMeetable(policy, "record-type", registry);
  const hasLaterRules = (status?.rules.version ?? 0) >= LATER_RULES;
  const schema = hasLaterRules ? orderedSchemaOf(edited) : schemaOf(edited);
  const set_record_type = changeOf(name, { ...entry, schema, policy, tally });
  const kept = keyFacts(entry ?? {});
  return (
    <Form
      title={entry ? `Change record type ${name}` : "Make a record type"}
      submit={entry ? "Change" : "Make"}
      isReady={!isTaken && !isTwice && canBeSigned}
      isSame={isSame}
      operation={{ change: { set_record_type } }}
      close={close}
    >
      {entry ? (
        <p class="quiet">Records that are on the ledger stay as they are.</p>
      ) : (
        <NameField label="Name" value={name} set={setName} />
      )}
      {isTaken && <p role="status">There is a record type of this name. Open it to change it.</p>}
      <fieldset>
        <legend>Fields</legend>
        {fields.map((field, at) => (
          <FieldRow
            key={at}
            field={field}
            set={(changed) => setFields(fields.with(at, changed))}
            remove={() => setFields(fields.toSpliced(at, 1))}
          />
        ))}
        <div>
          <button type="button" onClick={() => setFields([...fields, NEW_FIELD])}>
            Add a field
          </button>
        </div>
        {isTwice && <p role="status">Two fields have the same name.</p>}
        <label class="check">
          <input
            type="checkbox"
            checked={rest.additionalProperties === false}
            onChange={({ currentTarget: { checked } }) => {
              const others = without(rest, "additionalProperties");
              // Else no record could have a field that is only required.
              const described = checked ? fields.map((field) => ({ ...field, isOther: false })) : fields;
              setEdited({ fields: described, rest: checked ? { ...others, additionalProperties: false } : others });
            }}
          />
          Records have no other fields
        </label>
        <JsonField
          label="JSON Schema"
          value={schemaOf(edited)}
          set={(schema) => setEdited(fieldsOf(schema))}
          read={readSchema}
        />
      </fieldset>
      <label class="check">
        <input
          type="checkbox"
          checked={policy !== undefined}
          onChange={({ currentTarget: { checked } }) => setPolicy(checked ? { majority: "admin" } : undefined)}
        />
        Each record needs certain signatures; its author's counts, too
      </label>
      {policy && <PolicyBuilder label="Who has to sign" use="record-type" value={policy} set={setPolicy} />}
      {hasLaterRules && (
        <label class="check">
          <input
            type="checkbox"
            checked={tally}
            disabled={hasTally(entry)}
            onChange={({ currentTarget: { checked } }) => setTally(checked)}
          />
          Keep a tally, so that statements can prove that no record is left out; it never ends
        </label>
      )}
      {kept.some(({ isSaid }) => isSaid) && (
        <fieldset>
          <legend>This stays as it is</legend>
          <KeyFacts of={kept} />
          <p class="quiet small">
            To change it, give a file with the whole type to <code>minidlt record-type set {name} --from FILE</code>.
          </p>
        </fieldset>
      )}
    </Form>
  );
}
