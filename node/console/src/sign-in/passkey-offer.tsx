import { useState } from "preact/hooks";

import { href, usePath } from "../browser/router.js";
import { useSession } from "../ledger/session.js";
import { useKeyring } from "../signing/key-choice.js";
import { Action } from "../ui/action.js";
import { addPasskey } from "./logins.js";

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
        {state === "open" ? "With a passkey, this device needs no link next time." : "This device has a passkey now."}
        {state === "done" && !keys.isKept && !keys.isSealed && (
          <>
            {" "}
            It cannot keep your signing key beyond this tab: <a href={href("key")}>make a new key</a>, which it can.
          </>
        )}
      </span>
      {state === "open" && (
        <Action class="plain" run={() => addPasskey(session).then(() => setState("done"))}>
          Make a passkey
        </Action>
      )}
      <button class="plain" onClick={() => setState("closed")}>
        {state === "open" ? "Not now" : "Close"}
      </button>
    </aside>
  );
}
