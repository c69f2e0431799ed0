/** What all statements have: a button, a dialog, a choice of fields, and a file. */

import { type BalanceProof, type Statement, type StatementOptions, printable, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { save } from "../browser/download.js";
import { sizeInWords } from "../formats/words.js";
import { useSession } from "../ledger/session.js";
import { Action } from "../ui/action.js";
import { InputField } from "../ui/inputs.js";
import { Notice } from "../ui/notice.js";

interface ButtonProps {
  readonly label?: string;
  /** Of the dialog. */
  readonly title: string;
  readonly children: ComponentChildren;
}

export function StatementButton({ label = "Statement", title, children }: ButtonProps) {
  const [isOpen, setOpen] = useState(false);
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), [isOpen]);
  return (
    <>
      <button onClick={() => setOpen(true)}>{label}</button>
      {isOpen && (
        <dialog ref={dialog} aria-labelledby="statement" onClose={() => setOpen(false)}>
          <h2 id="statement">{title}</h2>
          {children}
          <div>
            <button onClick={() => dialog.current?.close()}>Close</button>
          </div>
        </dialog>
      )}
    </>
  );
}

type Options = Required<Pick<StatementOptions, "disclose" | "onProgress" | "signal">>;
type Result = Statement<Blob> | BalanceProof<Blob>;

interface FormProps {
  /** Of the file, without its ending. */
  readonly name: string;
  /** What can be disclosed. Left out if nothing is private. */
  readonly fields?: readonly string[] | undefined;
  readonly fetch: (options: Options, given: FormData) => Promise<Result>;
  /** Inputs, whose values `fetch` is given. */
  readonly children?: ComponentChildren;
}

export function StatementForm({ name, fields, fetch, children }: FormProps) {
  const { genesis } = useSession();
  const form = useRef<HTMLFormElement>(null);
  const [end] = useState(() => new AbortController());
  const [bytes, onProgress] = useState(0);
  const [made, setMade] = useState<Result>();
  useLayoutEffect(() => () => end.abort(), []);
  const download = async (format: "statement" | "html") => {
    setMade(undefined);
    onProgress(0);
    // A day that is typed in part would be taken for none.
    if (!form.current?.reportValidity()) return;
    const given = new FormData(form.current);
    const others = ((given.get("others") ?? "") as string).split(",").map((other) => other.trim());
    const disclose = [...(given.getAll("field") as string[]), ...others].filter(Boolean);
    const statement = await fetch({ disclose, onProgress, signal: end.signal }, given);
    save(`${name}.${format}`, format === "html" ? await printable(statement.file, genesis) : statement.file);
    setMade(statement);
  };
  return (
    <form ref={form} class="stack" onSubmit={(event) => event.preventDefault()}>
      {children}
      {fields && (
        <fieldset>
          <legend>Fields of private records to disclose; all others stay hidden</legend>
          <div class="row">
            {fields.map((field) => (
              <label class="check" key={field}>
                <input type="checkbox" name="field" value={field} />
                <bdi>{field}</bdi>
              </label>
            ))}
          </div>
          <InputField label="Other fields and attachments, separated by commas" name="others" />
        </fieldset>
      )}
      <div class="row">
        <Action class="main" run={() => download("html")} working={`Checking … ${sizeInWords(bytes)}`}>
          Download printable file
        </Action>
        <Action run={() => download("statement")} working={`Checking … ${sizeInWords(bytes)}`}>
          Download statement
        </Action>
      </div>
      {made && (
        <>
          <Notice tone="good">
            ✓ The statement is valid according to this node’s genesis file: {visible(made.summary.says)}.
          </Notice>
          <ul class="bare quiet small">
            {made.summary.caveats.map((caveat) => (
              <li key={caveat}>{visible(caveat)}</li>
            ))}
          </ul>
          <div class="row">
            <button type="button" onClick={() => save("genesis.yaml", genesis)}>
              Download genesis file
            </button>
            <a href="/console/verify.html">Download verification page</a>
          </div>
        </>
      )}
    </form>
  );
}
