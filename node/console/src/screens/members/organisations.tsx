import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { EntryTable } from "../../registry/entry-table.js";
import { StatusMark } from "../../registry/members.js";
import { activeFirst, activeMembers, useRegistry } from "../../registry/registry.js";
import { Choices, Form, NameField } from "../../signing/form.js";
import { useEditor } from "../../ui/editor.js";
import { GatewayChoice, useOwnGateways, userRoleOptions } from "./choices.js";
import { Invitations, useInvitations } from "./invitations.js";
import { InviteUser } from "./invite.js";
import { CertificateField, KeyField, onFile, useReader } from "./key-fields.js";

export function Organisations() {
  const registry = useRegistry();
  const session = useSession();
  const mayAdd = hasRole(session, "admin");
  const { list, again } = useInvitations();
  const [inviting, admitting, adding] = [useEditor<true>(), useEditor<true>(), useEditor<true>()];
  const invited = list?.filter(({ user, invited_by }) => user.organisation !== invited_by.organisation);
  return (
    <>
      {inviting.edited ? (
        <InviteUser isHosted done={again} close={inviting.close} />
      ) : admitting.edited ? (
        <Admit close={admitting.close} />
      ) : adding.edited ? (
        <AddOrganisation close={adding.close} />
      ) : (
        mayAdd && (
          <div class="row">
            <button {...adding.edit(true)}>Add an organisation</button>
            <button {...admitting.edit(true)}>Open a request to join</button>
            {list && !session.me.host && (
              <button class="main" {...inviting.edit(true)}>
                Invite an organisation
              </button>
            )}
          </div>
        )
      )}
      <Invitations list={invited} again={again} />
      <EntryTable
        label="Organisations"
        columns={["Organisation", "Active users", "Active nodes", "Vote", "Status"]}
        none="There are no organisations."
        rows={activeFirst(registry.organisations).map(({ name, standing, hosting, non_voting }) => {
          const { users, nodes } = activeMembers(registry, name);
          const link = <a href={href("organisations", name)}>{name}</a>;
          return {
            key: name,
            cells: [
              link,
              users.length,
              hosting?.host ? `hosted by ${hosting.host}` : nodes.length,
              non_voting ? "no" : "yes",
              <StatusMark of={standing} />,
            ],
          };
        })}
      />
    </>
  );
}

function Admit({ close }: { readonly close: () => void }) {
  const [text, setText] = useState("");
  const { error, read } = useReader(checkRequest, setText);
  const join = JSON.parse(text || "{}") as api.Join;
  return (
    <Form
      title="Admit an organisation"
      submit="Admit"
      isReady={text !== ""}
      operation={{ change: { join } }}
      close={close}
    >
      <label>
        The file request.json that it has sent you
        <input type="file" onChange={onFile((text) => void read(text))} />
      </label>
      {error && <p role="status">{error}</p>}
    </Form>
  );
}

/** The node checks the rest. */
function checkRequest(text: string): string {
  if (text.includes('"admin_key"') && (JSON.parse(text) as Partial<api.Join>).request?.admin_key) return text;
  throw new Error("This is not a request. The organisation makes one with minidlt join.");
}

/** What its first admin has besides `admin`, unless it is chosen otherwise. */
const FIRST_ROLES: readonly api.UserRole[] = ["userinvoker", "nodeinvoker"];

function AddOrganisation({ close }: { readonly close: () => void }) {
  const [organisation, setOrganisation] = useState("");
  const [ca, setCa] = useState("");
  const [name, setName] = useState("");
  const [public_key, setKey] = useState("");
  const [roles, setRoles] = useState(FIRST_ROLES);
  const [gateways, setGateways] = useState<readonly string[]>(useOwnGateways().slice(0, 1));
  const admin = { name, public_key, roles, gateways };
  return (
    <Form
      title="Add an organisation"
      submit="Add"
      isReady={ca !== "" && public_key !== ""}
      operation={{ change: { add_organisation: { organisation, ca, admin } } }}
      close={close}
    >
      <p class="quiet">
        The new organisation gives you the certificate of its CA, and the public key of its first admin, who then enrols
        its other members.
      </p>
      <NameField label="Name of the organisation" value={organisation} set={setOrganisation} />
      <CertificateField label="Certificate of its CA, ca.crt" value={ca} set={setCa} />
      <NameField label="Name of its first admin" value={name} set={setName} />
      <KeyField label="Public key of its first admin" value={public_key} set={setKey} />
      <Choices
        label="Roles of the first admin, besides managing users and organisations"
        value={roles}
        set={setRoles}
        options={userRoleOptions(["userinvoker", "nodeinvoker", "policyinvoker", "contractinvoker", "submitter"])}
      />
      <GatewayChoice value={gateways} set={setGateways} />
    </Form>
  );
}
