import type { Operation, api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { useSession } from "../../ledger/session.js";
import { isMeetable } from "../../registry/policy.js";
import { PolicyBuilder } from "../../registry/policy-builder.js";
import { useRegistry } from "../../registry/registry.js";
import { Form, NameField } from "../../signing/form.js";
import { Checkbox } from "../../ui/inputs.js";
import { ModuleField } from "./module-field.js";

interface SetContractProps {
  /** The contract that is updated. Left out for a new one. */
  readonly entry?: api.Contract & { readonly name: string };
  readonly close: () => void;
}

/** Deploys a contract, or puts another version of it in force. */
export function SetContract({ entry, close }: SetContractProps) {
  const registry = useRegistry();
  const { organisation } = useSession().me.identity;
  const [name, setName] = useState(entry?.name ?? "");
  const [version, setVersion] = useState("");
  const [module, setModule] = useState("");
  const [migrate, setMigrate] = useState(false);
  const [policy, setPolicy] = useState<api.Policy>(entry?.policy ?? { majority: "admin" });
  const [invokers, setInvokers] = useState(entry?.invokers);
  const isTaken = entry === undefined && registry.contracts.some((other) => other.name === name);
  const canBeCalled =
    isMeetable(policy, "contract", registry) && (!invokers || isMeetable(invokers, "callers", registry));
  const change = (): Operation => {
    // Without the signatures for that it waits for them, and is not put on the ledger as a mere proposal.
    const common = { name, version, in_force: true };
    if (entry === undefined) {
      const deploy = { ...common, module, policy, ...(invokers && { invokers }) };
      return { contract: { deploy } };
    }
    const update = {
      ...common,
      revision: entry.revision,
      ...(module && { module }),
      ...(differs(policy, entry.policy) && { policy }),
      ...(invokers && differs(invokers, entry.invokers) && { invokers }),
      ...(migrate && { migrate }),
    };
    return { contract: { update } };
  };
  return (
    <Form
      title={entry ? `Update contract ${name}` : "Deploy a contract"}
      submit={entry ? "Update" : "Deploy"}
      isReady={!isTaken && canBeCalled && (entry !== undefined || module !== "")}
      operation={change()}
      close={close}
    >
      {!entry && <NameField label="Name" value={name} set={setName} />}
      {isTaken && <p role="status">A contract with this name already exists. Open it to update it.</p>}
      <NameField label={entry ? `Version (currently ${entry.version})` : "Version"} value={version} set={setVersion} />
      <ModuleField label={entry ? "New module (optional)" : "Module"} set={setModule} />
      {entry && (
        <Checkbox
          label="Run the module's migrate function to update the contract's state"
          checked={migrate}
          set={setMigrate}
        />
      )}
      <PolicyBuilder label="Who has to sign each call and each change" use="contract" value={policy} set={setPolicy} />
      {entry?.invokers === undefined && (
        <Checkbox
          label="Allow callers other than contract managers"
          checked={invokers !== undefined}
          set={(checked) => setInvokers(checked ? { organisation, role: "submitter" } : undefined)}
        />
      )}
      {invokers && <PolicyBuilder label="Who may call it" use="callers" value={invokers} set={setInvokers} />}
    </Form>
  );
}

function differs(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) !== JSON.stringify(other);
}
