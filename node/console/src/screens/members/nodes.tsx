import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { EntryTable } from "../../registry/entry-table.js";
import { Roles, StatusMark } from "../../registry/members.js";
import { activeFirst, useRegistry } from "../../registry/registry.js";
import { Choices, Form, NameField } from "../../signing/form.js";
import { FormButton } from "../../ui/form-button.js";
import { Member } from "../../ui/values.js";
import { AddressField } from "./address.js";
import { NODE_ROLE_OPTIONS } from "./choices.js";
import { KeyField } from "./key-fields.js";

export function Nodes() {
  const { nodes } = useRegistry();
  const mayEnrol = hasRole(useSession(), "nodeinvoker");
  return (
    <>
      <FormButton label="Enrol a node" isAllowed={mayEnrol}>
        {(close) => <EnrolNode close={close} />}
      </FormButton>
      <EntryTable
        label="Nodes"
        columns={["Node", "Roles", "Address", "Status"]}
        none="There are no nodes."
        rows={activeFirst(nodes).map((node) => ({
          key: nameOf(node),
          cells: [
            <Member of={node} kind="nodes" />,
            <Roles of={node.roles} />,
            node.address || "only dials out",
            <StatusMark of={node.standing} />,
          ],
        }))}
      />
    </>
  );
}

function EnrolNode({ close }: { readonly close: () => void }) {
  const { organisation } = useSession().me.identity;
  const [name, setName] = useState("");
  const [key, setKey] = useState("");
  const [address, setAddress] = useState("");
  const [roles, setRoles] = useState<readonly api.NodeRole[]>(["peer"]);
  const enrol_node = { node: { name, organisation }, public_key: key, roles, address };
  return (
    <Form
      title={`Enrol a node of ${organisation}`}
      submit="Enrol"
      isReady={key !== "" && roles.length > 0}
      operation={{ change: { enrol_node } }}
      close={close}
    >
      <NameField label="Name" value={name} set={setName} />
      <AddressField value={address} set={setAddress} />
      <KeyField label="Public key" value={key} set={setKey} />
      <Choices label="Roles" value={roles} set={setRoles} options={NODE_ROLE_OPTIONS} />
      <p class="quiet small">
        Make the node a validator only once it is running and ready, because the network then depends on its vote. The
        other members must approve this.
      </p>
    </Form>
  );
}
