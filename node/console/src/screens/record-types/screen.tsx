/** What records of a type hold, and who has to agree to them. */

import { type ScreenProps, href } from "../../browser/router.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { EntryTable } from "../../registry/entry-table.js";
import { StatusMark } from "../../registry/members.js";
import { PolicyTree } from "../../registry/policy-tree.js";
import { WithRegistry, useRegistry } from "../../registry/registry.js";
import { FormButton } from "../../ui/form-button.js";
import { RecordTypeEntry } from "./entry.js";
import { SetRecordType } from "./form.js";

export function RecordTypes({ path: [name] }: ScreenProps) {
  return (
    <>
      <div class="head">
        <h1>{name === undefined ? "Record types" : `Record type ${name}`}</h1>
        {name !== undefined && <a href={href("record-types")}>All record types</a>}
      </div>
      <WithRegistry>{name === undefined ? <List /> : <RecordTypeEntry key={name} name={name} />}</WithRegistry>
    </>
  );
}

function List() {
  const { recordTypes } = useRegistry();
  const maySet = hasRole(useSession(), "policyinvoker");
  return (
    <>
      <FormButton label="Create a record type" isAllowed={maySet}>
        {(close) => <SetRecordType close={close} />}
      </FormButton>
      <EntryTable
        label="Record types"
        columns={["Type", "Key", "Required signatures", "Status"]}
        none="There are no record types. Records without a type can contain anything."
        rows={recordTypes.map(({ name, keyed, policy, standing }) => ({
          key: name,
          cells: [
            <a href={href("record-types", name)}>{name}</a>,
            keyed ? <bdi>{keyed.key.join(", ")}</bdi> : <span class="quiet">none</span>,
            policy ? <PolicyTree policy={policy} /> : <span class="quiet">author only</span>,
            <StatusMark of={standing} />,
          ],
        }))}
      />
    </>
  );
}
