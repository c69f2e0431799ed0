import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { EntryTable } from "../../registry/entry-table.js";
import { StatusMark } from "../../registry/members.js";
import { activeFirst, activeMembers, useRegistry } from "../../registry/registry.js";
import { Choices, Form, NameField } from "../../signing/form.js";
import { FormButton } from "../../ui/form-button.js";
import { GatewayChoice, useOwnGateways, userRoleOptions } from "./choices.js";
import { CertificateField, KeyField } from "./key-fields.js";

export function Organisations() {
  const registry = useRegistry();
  const mayAdd = hasRole(useSession(), "admin");
  return (
    <>
      <FormButton label="Add an organisation" isAllowed={mayAdd}>
        {(close) => <AddOrganisation close={close} />}
      </FormButton>
      <EntryTable
        label="Organisations"
        columns={["Organisation", "Active users", "Active nodes", "Status"]}
        none="There are no organisations."
        rows={activeFirst(registry.organisations).map(({ name, standing }) => {
          const { users, nodes } = activeMembers(registry, name);
          const link = <a href={href("organisations", name)}>{name}</a>;
          return { key: name, cells: [link, users.length, nodes.length, <StatusMark of={standing} />] };
        })}
      />
    </>
  );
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
