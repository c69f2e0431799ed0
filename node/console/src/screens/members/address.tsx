interface AddressProps {
  readonly value: string;
  readonly set: (value: string) => void;
}

/** Where the other nodes reach a node. */
export function AddressField({ value, set }: AddressProps) {
  return (
    <label>
      Address for connections from other nodes
      <input
        required
        placeholder="host:port"
        pattern="\S+:[0-9]{1,5}"
        title="host:port, such as node5.example.org:3401"
        spellcheck={false}
        autocomplete="off"
        value={value}
        onInput={({ currentTarget }) => set(currentTarget.value.trim())}
      />
    </label>
  );
}
