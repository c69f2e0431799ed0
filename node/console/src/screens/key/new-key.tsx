/** Makes a key, and has the ledger take it in place of the old one. */

import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { save } from "../../browser/download.js";
import type { NewKeyPair } from "../../keys/keyring.js";
import { get } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import { useKeyring } from "../../signing/key-choice.js";
import { useSigning } from "../../signing/provider.js";
import { Action } from "../../ui/action.js";
import { Notice } from "../../ui/notice.js";
import { replaceKey } from "./replacement.js";

/** Another name than that of the old key, which is needed until the new one is in force. */
const FILE = "user-new.key";

export function NewKey() {
  const keys = useKeyring();
  const { isSignedIn } = useSession();
  const [isDone, setDone] = useState(false);
  return (
    <section class="card" aria-labelledby="new-key">
      <h2 id="new-key">Replace your key</h2>
      {isSignedIn ? (
        <Replacement />
      ) : keys.made ? (
        <Offer made={keys.made} done={() => setDone(true)} />
      ) : isDone ? (
        <Notice tone="good">
          The new key is active and stored in this browser. The old key no longer works: use the file{" "}
          <code>{FILE}</code> to replace <code>user.key</code>.
        </Notice>
      ) : (
        <>
          <p>Create a key in this browser, save it to a file, then activate it to replace the old key.</p>
          <div>
            <Action run={async () => save(FILE, await keys.make())}>Create a new key</Action>
          </div>
        </>
      )}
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
      <p>Do this if you lose a device. The old key stops working, and you can then sign in only on this device.</p>
      {pem !== undefined && <Notice tone="good">The new key is active. Your other devices need a new link.</Notice>}
      <div class="row">
        <Action run={async () => setPem(await replaceKey(session, sign))}>Create a new key</Action>
        {pem !== undefined && <button onClick={() => save(FILE, pem)}>Save as a file for applications</button>}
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
        A new key was created and saved as <code>{FILE}</code>. It is not active yet, so you still sign with the old
        key. After activating it, use this file to replace <code>user.key</code>.
      </p>
      <p>
        Keep the file: other applications and browsers need it, and it cannot be recreated.
        {pem === undefined && " If you no longer have it, discard this key and create another."}
      </p>
      <dl>
        <dt>new public key</dt>
        <dd class="mono">{publicKey}</dd>
      </dl>
      <div class="row">
        <Action class="main" run={replace}>
          Activate the new key
        </Action>
        {pem !== undefined && <button onClick={() => save(FILE, pem)}>Save again</button>}
        <Action run={drop}>Discard</Action>
      </div>
    </>
  );
}
