/** The contracts: what is in force, what is proposed, and what they answer. */

import { type ScreenProps, href } from "../../browser/router.js";
import { nameOf } from "../../formats/words.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { EntryTable } from "../../registry/entry-table.js";
import { StatusMark } from "../../registry/members.js";
import { WithRegistry, useRegistry } from "../../registry/registry.js";
import { FormButton } from "../../ui/form-button.js";
import { Mark } from "../../ui/notice.js";
import { ContractEntry } from "./entry.js";
import { SetContract } from "./form.js";

export function Contracts({ path: [name] }: ScreenProps) {
  return (
    <>
      <div class="head">
        <h1>{name === undefined ? "Contracts" : `Contract ${name}`}</h1>
        {name !== undefined && <a href={href("contracts")}>All contracts</a>}
      </div>
      <WithRegistry>{name === undefined ? <List /> : <ContractEntry key={name} name={name} />}</WithRegistry>
    </>
  );
}

function List() {
  const { contracts } = useRegistry();
  const mayDeploy = hasRole(useSession(), "contractinvoker", "admin");
  return (
    <>
      <FormButton label="Deploy a contract" isAllowed={mayDeploy}>
        {(close) => <SetContract close={close} />}
      </FormButton>
      <EntryTable
        label="Contracts"
        columns={["Contract", "Version", "Deployed by", "Status"]}
        none="There are no contracts."
        rows={contracts.map(({ name = "", version, author, standing, proposed }) => ({
          key: name,
          cells: [
            <a href={href("contracts", name)}>{name}</a>,
            version,
            nameOf(author),
            <span class="marks">
              <StatusMark of={standing} />
              {proposed && <Mark tone="warn">update proposed</Mark>}
            </span>,
          ],
        }))}
      />
    </>
  );
}
