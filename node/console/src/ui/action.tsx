import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { asError } from "./load.js";
import { Notice } from "./notice.js";

interface ActionProps {
  readonly run: () => Promise<unknown>;
  /** What stands on the button while it works. */
  readonly working?: string;
  readonly class?: string;
  /** Its name, where what stands on it is not enough. */
  readonly label?: string;
  readonly disabled?: boolean;
  readonly children: ComponentChildren;
}

/** A button for something that takes a moment. If it fails, the reason stands beside it. */
export function Action({ run, working = "Working …", class: kind, label, disabled = false, children }: ActionProps) {
  const [state, setState] = useState<{ readonly working?: boolean; readonly error?: Error }>({});
  const begin = () => {
    setState({ working: true });
    run().then(
      () => setState({}),
      (error: unknown) => setState({ error: asError(error) }),
    );
  };
  return (
    <>
      <button
        type="button"
        class={kind}
        aria-label={label}
        disabled={disabled}
        // A disabled button would lose the focus.
        aria-disabled={state.working === true}
        onClick={() => state.working === true || begin()}
      >
        {state.working === true ? working : children}
      </button>
      {state.error && <Notice tone="bad">{state.error.message}</Notice>}
    </>
  );
}
