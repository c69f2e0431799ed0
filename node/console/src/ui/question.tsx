import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";

interface QuestionProps {
  readonly title: string;
  /** What it causes. */
  readonly text: string;
  /** What stands on the button that does it. */
  readonly button: string;
  /** It ends something. */
  readonly isDestructive?: boolean;
  readonly answer: (isYes: boolean) => void;
  /** Buttons for further answers. */
  readonly children?: ComponentChildren;
}

/** Asks once more before something is done. */
export function Question({ title, text, button, isDestructive = false, answer, children }: QuestionProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const heading = useId();
  useLayoutEffect(() => {
    const shown = dialog.current;
    shown?.showModal();
    // Closed before it is gone, it gives the focus back.
    return () => shown?.close();
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby={heading} onCancel={() => answer(false)}>
      <h2 id={heading}>{title}</h2>
      <p>{text}</p>
      <div class="row">
        <button class={isDestructive ? "danger" : "main"} onClick={() => answer(true)}>
          {button}
        </button>
        {children}
        <button onClick={() => answer(false)}>Cancel</button>
      </div>
    </dialog>
  );
}
