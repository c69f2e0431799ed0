/** Makes or changes a record type. What it cannot show of one stays as it is. */

import { type api, writeJson } from "minidlt/browser";
import { useRef, useState } from "preact/hooks";

import { ordered } from "../../formats/json.js";
import { isSameSchema } from "../../formats/schema-changes.js";
import { sentence } from "../../formats/words.js";
import { TypeImpact } from "../../operations/impact.js";
import { KeyFacts, keyFacts } from "../../registry/key-rules.js";
import { isMeetable } from "../../registry/policy.js";
import { changeOf, checksOf, hasTally } from "../../registry/record-type.js";
import { useRegistry } from "../../registry/registry.js";
import { Form, NameField } from "../../signing/form.js";
import { Checkbox, InputField } from "../../ui/inputs.js";
import { Notice } from "../../ui/notice.js";
import { holderFieldsOf, partiesOf } from "../../registry/parties.js";
import { CheckList, useCompilation } from "./checks.js";
import { FieldList } from "./field-list.js";
import { type Field, type Fields, fieldsOf, orderedSchemaOf, schemaOf, withKeyword } from "./fields.js";
import { KeyFields, Signers } from "./key-fields.js";
import { type OtherRules, keyedOf, spread, withStepChecks } from "./key-rules.js";
import { PrivacyFields } from "./privacy.js";
import { SampleDrop, SampleVerdict, useSample } from "./sample.js";

interface SetRecordTypeProps {
  /** The type that is changed. Left out for a new one. */
  readonly entry?: api.RecordType & { readonly name: string };
  readonly close: () => void;
}

