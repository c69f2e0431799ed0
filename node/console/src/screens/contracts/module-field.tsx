import { toBase64, toHex } from "minidlt/browser";
import { useState } from "preact/hooks";

import { counted } from "../../formats/words.js";

/** The limit of the ledger. */
const MAX_BYTES = 512 << 10;

/** How modules begin. */
const MAGIC = "0061736d";

interface ModuleFieldProps {
  readonly label: string;
  /** Gets the module as base64, or nothing if a file does not fit. */
  readonly set: (value: string) => void;
}

/** A module of WebAssembly, from a file. */
export function ModuleField({ label, set }: ModuleFieldProps) {
  const [told, setTold] = useState("");
  const take = async (file: File) => {
    set("");
    if (file.size > MAX_BYTES) return setTold(`The file is ${counted(file.size, "byte")}; the limit is ${MAX_BYTES}.`);
    const bytes = new Uint8Array(await file.arrayBuffer());
    if (toHex(bytes.subarray(0, 4)) !== MAGIC) return setTold("This file is not a WebAssembly module.");
    const hash = toHex(new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)));
    setTold(`${counted(bytes.length, "byte")}, SHA-256 ${hash}`);
    set(toBase64(bytes));
  };
  return (
    <fieldset>
      <legend>{label}</legend>
      <input
        type="file"
        aria-label={label}
        accept=".wasm"
        onChange={({ currentTarget: { files } }) => {
          const [file] = files ?? [];
          if (file) void take(file);
        }}
      />
      {told && (
        <p class="small" role="status">
          {told}
        </p>
      )}
    </fieldset>
  );
}
