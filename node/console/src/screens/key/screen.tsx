/** The person's signing key: whether this browser has it, and how another one takes its place. */

import { useState } from "preact/hooks";

import { counted } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { KeyChoice, useKeyring } from "../../signing/key-choice.js";
import { asError } from "../../ui/load.js";
import { Mark, Notice } from "../../ui/notice.js";
import { Question } from "../../ui/question.js";
import { NewKey } from "./new-key.js";

export function YourKey() {
  const keys = useKeyring();
  const [error, setError] = useState<Error>();
  return (
    <>
      <div class="head">
        <h1>Your key</h1>
      </div>
      <section class="card">
        <div class="head">
          <h2>{keys.owner}</h2>
          <Mark tone={keys.isOpen ? "good" : undefined}>
            {keys.isKept ? "kept in this browser" : keys.isOpen ? "for this visit only" : "not chosen"}
          </Mark>
        </div>
        <p>
          What you submit is signed with this key, here in your browser. It is sent to nobody. Whoever has it can sign
          in your name, so keep its file safe.
        </p>
        <dl>
          <dt>public key</dt>
          <dd class="mono">{keys.publicKey}</dd>
        </dl>
        {keys.isOpen ? <Forget fail={(reason) => setError(asError(reason))} /> : keys.isAtHome && <KeyChoice />}
        {error && <Notice tone="bad">{error.message}</Notice>}
      </section>
      {keys.isAtHome && <NewKey />}
    </>
  );
}

/** Has the browser forget the key, and what it keeps of submissions: somebody else may use it next. */
function Forget({ fail }: { readonly fail: (reason: unknown) => void }) {
  const { keys, journal } = useSession();
  const [isAsking, setAsking] = useState(false);
  const unknown = journal.unknown.reduce((sum, { counts }) => sum + counts.sent, 0);
  const ask = async () => {
    await journal.load().catch(() => undefined);
    if (journal.unknown.length > 0) setAsking(true);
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
          title="Forget what was interrupted, too?"
          text={
            `The page was closed before an answer came about ${counted(unknown, "record")}. If the browser forgets them, ` +
            "only the ledger tells whether they are there."
          }
          button="Forget both"
          isGrave
          answer={(isYes) => {
            setAsking(false);
            if (isYes) forget().catch(fail);
          }}
        />
      )}
    </div>
  );
}
