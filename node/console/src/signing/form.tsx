/** Forms that end in something to sign. */

import type { Operation } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

import { InputField } from "../ui/inputs.js";
import "./form.css";
import { useSigning } from "./provider.js";

interface FormProps {
  readonly title: string;
  /** What the button says. */
  readonly submit: string;
  readonly isReady?: boolean;
  /** Whether all is still as it was. Then there is nothing to sign. */
  readonly isSame?: boolean;
  /** What the person is asked to sign then. A function is called when the form is submitted. */
  readonly operation: Operation | (() => Operation);
  readonly close: () => void;
  readonly children: ComponentChildren;
}

export function Form({ title, submit, isReady = true, isSame = false, operation, close, children }: FormProps) {
  const form = useRef<HTMLFormElement>(null);
  const sign = useSigning();
  // At once: later, it would take the focus from somebody who types already.
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>("input, select, textarea")?.focus(), []);
  const run = async () => {
    const { state } = await sign({ what: typeof operation === "function" ? operation() : operation });
    if (state !== "declined" && state !== "failed") close();
  };
  return (
    <form
      ref={form}
      class="card form"
      aria-label={title}
      onSubmit={(event) => {
        event.preventDefault();
        void run();
      }}
    >
      <h2>{title}</h2>
      {children}
      <div class="row">
        <button class="main" disabled={!isReady || isSame}>
          {submit}
        </button>
        <button type="button" onClick={close}>
          Cancel
        </button>
        {isSame && <span class="quiet small">No changes yet.</span>}
      </div>
    </form>
  );
}

interface FieldProps<Value> {
  readonly label: string;
  readonly value: Value;
  readonly set: (value: Value) => void;
}

/** The name of an entry, as the ledger takes it. */
export function NameField({ label, value, set }: FieldProps<string>) {
  return (
    <InputField
      label={label}
      required
      maxLength={64}
      pattern="[A-Za-z0-9][A-Za-z0-9._\-]*"
      title="letters, digits, dots, hyphens and underscores, starting with a letter or digit"
      autocomplete="off"
      spellcheck={false}
      value={value}
      set={set}
    />
  );
}

interface ChoicesProps<Value extends string> extends FieldProps<readonly Value[]> {
  readonly options: readonly { readonly value: Value; readonly text: string; readonly more?: string }[];
}

/** Any number of several things. */
export function Choices<Value extends string>({ label, value, set, options }: ChoicesProps<Value>) {
  const toggle = (one: Value) => set(value.includes(one) ? value.filter((other) => other !== one) : [...value, one]);
  return (
    <fieldset>
      <legend>{label}</legend>
      <div class="choices">
        {options.map(({ value: one, text, more }) => (
          <label class="check" key={one}>
            <input type="checkbox" checked={value.includes(one)} onChange={() => toggle(one)} />
            <span>
              {text}
              {more && <span class="quiet small">: {more}</span>}
            </span>
          </label>
        ))}
      </div>
    </fieldset>
  );
}
