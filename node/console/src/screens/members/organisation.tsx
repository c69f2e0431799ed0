import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { useNodeStatus } from "../../ledger/status.js";
import { History } from "../../operations/history.js";
import { CertificateView } from "../../registry/certificate-view.js";
import { StatusMark } from "../../registry/members.js";
import { activeMembers, isActive, lostMembers, useRegistry } from "../../registry/registry.js";
import { replaceRecoveryKey } from "../../sign-in/recovery-key.js";
import { Form } from "../../signing/form.js";
import { useSigning } from "../../signing/provider.js";
import { useEditor } from "../../ui/editor.js";
import { Fact } from "../../ui/fact.js";
import { Notice } from "../../ui/notice.js";
import { Member } from "../../ui/values.js";
import { CertificateField } from "./key-fields.js";

export function OrganisationEntry({ name }: { readonly name: string }) {
  const session = useSession();
  const sign = useSigning();
  const registry = useRegistry();
  const { rules } = useNodeStatus().status;
  const entry = registry.organisations.find((organisation) => organisation.name === name);
  const { edited, edit, close } = useEditor<api.Organisation>();
  if (entry === undefined) return <Notice>There is no organisation {name}.</Notice>;
  const { ca, former_ca, standing, hosting, non_voting, revision = 0 } = entry;
  const { users, nodes } = activeMembers(registry, name);
  const members = lostMembers(registry, name);
  const isAdmin = hasRole(session, "admin") && isActive(entry);
  const isOwn = session.me.identity.organisation === name;
  const me = users.find((user) => nameOf(user) === nameOf(session.me.identity));
  const host = hosting?.host;
  const replaceKey = async (admin: api.User, at: string) => {
    const join = await replaceRecoveryKey(session.initialStatus.network.id, admin, at);
    await sign({ warning: "Keep the saved key offline.", what: { change: { join } } });
  };
  return (
    <>
      <section class="card" aria-label="Organisation">
        <dl>
          <Fact name="Status">
            <StatusMark of={standing} />
          </Fact>
          <Fact name="Vote">{non_voting ? "no" : "yes"}</Fact>
          {hosting?.host ? (
            <Fact name="Hosted by">{hosting.host}, which can read its private records</Fact>
          ) : (
            <Fact name="Certificate authority">
              <CertificateView pem={ca} />
            </Fact>
          )}
          {former_ca && (
            <Fact name="Former CA, still trusted">
              <CertificateView pem={former_ca} />
            </Fact>
          )}
          <Fact name="Active nodes">
            {nodes.map((node) => (
              <div key={nameOf(node)}>
                <Member of={node} kind="nodes" />
              </div>
            ))}
            {nodes.length === 0 && "none"}
          </Fact>
          <Fact name="Active users">{users.length}</Fact>
        </dl>
        {isAdmin && !edited && (
          <div class="row">
            {isOwn && ca && <button {...edit(entry)}>Replace the CA</button>}
            {/* Some retired rules take this request as a move, which suspends the other users. */}
            {me && host && !rules.retired && (
              <button onClick={() => void replaceKey(me, host)}>Replace the recovery key</button>
            )}
            {isOwn && former_ca && (
              <button
                onClick={() =>
                  void sign({
                    warning: "Certificates issued by the former CA will stop working.",
                    what: { change: { change_organisation: { organisation: name, revision } } },
                  })
                }
              >
                Drop the former CA
              </button>
            )}
            <button
              class="danger"
              onClick={() =>
                void sign({
                  warning: `This permanently revokes its ${members}.`,
                  what: { change: { remove_organisation: { organisation: name, revision } } },
                })
              }
            >
              Remove
            </button>
          </div>
        )}
      </section>
      {edited && <ReplaceCa of={edited} close={close} />}
      <History kind="organisations" name={name} revision={revision} />
    </>
  );
}

interface ReplaceProps {
  readonly of: api.Organisation;
  readonly close: () => void;
}

function ReplaceCa({ of: { name, ca: present, former_ca, revision = 0 }, close }: ReplaceProps) {
  const [ca, setCa] = useState("");
  return (
    <Form
      title={`Replace the CA of ${name}`}
      submit="Replace"
      isReady={ca !== ""}
      isSame={ca === present}
      operation={{ change: { change_organisation: { organisation: name, revision, ca } } }}
      close={close}
    >
      <p class="quiet">The current CA remains trusted until you drop it.</p>
      {former_ca && ca !== former_ca && (
        <Notice tone="warn">The CA before it will no longer be trusted, and its certificates will stop working.</Notice>
      )}
      <CertificateField label="Certificate of the new CA" value={ca} set={setCa} />
    </Form>
  );
}
