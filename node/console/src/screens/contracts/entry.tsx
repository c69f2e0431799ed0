import type { api } from "minidlt/browser";

import { hasRole, useSession } from "../../ledger/session.js";
import { Comparison } from "../../operations/comparison.js";
import { ModuleView } from "../../operations/contracts.js";
import { History } from "../../operations/history.js";
import { StatusMark } from "../../registry/members.js";
import { PolicyTree } from "../../registry/policy-tree.js";
import { useRegistry } from "../../registry/registry.js";
import { useSigning } from "../../signing/provider.js";
import { type Opener, useEditor } from "../../ui/editor.js";
import { Fact } from "../../ui/fact.js";
import { Notice } from "../../ui/notice.js";
import { Member } from "../../ui/values.js";
import { CallForm } from "./call-form.js";
import { SetContract } from "./form.js";

export function ContractEntry({ name }: { readonly name: string }) {
  const entry = useRegistry().contracts.find((contract) => contract.name === name);
  const { edited, edit, close } = useEditor<api.Contract>();
  const mayChange = hasRole(useSession(), "contractinvoker", "admin");
  if (entry === undefined) return <Notice>There is no contract {name}.</Notice>;
  const { version, module, standing, policy, invokers, author, revision, proposal } = entry;
  return (
    <>
      <section class="card" aria-label="Contract">
        <dl>
          <Fact name="Status">
            <StatusMark of={standing} />
          </Fact>
          <Fact name="Version">{version}</Fact>
          <Fact name="Module">
            <ModuleView of={module} />
          </Fact>
          <dt>Functions</dt>
          <dd class="mono">{module.functions.join(", ") || "none"}</dd>
          <Fact name="Deployed by">
            <Member of={author} />
          </Fact>
          <Fact name="Who signs calls and changes">
            <PolicyTree policy={policy} />
          </Fact>
          <Fact name="Who may call it">
            {invokers ? <PolicyTree policy={invokers} label="Who may call it" /> : "every contract manager"}
          </Fact>
        </dl>
        {mayChange && standing !== "proposed" && !edited && <Standing entry={entry} name={name} edit={edit(entry)} />}
      </section>
      {edited && <SetContract entry={{ ...edited, name }} close={close} />}
      {proposal && <Proposal name={name} {...{ proposal, mayChange }} />}
      {standing === "active" && <CallForm name={name} functions={module.functions} />}
      <History kind="contracts" name={name} revision={revision} />
    </>
  );
}

interface StatusButtonsProps {
  readonly entry: api.Contract;
  readonly name: string;
  readonly edit: Opener;
}

function Standing({ entry: { standing, revision }, name, edit }: StatusButtonsProps) {
  const sign = useSigning();
  const disable = {
    what: { contract: { disable: { name } } },
    warning: "It cannot be queried or called until it is enabled.",
  };
  const enable = { what: { contract: { enable: { name, revision } } } };
  return (
    <div class="row">
      <button {...edit}>Update</button>
      <button onClick={() => void sign(standing === "active" ? disable : enable)}>
        {standing === "active" ? "Disable" : "Enable"}
      </button>
    </div>
  );
}

interface ProposalProps {
  readonly name: string;
  readonly proposal: string;
  readonly mayChange: boolean;
}

/** A version that was put on the ledger, and is not in force before its owners approve it. */
function Proposal({ name, proposal, mayChange }: ProposalProps) {
  const sign = useSigning();
  return (
    <section class="card" aria-label="Proposed">
      <h2>Proposed, not yet in effect</h2>
      <Comparison operation={{ contract: { approve: { name, proposal } } }} />
      {mayChange && (
        <div class="row">
          <button class="main" onClick={() => void sign({ what: { contract: { approve: { name, proposal } } } })}>
            Approve
          </button>
          <button onClick={() => void sign({ what: { contract: { withdraw: { name, proposal } } } })}>Withdraw</button>
        </div>
      )}
    </section>
  );
}
