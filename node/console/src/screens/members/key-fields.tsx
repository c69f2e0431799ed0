/** Keys and certificates that come from files or as text. Only their public parts are taken. */

import { useId, useState } from "preact/hooks";

import { readCertificate } from "../../formats/certificate.js";
import { CertificateView } from "../../registry/certificate-view.js";
import { keyKind } from "../../registry/members.js";
import { asError } from "../../ui/load.js";
import { readPublicKey } from "./public-key.js";

interface FileProps {
  readonly label: string;
  /** What was read. Empty until there is something that fits. */
  readonly value: string;
  readonly set: (value: string) => void;
}

/** The public key of a member: its text, or a file that holds it. */
export function KeyField({ label, value, set }: FileProps) {
  const [text, setText] = useState("");
  const { error, read } = useReader(readPublicKey, set);
  const help = useId();
  const take = (text: string) => {
    setText(text.includes("PRIVATE KEY") ? "" : text.trim());
    void read(text);
  };
  return (
    <fieldset aria-describedby={help}>
      <legend>{label}</legend>
      <div class="row">
        <input
          class="mono grows"
          aria-label={`${label}, as text`}
          placeholder="66 hexadecimal digits"
          spellcheck={false}
          autocomplete="off"
          value={text || value}
          onInput={({ currentTarget }) => take(currentTarget.value)}
        />
        <input type="file" aria-label={`${label}, from a file`} onChange={onFile(take)} />
      </div>
      <p id={help} class="small quiet" role="status">
        {error ??
          (value
            ? `Key type: ${keyKind(value)}.`
            : "The owner creates it with minidlt keygen. If you choose a private key, only its public part is read.")}
      </p>
    </fieldset>
  );
}

/** The certificate of a certificate authority. */
export function CertificateField({ label, value, set }: FileProps) {
  const { error, read } = useReader(async (text) => (await readCertificate(text)).pem, set);
  return (
    <fieldset>
      <legend>{label}</legend>
      <input type="file" aria-label={label} onChange={onFile((text) => void read(text))} />
      {error && <p role="status">{error}</p>}
      {value && <CertificateView pem={value} />}
    </fieldset>
  );
}

/** Gives on what was read of a text, or says why nothing was. */
export function useReader(reader: (text: string) => string | Promise<string>, set: (value: string) => void) {
  const [error, setError] = useState<string>();
  const read = async (text: string) => {
    try {
      set(text === "" ? "" : await reader(text));
      setError(undefined);
    } catch (error) {
      set("");
      setError(asError(error).message);
    }
  };
  return { error, read };
}

export function onFile(take: (text: string) => void) {
  return ({ currentTarget: { files } }: { readonly currentTarget: HTMLInputElement }) => {
    void files?.[0]?.text().then(take);
  };
}
