import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { USED_NAMES, isMeetable, isUsed, rulesVersion } from "../../registry/policy.js";
import { PolicyBuilder } from "../../registry/policy-builder.js";
import { useRegistry } from "../../registry/registry.js";
import { Form, NameField } from "../../signing/form.js";

interface SetPolicyProps {
  /** The policy that is changed. Left out for a new one. */
  readonly entry?: api.PolicyEntry;
  readonly close: () => void;
}

export function SetPolicy({ entry, close }: SetPolicyProps) {
  const registry = useRegistry();
  const [name, setName] = useState(entry?.name ?? "");
  const [policy, setPolicy] = useState<api.Policy>(entry?.policy ?? { majority: "admin" });
  const agreed = rulesVersion(name);
  const isTaken = entry === undefined && registry.policies.some((other) => other.name === name);
  const isSame = JSON.stringify(policy) === JSON.stringify(entry?.policy);
  const set_policy = { name, policy, ...(entry && { revision: entry.revision }) };
  return (
    <Form
      title={entry ? `Change policy ${name}` : "Add a policy"}
      submit={entry ? "Change" : "Set"}
      isReady={isUsed(name) && !isTaken && agreed === undefined && isMeetable(policy, "network", registry)}
      isSame={isSame}
      operation={{ change: { set_policy } }}
      close={close}
    >
      {!entry && <NameField label="Name" value={name} set={setName} />}
      {isTaken && <p role="status">A policy with this name already exists. Open it to change it.</p>}
      {!isUsed(name) && <p role="status">The network uses only these policies: {USED_NAMES.join(", ")}.</p>}
      {agreed !== undefined && <p role="status">This name is reserved for approving version {agreed} of the rules.</p>}
      <PolicyBuilder label="Who has to sign" use="network" value={policy} set={setPolicy} />
    </Form>
  );
}
