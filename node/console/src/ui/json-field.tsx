import { writeJson } from "minidlt/browser";
import { useState } from "preact/hooks";

import { asError } from "./load.js";

interface JsonFieldProps<Value> {
  readonly label: string;
  readonly value: Value;
  readonly set: (value: Value) => void;
  /** Throws an error if it does not fit. */
  readonly read: (text: string) => Value;
}

/** Something that is built above, as JSON, for those who want to write it. Only what fits is taken. */
export function JsonField<Value>({ label, value, set, read }: JsonFieldProps<Value>) {
  // What is typed, as long as it says the same as the value, or nothing that fits.
  const [typed, setTyped] = useState<{ readonly text: string; readonly of: string; readonly error?: string }>();
  const written = writeJson(value, 2);
  const shown = typed?.of === written ? typed : undefined;
  const take = (text: string) => {
    try {
      const value = read(text);
      setTyped({ text, of: writeJson(value, 2) });
      set(value);
    } catch (error) {
      setTyped({ text, of: written, error: asError(error).message });
    }
  };
  return (
    <details>
      <summary>JSON</summary>
      <textarea
        class="code"
        aria-label={label}
        spellcheck={false}
        value={shown?.text ?? written}
        onInput={({ currentTarget }) => take(currentTarget.value)}
      />
      {shown?.error && <p role="status">{shown.error}</p>}
    </details>
  );
}
