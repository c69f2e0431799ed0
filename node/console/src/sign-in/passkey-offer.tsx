import { useState } from "preact/hooks";

import { href, usePath } from "../browser/router.js";
import { useSession } from "../ledger/session.js";
import { useKeyring } from "../signing/key-choice.js";
import { Action } from "../ui/action.js";
import { addPasskey } from "./new-passkey.js";

/** A link works once, so whoever came by one is offered a way to come back. */
export function PasskeyOffer() {
  const session = useSession();
  const keys = useKeyring();
  const [screen] = usePath();
  const [state, setState] = useState<"open" | "done" | "closed">("open");
  // That screen offers it itself.
  if (screen === "key" && state !== "closed") setState("closed");
  if (state === "closed" || screen === "key" || !keys.isOpen) return null;
  return (
    <aside class="offer row small" aria-label="Passkey">
      <span class="grows" role="status">
        {state === "open"
          ? "With a passkey, you can sign in on this device without a link."
          : "This device now has a passkey."}
        {state === "done" && !keys.isKept && !keys.isSealed && (
          <>
            {" "}
            Your current signing key is kept only until you close this tab. To store one permanently,{" "}
            <a href={href("key")}>create a new key</a>.
          </>
        )}
      </span>
      {state === "open" && (
        <Action class="plain" run={() => addPasskey(session).then(() => setState("done"))}>
          Create a passkey
        </Action>
      )}
      <button class="plain" onClick={() => setState("closed")}>
        {state === "open" ? "Not now" : "Close"}
      </button>
    </aside>
  );
}
