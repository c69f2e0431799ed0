import { InputField } from "../../ui/inputs.js";

interface AddressProps {
  readonly value: string;
  readonly set: (value: string) => void;
}

/** Where the other nodes reach a node. */
export function AddressField({ value, set }: AddressProps) {
  return (
    <InputField
      label="Address for connections from other nodes"
      placeholder="host:port, or nothing if it only dials out"
      pattern="\S+:[0-9]{1,5}"
      title="host:port, such as node5.example.org:3401"
      spellcheck={false}
      autocomplete="off"
      value={value}
      set={(text) => set(text.trim())}
    />
  );
}
