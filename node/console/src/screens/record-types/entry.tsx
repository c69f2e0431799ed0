import type { api } from "minidlt/browser";

import { hasRole, useSession } from "../../ledger/session.js";
import { History } from "../../operations/history.js";
import { KeyFacts, keyFacts } from "../../registry/key-rules.js";
import { StatusMark } from "../../registry/members.js";
import { PolicyTree } from "../../registry/policy-tree.js";
import { changeOf } from "../../registry/record-type.js";
import { type RecordType, useRecordType } from "../../registry/record-types.js";
import { useRegistry } from "../../registry/registry.js";
import { SchemaTable } from "../../registry/schema-table.js";
import { useSigning } from "../../signing/provider.js";
import { PeriodStatement } from "../../statements/period.js";
import { type Opener, useEditor } from "../../ui/editor.js";
import { ResourceView, Notice } from "../../ui/notice.js";
import { Time } from "../../ui/time.js";
import { Json } from "../../ui/values.js";
import { Acceptance } from "./acceptance.js";
import { SetRecordType } from "./form.js";

export function RecordTypeEntry({ name }: { readonly name: string }) {
  const listed = useRegistry().recordTypes.find((type) => type.name === name);
  const { edited, edit, close } = useEditor<api.RecordType>();
  const [entry, again] = useRecordType(name, 0);
  if (listed === undefined) return <Notice>There is no record type {name}.</Notice>;
  return (
    <>
      <ResourceView of={entry} again={again}>
        {/* Only the latest revision can be edited. */}
        {(type) => (
          <Facts name={name} type={type} edit={!edited && type.revision === listed.revision ? edit(type) : undefined} />
        )}
      </ResourceView>
      {edited && <SetRecordType entry={{ ...edited, name }} close={close} />}
      <History kind="record-types" name={name} revision={listed.revision} />
    </>
  );
}

interface FactsProps {
  readonly name: string;
  readonly type: RecordType;
  readonly edit: Opener | undefined;
}

function Facts({ name, type, edit }: FactsProps) {
  const { schema, policy, keyed, tally_since, standing = "active" } = type;
  const maySet = hasRole(useSession(), "policyinvoker");
  const isActive = standing === "active";
  const sign = useSigning();
  const facts = keyFacts(type);
  const set_record_type = {
    ...changeOf(name, type),
    standing: isActive ? ("suspended" as const) : ("active" as const),
  };
  return (
    <section class="card" aria-label="Record type">
      <div class="head">
        <StatusMark of={standing} />
        <PeriodStatement type={name} />
      </div>
      {type.versions && (
        <p>New records get version {type.versions.current}. Each record keeps the version that was signed.</p>
      )}
      <SchemaTable schema={schema} />
      <h2>Who has to sign a {keyed && "new "}record</h2>
      {policy ? <PolicyTree policy={policy} /> : <p>Only its author.</p>}
      {facts.some(({ isSaid }) => isSaid) && (
        <>
          <h2>{keyed ? "Key and revisions" : type.checks ? "Rules" : "Searches"}</h2>
          <KeyFacts of={facts} />
          {keyed?.private && <Acceptance name={name} privacy={keyed.private} />}
        </>
      )}
      {typeof tally_since === "number" && (
        <>
          <h2>Tally</h2>
          <p>
            The ledger has counted its records since{" "}
            {tally_since === 0 ? "the type was created" : <Time ms={tally_since} />}.
          </p>
        </>
      )}
      <details>
        <summary>JSON Schema</summary>
        <Json value={schema} />
      </details>
      {maySet && edit && (
        <div class="row">
          <button {...edit}>Change</button>
          <button
            onClick={() =>
              void sign({
                what: { change: { set_record_type } },
                ...(isActive && {
                  warning: `${type.versions ? "New records" : "Records"} of this type are rejected until it is resumed.`,
                }),
              })
            }
          >
            {isActive ? "Suspend" : "Resume"}
          </button>
        </div>
      )}
    </section>
  );
}
