import { type api, visible } from "minidlt/browser";

import { save } from "../browser/download.js";
import { sizeInWords } from "../formats/words.js";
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