export function SetRecordType({ entry, close }: SetRecordTypeProps) {
  const registry = useRegistry();
  const [name, setName] = useState(entry?.name ?? "");
  const stateOf = (schema: api.RecordType["schema"], keyed: api.KeyRules | undefined) => {
    const { fields, rest } = fieldsOf(typeof schema === "object" ? schema : schema ? {} : { not: {} });
    return { rest, ...spread(name, fields, keyed) };
  };
  const [edited, setEdited] = useState(() => stateOf(entry?.schema ?? { type: "object" }, entry?.keyed));
  const [policy, setPolicy] = useState<api.Policy | undefined>(entry?.policy);
  const [checks, setChecks] = useState(entry?.checks ?? []);
  const [tally, setTally] = useState(hasTally(entry));
  const { fields, rest, others } = edited;
  const edit = (change: Partial<Fields>) => setEdited({ ...edited, ...change });
  const setOthers = (change: OtherRules) => setEdited({ ...edited, others: { ...others, ...change } });
  const keyed = keyedOf(name, fields, others, entry);
  const schema = orderedSchemaOf(edited);
  const set_record_type = changeOf(name, { ...entry, schema, policy, checks, tally, ...(keyed && { keyed }) });

  const proposed = useRef<{ readonly file: File; readonly fields: readonly Field[] }>(null);
  const sample = useSample(set_record_type, (inferred, file) => {
    // Another way to read the same sheet leaves the person's corrections alone.
    if (proposed.current?.file === file && proposed.current.fields !== fields) return;
    proposed.current = { file, fields: inferred };
    const stem = file.name.replace(/\.[^.]*$/, "");
    if (!name) setName((stem.toLowerCase().match(/[a-z0-9]+/g) ?? []).join("-").slice(0, 64));
    // A heading that is misspelt in a later sheet is then noticed.
    edit({ fields: inferred, rest: { ...rest, additionalProperties: false } });
  });
  const { check, error } = sample;
  const isSampleGood = !error && (!check || (check.state === "ready" && check.value.faults.length === 0));

  const isTaken = entry === undefined && registry.recordTypes.some((other) => other.name === name);
  const compilation = useCompilation(set_record_type);
  const isCompiling = !compilation && checksOf(set_record_type).length > 0;
  const problem = problemOf(fields, set_record_type, entry) ?? (compilation?.error && sentence(compilation.error));
  const rulesOf = (type: api.SetRecordType) => writeJson(ordered({ ...type, schema: null }));
  const isSame =
    entry !== undefined &&
    isSameSchema(schemaOf(edited), entry.schema) &&
    rulesOf(set_record_type) === rulesOf(changeOf(name, entry));
  const canBeSigned = [policy, keyed?.amend, keyed?.cancel].every(
    (one) => !one || isMeetable(one, "record-type", registry),
  );
  const { fixed = [], references = {}, states } = others;
  const steps = states?.steps.map((step) => ({ ...step, checks: [] })) ?? [];
  const kept = keyFacts({
    keyed: { key: [], fixed, references, ...(states && { states: { ...states, steps } }) },
    indexes: entry?.indexes ?? [],
  }).filter(({ topic, isSaid }) => isSaid && topic !== "keys" && topic !== "signers");
  return (
    <>
      {!entry && <SampleDrop of={sample} />}
      <Form
        title={entry ? `Change record type ${name}` : "Create a record type"}
        submit={entry ? "Change" : "Create"}
        isReady={!isTaken && !problem && !isCompiling && canBeSigned && isSampleGood}
        isSame={isSame}
        operation={{ change: { set_record_type } }}
        close={close}
      >
        <div class="type-form stack">
          {entry && <p class="quiet">Existing records are not changed.</p>}
          <div class="columns">
            {!entry && <NameField label="Name" value={name} set={setName} />}
            <InputField
              label="Menu label (optional)"
              autocomplete="off"
              value={(rest.title ?? "") as string}
              set={(value) => edit({ rest: withKeyword(rest, "title", value || undefined) })}
            />
          </div>
          {isTaken && <p role="status">A record type with this name already exists. Open it to change it.</p>}
          <h3>Fields</h3>
          <FieldList
            type={name}
            of={edited}
            set={edit}
            setSchema={(schema) => {
              const next = stateOf(schema, keyed);
              setEdited({ ...next, others: { ...others, ...next.others } });
            }}
            needed={[entry?.keyed?.key ?? [], entry?.indexes ?? [], others.states?.field ?? []].flat()}
          />
          {(!entry || keyed) && (
            <>
              <h3>Key</h3>
              <KeyFields
                fields={fields}
                set={(fields) => edit({ fields })}
                settled={entry?.keyed?.key}
                state={others.states?.field}
              />
            </>
          )}
          {keyed && !entry && (
            <Checkbox
              label="Keys are unique across all organisations"
              checked={others.common === true}
              set={() => setOthers({ common: !others.common })}
            />
          )}
          {keyed && (
            <PrivacyFields
              fields={fields}
              before={entry}
              privacy={others.private}
              set={(privacy) => setOthers({ private: privacy })}
            />
          )}
          <h3>Signers</h3>
          <Signers
            question="Require signatures on each record (the author's signature counts)"
            label="Who has to sign"
            {...{ fields, policy, set: setPolicy }}
          />
          {keyed && (
            <>
              <Signers
                question="Choose who signs an amendment (default: the same signers, and a submitter of the owner)"
                label="Who has to sign an amendment"
                {...{ fields, policy: others.amend, set: (amend) => setOthers({ amend }) }}
              />
              <Signers
                question="Choose who signs a cancellation (default: the same as for an amendment)"
                label="Who has to sign a cancellation"
                {...{ fields, policy: others.cancel, set: (cancel) => setOthers({ cancel }) }}
              />
            </>
          )}
          <h3>Statements</h3>
          <Checkbox
            label="Keep a tally, so that statements can prove that no record is missing (cannot be turned off)"
            checked={hasTally(set_record_type)}
            disabled={hasTally(entry) || Boolean(keyed?.private?.readers?.length)}
            set={setTally}
          />
          <h3>Checks</h3>
          <CheckList of={checks} set={setChecks} />
          {states?.steps.map((step, at) => {
            const set = (checks: api.Check[]) => setOthers({ states: withStepChecks(states, at, checks) });
            return <CheckList key={at} of={step.checks ?? []} step={step} set={set} />;
          })}
          {kept.length > 0 && (
            <>
              <h3>Not editable here</h3>
              <KeyFacts of={kept} />
              <p class="quiet small">
                To change this, pass a file with the complete type to{" "}
                <code>minidlt record-type set {name} --from FILE</code>.
              </p>
            </>
          )}
        </div>
        {problem ? <Notice tone="warn">{problem}</Notice> : <SampleVerdict of={sample} />}
        {compilation?.warnings?.map((warning) => (
          <Notice key={warning} tone="warn">
            {sentence(warning)}
          </Notice>
        ))}
        {entry && compilation && !problem && !isSame && <TypeImpact of={set_record_type} />}
      </Form>
    </>
  );
}

/** Why the fields make no type. */
function problemOf(fields: readonly Field[], type: api.SetRecordType, before: api.RecordType | undefined) {
  // New ones have no name yet.
  const names = fields.map(({ name }) => name).filter(Boolean);
  if (new Set(names).size < names.length) return "Two fields have the same name.";
  if (!type.keyed && fields.some(({ reference }) => reference !== undefined))
    return "Only a type with a key can have references.";
  if (type.keyed?.private?.holders.length === 0) return "Choose at least one holder.";
  const checkFieldsOf = (of: api.SetRecordType | api.RecordType) => checksOf(of).flatMap(({ field }) => field ?? []);
  const users = { signers: partiesOf, holders: holderFieldsOf, checks: checkFieldsOf };
  for (const [who, pathsOf] of Object.entries(users)) {
    const known = [...names, ...(before ? pathsOf(before).filter((path) => !fieldNamesOf(before).includes(path)) : [])];
    const lost = pathsOf(type).find((path) => !known.some((name) => `${path}.`.startsWith(`${name}.`)));
    if (lost !== undefined)
      return `The ${who} refer to the field “${lost}”, which does not exist. Choose another field.`;
  }
  return undefined;
}

function fieldNamesOf({ schema }: api.RecordType): readonly string[] {
  return typeof schema === "object" ? fieldsOf(schema).fields.map(({ name }) => name) : [];
}
