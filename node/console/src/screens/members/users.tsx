import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { gatewaysText } from "../../operations/members.js";
import { EntryTable } from "../../registry/entry-table.js";
import { Roles, StatusMark } from "../../registry/members.js";
import { activeFirst, useRegistry } from "../../registry/registry.js";
import { Form, NameField } from "../../signing/form.js";
import { useEditor } from "../../ui/editor.js";
import { Member } from "../../ui/values.js";
import { GatewayChoice, RoleChoice, useOwnGateways } from "./choices.js";
import { Invitations, useInvitations } from "./invitations.js";
import { InviteUser } from "./invite.js";
import { KeyField } from "./key-fields.js";
import { rolesToGive } from "./rights.js";

export function Users() {
  const { users } = useRegistry();
  const mayEnrol = rolesToGive(useSession()).length > 0;
  const invitations = useInvitations();
  const [inviting, enrolling] = [useEditor<true>(), useEditor<true>()];
  return (
    <>
      {inviting.edited ? (
        <InviteUser done={invitations.again} close={inviting.close} />
      ) : enrolling.edited ? (
        <EnrolUser close={enrolling.close} />
      ) : (
        mayEnrol && (
          <div class="row">
            <button {...enrolling.edit(true)}>Enrol a user</button>
            {invitations.list && (
              <button class="main" {...inviting.edit(true)}>
                Invite a person
              </button>
            )}
          </div>
        )
      )}
      <Invitations {...invitations} />
      <EntryTable
        label="Users"
        columns={["User", "Roles", "Gateways", "Status"]}
        none="There are no users."
        rows={activeFirst(users).map((user) => ({
          key: nameOf(user),
          cells: [
            <Member of={user} />,
            <Roles of={user.roles} />,
            gatewaysText(user.gateways),
            <StatusMark of={user.standing} />,
          ],
        }))}
      />
    </>
  );
}

function EnrolUser({ close }: { readonly close: () => void }) {
  const session = useSession();
  const { organisation } = session.me.identity;
  const [name, setName] = useState("");
  const [key, setKey] = useState("");
  const [roles, setRoles] = useState<readonly api.UserRole[]>(["submitter"]);
  const [gateways, setGateways] = useState(useOwnGateways());
  const enrol_user = { user: { name, organisation }, public_key: key, roles, gateways };
  return (
    <Form
      title={`Enrol a user of ${organisation}`}
      submit="Enrol"
      isReady={key !== "" && roles.length > 0}
      operation={{ change: { enrol_user } }}
      close={close}
    >
      <NameField label="Name" value={name} set={setName} />
      <KeyField label="Public key" value={key} set={setKey} />
      <RoleChoice value={roles} set={setRoles} />
      <GatewayChoice value={gateways} set={setGateways} />
      <p class="quiet small">
        The user also needs a certificate from your organisation's CA. Issue one with <code>minidlt renew</code>.
      </p>
    </Form>
  );
}
