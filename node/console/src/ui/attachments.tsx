import { type api, toHex, visible } from "minidlt/browser";

import { save } from "../browser/download.js";
import { sizeInWords } from "../formats/words.js";
import { useSession } from "../ledger/session.js";
import { Action } from "./action.js";

interface AttachmentsProps {
  readonly of: readonly api.Attachment[];
  /** Throws if it is not the file that was signed. */
  readonly fetch: (name: string) => Promise<Uint8Array>;
}

export function Attachments({ of, fetch }: AttachmentsProps) {
  if (of.length === 0) return null;
  return (
    <ul class="bare" aria-label="Attachments">
      {of.map(({ name, bytes }) => (
        <li class="row" key={name}>
          <bdi>{visible(name)}</bdi>
          <span class="quiet small">{sizeInWords(bytes)}</span>
          <Action run={async () => save(name, (await fetch(name)) as BlobPart)}>Download</Action>
        </li>
      ))}
    </ul>
  );
}

/** Those of the private record of a transaction. */
export function PrivateAttachments({ id, of }: { readonly id: string; readonly of: readonly api.Attachment[] }) {
  const { ledger } = useSession();
  const fetch = async (name: string) => {
    const { sha256 } = of.find((file) => file.name === name) ?? {};
    const content = (await ledger.attachment(id, name)) as Uint8Array<ArrayBuffer>;
    const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", content));
    if (toHex(hash) !== sha256) throw new Error(`${name} was corrupted during download: try again`);
    return content;
  };
  return <Attachments of={of} fetch={fetch} />;
}
