/** The person's signing key: whether this browser has it, and how another one takes its place. */

import { useState } from "preact/hooks";

import { persist } from "../../browser/database.js";
import { counted } from "../../formats/words.js";
import type { Keyring } from "../../keys/keyring.js";
import { useSession } from "../../ledger/session.js";
import { KeyChoice, useKeyring } from "../../signing/key-choice.js";
import { asError, useResource } from "../../ui/load.js";
import { Mark, Notice } from "../../ui/notice.js";
import { Question } from "../../ui/question.js";
import { Devices } from "./devices.js";
import { NewKey } from "./new-key.js";

export function YourKey() {
  const keys = useKeyring();
  const { isSignedIn } = useSession();
  const [error, setError] = useState<Error>();
  const isHere = keys.isOpen || keys.isSealed;
  return (
    <>
      <div class="head">
        <h1>Your key</h1>
      </div>
      <section class="card">
        <div class="head">
          <h2>{keys.owner}</h2>
          <Mark tone={isHere ? "good" : undefined}>{placeOf(keys, isSignedIn)}</Mark>
        </div>
        <p>
          Your browser signs everything you submit with this key. No node can read it.
          {!isSignedIn && " Anyone who has it can sign in your name, so keep the key file safe."}
        </p>
        <dl>
          <dt>public key</dt>
          <dd class="mono">{keys.publicKey}</dd>
        </dl>
        {isSignedIn && keys.isKept && <EvictionWarning />}
        {keys.isOpen && !keys.isSealed && <Forget fail={(reason) => setError(asError(reason))} />}
        {!isHere && keys.isAtHome && <KeyChoice />}
        {error && <Notice tone="bad">{error.message}</Notice>}
      </section>
      {keys.isAtHome && <Devices />}
      {keys.isAtHome && <NewKey />}
    </>
  );
}

function placeOf({ isSealed, isKept, isOpen }: Keyring, isSignedIn: boolean): string {
  if (isSealed) return "locked by your passkey";
  if (isKept) return "kept in this browser";
  if (isOpen) return "for this visit only";
  return isSignedIn ? "not on this device" : "not chosen";
}

function EvictionWarning() {
  const [isPersistent] = useResource(persist, []);
  if (isPersistent.state !== "ready" || isPersistent.value) return null;
  return (
    <p class="quiet small">
      This browser may delete the key after a week without use, or if the disk fills up. Unless another device has the
      key, you will then need a new invitation.
    </p>
  );
}

/** Has the browser forget the key, and what it keeps of submissions: somebody else may use it next. */
function Forget({ fail }: { readonly fail: (reason: unknown) => void }) {
  const { keys, journal, isSignedIn } = useSession();
  const [isAsking, setAsking] = useState(false);
  const unknown = journal.unknown.reduce((sum, { counts }) => sum + counts.sent, 0);
  const isInterrupted = journal.unknown.length > 0;
  const losses = [
    isInterrupted &&
      `The page was closed before the node confirmed ${counted(unknown, "record")}. If the browser forgets them, ` +
        "you will have to search the ledger to see whether they were committed.",
    isSignedIn && "Unless another device has the key, you need a new invitation to sign again.",
  ];
  const ask = async () => {
    await journal.load().catch(() => undefined);
    if (journal.unknown.length > 0 || isSignedIn) setAsking(true);
    else await forget();
  };
  const forget = async () => {
    // The key last: then "not chosen" says that all is forgotten.
    try {
      await journal.forget();
    } finally {
      await keys.forget();
    }
  };
  return (
    <div>
      <button onClick={() => void ask().catch(fail)}>Forget this key</button>
      {isAsking && (
        <Question
          title={isInterrupted ? "Also forget interrupted submissions?" : "Forget this key?"}
          text={losses.filter(Boolean).join(" ")}
          button={isInterrupted ? "Forget both" : "Forget it"}
          isDestructive
          answer={(isYes) => {
            setAsking(false);
            if (isYes) forget().catch(fail);
          }}
        />
      )}
    </div>
  );
}
