/** The window in which a person is asked to sign, with the choice of the key. */

import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";

import { asError } from "../ui/load.js";
import { Notice } from "../ui/notice.js";
import { KeyChoice, useKeyring } from "./key-choice.js";
import "./signing.css";

interface FrameProps {
  readonly title: string;
  /** What the button says that signs. */
  readonly action: string;
  /** Whether there is something to sign. */
  readonly isReady: boolean;
  /** What is under way. Then the window stays. */
  readonly working?: string | undefined;
  readonly error?: ComponentChildren;
  readonly sign: () => void;
  readonly decline: () => void;
  readonly children: ComponentChildren;
}

export function Frame({ title, action, isReady, working, error, sign, decline, children }: FrameProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const keys = useKeyring();
  const [touch, setTouch] = useState<{ readonly working?: string; readonly error?: string }>({});
  const [work, problem] = [working ?? touch.working, touch.error ?? error];
  const isWorking = work !== undefined;
  const unlockAndSign = () => {
    if (keys.isOpen) return sign();
    setTouch({ working: "Waiting for your passkey …" });
    keys.unlock().then(
      () => {
        setTouch({});
        sign();
      },
      (error: unknown) => setTouch({ error: asError(error).message }),
    );
  };
  useEffect(() => {
    const before = document.activeElement;
    dialog.current?.showModal();
    return () => {
      if (before instanceof HTMLElement) before.focus({ preventScroll: true });
    };
  }, []);
  // Leaving the screen declines. That also re-renders, and a listener replaced during the event would miss it.
  const leave = useRef<() => void>(undefined);
  leave.current = isWorking ? undefined : decline;
  useLayoutEffect(() => {
    const listener = () => leave.current?.();
    addEventListener("hashchange", listener);
    return () => removeEventListener("hashchange", listener);
  }, []);
  return (
    <dialog
      ref={dialog}
      class="signing"
      aria-labelledby="signing"
      onCancel={(event) => {
        event.preventDefault();
        if (!isWorking) decline();
      }}
      // Some browsers close it at the second Escape, whatever the page says.
      onClose={({ currentTarget }) => (isWorking ? currentTarget.showModal() : decline())}
    >
      {/* Else Enter, pressed once too often, would sign unread. */}
      <h2 id="signing" tabIndex={-1} autofocus>
        {title}
      </h2>
      {children}
      <div class="stack actions">
        <KeyChoice />
        {problem !== undefined && <Notice tone="bad">{problem}</Notice>}
        <div class="row">
          <button
            class="main"
            disabled={!(keys.isOpen || keys.isSealed) || !isReady || isWorking}
            onClick={unlockAndSign}
          >
            {work ?? action}
          </button>
          <button disabled={isWorking} onClick={decline}>
            Cancel
          </button>
        </div>
      </div>
    </dialog>
  );
}
