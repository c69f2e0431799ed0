import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { History } from "../../operations/history.js";
import { gatewaysText } from "../../operations/members.js";
import { RevokedCertificates } from "../../registry/certificate-view.js";
import { KeyView, StatusMark } from "../../registry/members.js";
import { useRegistry } from "../../registry/registry.js";
import { roleAllows, roleName } from "../../registry/roles.js";
import { Form } from "../../signing/form.js";
import { useEditor } from "../../ui/editor.js";
import { Fact } from "../../ui/fact.js";
import { Notice } from "../../ui/notice.js";
import { RevokeCertificates } from "./certificates.js";
import { GatewayChoice, RoleChoice } from "./choices.js";
import { differences } from "./differences.js";
import { DisplayName } from "./display-name.js";
import { LostDevice } from "./invite.js";
import { KeyField } from "./key-fields.js";
import { mayChangeUser } from "./rights.js";
import { StatusButtons } from "./status-buttons.js";

export function UserEntry({ name }: { readonly name: string }) {
  const session = useSession();
  const user = useRegistry().users.find((user) => nameOf(user) === name);
  const { edited, edit, close } = useEditor<api.User>();
  if (user === undefined) return <Notice>There is no user {name}.</Notice>;
  return (
    <>
      <section class="card" aria-label="User">
        <dl>
          <Fact name="Status">
            <StatusMark of={user.standing} />
          </Fact>
          <Fact name="Roles">
            {user.roles.map((role) => (
              <div key={role}>
                {roleName(role)} <span class="quiet small">{roleAllows(role)}</span>
              </div>
            ))}
          </Fact>
          <Fact name="Gateways">{gatewaysText(user.gateways)}</Fact>
          <Fact name="Public key">
            <KeyView of={user.public_key} />
          </Fact>
          {user.revoked_certificates && (
            <Fact name="Revoked certificates">
              <RevokedCertificates of={user.revoked_certificates} />
            </Fact>
          )}
        </dl>
        {mayChangeUser(session, user) && !edited && (
          <StatusButtons
            of={user}
            edit={edit(user)}
            operation={(standing) => ({
              change: { change_user: { user: name, revision: user.revision ?? 0, standing } },
            })}
            suspended="A suspended user cannot read, submit or sign anything."
            revoked="This cannot be undone, and the name cannot be reused."
          />
        )}
      </section>
      {edited && <ChangeUser user={edited} close={close} />}
      {mayChangeUser(session, user) && <RevokeCertificates of={user} />}
      {mayChangeUser(session, user) && user.standing !== "revoked" && <LostDevice user={user} />}
      <DisplayName key={name} of={user} />
      <History kind="users" name={name} revision={user.revision} />
    </>
  );
}

interface ChangeProps {
  readonly user: api.User;
  readonly close: () => void;
}

function ChangeUser({ user, close }: ChangeProps) {
  const identity = nameOf(user);
  const before = { roles: user.roles, gateways: user.gateways.map(nameOf) };
  const [roles, setRoles] = useState<readonly api.UserRole[]>(before.roles);
  const [gateways, setGateways] = useState<readonly string[]>(before.gateways);
  const [public_key, setKey] = useState("");
  const set = { ...differences(before, { roles, gateways }), ...(public_key && { public_key }) };
  return (
    <Form
      title={`Change ${identity}`}
      submit="Change"
      isReady={roles.length > 0}
      isSame={Object.keys(set).length === 0}
      operation={{ change: { change_user: { user: identity, revision: user.revision ?? 0, ...set } } }}
      close={close}
    >
      <RoleChoice value={roles} set={setRoles} />
      <GatewayChoice value={gateways} set={setGateways} />
      <KeyField label="New public key (optional)" value={public_key} set={setKey} />
    </Form>
  );
}
