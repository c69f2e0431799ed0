/** Form controls that report their value instead of an event. */

import type { ComponentChildren } from "preact";

interface CheckboxProps {
  readonly label: ComponentChildren;
  readonly checked: boolean;
  readonly disabled?: boolean | undefined;
  readonly set: (checked: boolean) => void;
}

export function Checkbox({ label, set, ...attributes }: CheckboxProps) {
  return (
    <label class="check">
      <input type="checkbox" {...attributes} onChange={({ currentTarget }) => set(currentTarget.checked)} />
      {label}
    </label>
  );
}
