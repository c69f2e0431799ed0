/** Makes a key, and has the ledger take it in the place of the old one. */

import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { save } from "../../browser/download.js";
import { KEY_RULES, type NewKeyPair } from "../../keys/keyring.js";
import { get } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import { useKeyring } from "../../signing/key-choice.js";
import { useSigning } from "../../signing/provider.js";
import { Action } from "../../ui/action.js";
import { useResource } from "../../ui/load.js";
import { ResourceView, Notice } from "../../ui/notice.js";
import { replaceKey } from "./replacement.js";

/** Another name than that of the old key, which is needed until the new one is in force. */
const FILE = "user-new.key";

export function NewKey() {
  const keys = useKeyring();
  const [status, again] = useResource((signal) => get<api.Status>("/v1/status", signal), []);
  const { isSignedIn } = useSession();
  const [isDone, setDone] = useState(false);
  return (
    <section class="card" aria-labelledby="new-key">
      <h2 id="new-key">Replace your key</h2>
      <ResourceView of={status} again={again}>
        {({ rules }) =>
          rules.version < KEY_RULES ? (
            <p class="quiet">
              Browsers make keys that need version {KEY_RULES} of the rules. This network has version {rules.version}.
            </p>
          ) : isSignedIn ? (
            <Replacement />
          ) : keys.made ? (
            <Offer made={keys.made} done={() => setDone(true)} />
          ) : isDone ? (
            <Notice tone="good">
              The new key is in force, and this browser has it. The old one signs nothing more: now put the file{" "}
              <code>{FILE}</code> in the place of <code>user.key</code>.
            </Notice>
          ) : (
            <>
              <p>The key is made here. You save its file, and then it takes the place of the old one.</p>
              <div>
                <Action run={async () => save(FILE, await keys.make())}>Make a new key</Action>
              </div>
            </>
          )
        }
      </ResourceView>
    </section>
  );
}

/** For people who sign in, it is one step, and needs no file. */
function Replacement() {
  const session = useSession();
  const sign = useSigning();
  const [pem, setPem] = useState<string>();
  return (
    <>
      <p>
        Do this if a device of yours is lost. The old key then signs nothing more, and only this device signs you in.
      </p>
      {pem !== undefined && <Notice tone="good">The new key is in force. Your other devices need a new link.</Notice>}
      <div class="row">
        <Action run={async () => setPem(await replaceKey(session, sign))}>Make a new key</Action>
        {pem !== undefined && <button onClick={() => save(FILE, pem)}>Save it as a file, for programs</button>}
      </div>
    </>
  );
}

/** Offers to put a new key in force, also to somebody who comes back later. */
function Offer({ made, done }: { readonly made: NewKeyPair; readonly done: () => void }) {
  const { me, keys } = useSession();
  const sign = useSigning();
  const { publicKey, pem } = made;
  const takeUp = async () => {
    done();
    await keys.replace(made);
  };
  // It may be in force already: no answer may have come, or another window was faster.
  const replace = async () => {
    const { user } = await get<api.Caller>("/v1/me");
    if (user?.public_key !== publicKey) {
      const change = { user: me.identity, revision: user?.revision ?? 0, public_key: publicKey };
      const signed = await sign({ what: { change: { change_user: change } } });
      if (signed.state !== "committed") return;
    }
    await takeUp();
  };
  const drop = async () => {
    const { user } = await get<api.Caller>("/v1/me");
    await (user?.public_key === publicKey ? takeUp() : keys.drop());
  };
  return (
    <>
      <p>
        A new key was made here, and saved as <code>{FILE}</code>. It is not in force yet: you still sign with the old
        one. Afterwards, put this file in the place of <code>user.key</code>.
      </p>
      <p>
        Keep the file: other programs and browsers need it, and nobody can make it again.
        {pem === undefined && " If you do not have it any more, drop this key, and make another one."}
      </p>
      <dl>
        <dt>new public key</dt>
        <dd class="mono">{publicKey}</dd>
      </dl>
      <div class="row">
        <Action class="main" run={replace}>
          Put it in the place of the old key
        </Action>
        {pem !== undefined && <button onClick={() => save(FILE, pem)}>Save it again</button>}
        <Action run={drop}>Drop it</Action>
      </div>
    </>
  );
}
