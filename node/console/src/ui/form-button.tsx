import type { ComponentChildren } from "preact";

import { useEditor } from "./editor.js";

interface FormButtonProps {
  readonly label: string;
  /** Whether the person may do what the form is for. */
  readonly isAllowed: boolean;
  /** Makes the form. The function that it gets closes it. */
  readonly children: (close: () => void) => ComponentChildren;
}

/** A button in whose place a form comes. */
export function FormButton({ label, isAllowed, children }: FormButtonProps) {
  const { edited: isOpen, edit, close } = useEditor<true>();
  if (isOpen) return <>{children(close)}</>;
  if (!isAllowed) return null;
  return (
    <div>
      <button {...edit(true)}>{label}</button>
    </div>
  );
}
