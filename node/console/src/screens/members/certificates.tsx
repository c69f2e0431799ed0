import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { serialOf } from "../../formats/certificate.js";
import { nameOf } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { useNodeStatus } from "../../ledger/status.js";
import { Form } from "../../signing/form.js";
import { FormButton } from "../../ui/form-button.js";
import { Checkbox, InputField } from "../../ui/inputs.js";
import { Notice } from "../../ui/notice.js";

export function RevokeCertificates({ of }: { readonly of: api.User | api.Node }) {
  return (
    <FormButton label="Revoke certificates" isAllowed={of.standing !== "revoked"}>
      {(close) => <RevocationForm member={nameOf(of)} close={close} />}
    </FormButton>
  );
}

function RevocationForm({ member, close }: { readonly member: string; readonly close: () => void }) {
  const { identity } = useSession().me;
  const { node, created } = useNodeStatus().status;
  const [isAll, setAll] = useState(true);
  const [typed, setTyped] = useState("");
  const serial = serialOf(typed);
  // The browser's clock may be behind the ledger's.
  const which = () => (isAll ? { issued_before: Math.max(Date.now(), created) } : { serials: [serial ?? ""] });
  return (
    <Form
      title={`Revoke certificates of ${member}`}
      submit="Revoke"
      isReady={isAll || serial !== undefined}
      operation={() => ({ change: { revoke_certificates: { member, ...which() } } })}
      close={close}
    >
      <Checkbox label="All issued so far" checked={isAll} set={setAll} />
      <InputField
        label="Or one serial number, such as 4D:01:AB"
        autocomplete="off"
        spellcheck={false}
        value={isAll ? "" : typed}
        set={(text) => {
          setAll(false);
          setTyped(text);
        }}
      />
      {!isAll && typed !== "" && serial === undefined && (
        <Notice>A serial number has up to 40 hexadecimal digits.</Notice>
      )}
      {member === nameOf(identity) && (
        <Notice tone="warn">
          These are your own certificates. If you revoke the one you use, you need a new one to connect.
        </Notice>
      )}
      {member === nameOf(node) && (
        <Notice tone="warn">
          This node serves the console. If you revoke the certificate it uses, it is cut off until it has a new one.
        </Notice>
      )}
    </Form>
  );
}
