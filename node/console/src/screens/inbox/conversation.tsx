/** What people say about a proposal: remarks, and why they decline or correct it. */

import { type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { useSession } from "../../ledger/session.js";
import { explain } from "../../signing/draft.js";
import { Frame } from "../../signing/frame.js";
import { asError } from "../../ui/load.js";
import { Time } from "../../ui/time.js";
import { Member } from "../../ui/values.js";

/** Limit: most characters of a note, as nodes have it. */
const MAX_NOTE = 1000;

const DEEDS: Readonly<Record<api.NoteKind, string>> = {
  decline: "declined",
  remark: "commented",
  replace: "corrected it",
};

export function Conversation({ notes }: { readonly notes: readonly api.SignedNote[] }) {
  if (notes.length === 0) return null;
  return (
    <ol class="bare conversation" aria-label="Conversation">
      {notes.map(({ note: { by, kind, created, text } }, at) => (
        <li key={at}>
          <p class="quiet small">
            <Member of={by} /> {DEEDS[kind]}, <Time ms={created} short />
          </p>
          <bdi class="lines">{visible(text)}</bdi>
        </li>
      ))}
    </ol>
  );
}

interface NoteFieldProps {
  readonly label: string;
  readonly text: string;
  readonly set: (text: string) => void;
}

export function NoteField({ label, text, set }: NoteFieldProps) {
  return (
    <label>
      {label}
      <textarea rows={3} maxLength={MAX_NOTE} value={text} onInput={({ currentTarget }) => set(currentTarget.value)} />
    </label>
  );
}

export const REASON = "Your reason. Everybody who sees the proposal can read it.";

interface NoteDialogProps {
  readonly kind: "decline" | "remark";
  /** Those of the proposal. */
  readonly id: string;
  readonly title: string;
  readonly close: () => void;
}

/** Asks for a text, and signs it. */
export function NoteDialog({ kind, id, title, close }: NoteDialogProps) {
  const { ledger } = useSession();
  const [text, setText] = useState("");
  const [state, setState] = useState<{ readonly working?: string; readonly error?: string }>({});
  const isDecline = kind === "decline";
  const send = () => {
    setState({ working: "Sending …" });
    ledger[kind](id, text).then(close, (error: unknown) => setState({ error: explain(asError(error)) }));
  };
  return (
    <Frame
      title={`${isDecline ? "Decline" : "Comment on"}: ${title}`}
      action={isDecline ? "Decline" : "Send"}
      isReady={text.trim() !== ""}
      {...state}
      sign={send}
      decline={close}
    >
      <NoteField label={isDecline ? REASON : "Your comment. Only the parties can read it."} text={text} set={setText} />
      {isDecline && <p class="quiet small">The proposal ends unless others can sign in your place.</p>}
    </Frame>
  );
}
