/** Form controls that report their value instead of an event. */

import type { ComponentChildren, ComponentProps } from "preact";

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

export const DAY_INPUT = { type: "date", min: "1970-01-01", max: "9999-12-31" } as const;

type InputFieldProps = ComponentProps<"input"> & {
  readonly label: ComponentChildren;
  readonly set?: (text: string) => void;
};

export function InputField({ label, set, ...attributes }: InputFieldProps) {
  return (
    <label>
      {label}
      <input onInput={({ currentTarget }) => set?.(currentTarget.value)} {...attributes} />
    </label>
  );
}
