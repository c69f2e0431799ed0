import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { counted, nameOf } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { useNodeStatus } from "../../ledger/status.js";
import { History } from "../../operations/history.js";
import { RevokedCertificates } from "../../registry/certificate-view.js";
import { KeyView, StatusMark } from "../../registry/members.js";
import { isActive, memberOf, useRegistry } from "../../registry/registry.js";
import { NODE_ROLES } from "../../registry/roles.js";
import { Choices, Form } from "../../signing/form.js";
import { useEditor } from "../../ui/editor.js";
import { Fact } from "../../ui/fact.js";
import { Notice } from "../../ui/notice.js";
import { Time } from "../../ui/time.js";
import { AddressField } from "./address.js";
import { RevokeCertificates } from "./certificates.js";
import { NODE_ROLE_OPTIONS } from "./choices.js";
import { differences } from "./differences.js";
import { mayChangeNode } from "./rights.js";
import { StatusButtons } from "./status-buttons.js";

export function NodeEntry({ name }: { readonly name: string }) {
  const session = useSession();
  const registry = useRegistry();
  const node = registry.nodes.find((node) => nameOf(node) === name);
  const { edited, edit, close } = useEditor<api.Node>();
  if (node === undefined) return <Notice>There is no node {name}.</Notice>;
  const { standing, roles, address, public_key, former_key, revision = 0 } = node;
  const users = registry.users.filter((user) => isActive(user) && user.gateways.map(nameOf).includes(name));
  const loss = `The other nodes disconnect it immediately. ${counted(users.length, "user")} can currently submit through it.`;
  return (
    <>
      <section class="card" aria-label="Node">
        <dl>
          <Fact name="Status">
            <StatusMark of={standing} />
          </Fact>
          <Fact name="Roles">
            {roles.map((role) => (
              <div key={role}>
                {NODE_ROLES[role].name} <span class="quiet small">{NODE_ROLES[role].allows}</span>
              </div>
            ))}
          </Fact>
          <Fact name="Address">{address}</Fact>
          <Fact name="Public key">
            <KeyView of={public_key} />
          </Fact>
          {former_key && (
            <Fact name="Former key">
              <KeyView of={former_key.public_key} />, until <Time ms={former_key.until} />
            </Fact>
          )}
          <Fact name="TLS certificate">
            <CertificateEnd of={node} />
          </Fact>
          <Fact name="Gateway for">{counted(users.length, "user")}</Fact>
          {node.revoked_certificates && (
            <Fact name="Revoked certificates">
              <RevokedCertificates of={node.revoked_certificates} />
            </Fact>
          )}
        </dl>
        {mayChangeNode(session, node) && !edited && (
          <StatusButtons
            of={node}
            edit={edit(node)}
            operation={(standing) => ({ change: { change_node: { node: name, revision, standing } } })}
            suspended={loss}
            revoked={`${loss} Its name can never be used again.`}
          />
        )}
      </section>
      {edited && <ChangeNode node={edited} close={close} />}
      {mayChangeNode(session, node) && <RevokeCertificates of={node} />}
      <History kind="nodes" name={name} revision={revision} />
    </>
  );
}

/** Until when the node's certificate is good, as the node that answers here sees it. */
function CertificateEnd({ of }: { readonly of: api.Node }) {
  const { status } = useNodeStatus();
  const { node, peers, certificates } = status;
  const isAnswering = nameOf(node) === nameOf(of);
  const certificate = isAnswering ? certificates.own : memberOf(peers, of)?.certificate;
  return certificate ? (
    <>
      until <Time ms={certificate.expires} />
    </>
  ) : (
    <span class="quiet">unknown: the node is not connected</span>
  );
}

interface ChangeProps {
  readonly node: api.Node;
  readonly close: () => void;
}

function ChangeNode({ node, close }: ChangeProps) {
  const identity = nameOf(node);
  const [roles, setRoles] = useState<readonly api.NodeRole[]>(node.roles);
  const [address, setAddress] = useState(node.address);
  const set = differences({ roles: node.roles, address: node.address }, { roles, address });
  const change_node = { node: identity, revision: node.revision ?? 0, ...set };
  return (
    <Form
      title={`Change ${identity}`}
      submit="Change"
      isReady={roles.length > 0}
      isSame={Object.keys(set).length === 0}
      operation={{ change: { change_node } }}
      close={close}
    >
      <AddressField value={address} set={setAddress} />
      <Choices label="Roles" value={roles} set={setRoles} options={NODE_ROLE_OPTIONS} />
    </Form>
  );
}
