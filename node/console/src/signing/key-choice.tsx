import { useState } from "preact/hooks";

import { href, usePath } from "../browser/router.js";
import { type Keyring, NO_KEY } from "../keys/keyring.js";
import { useSession } from "../ledger/session.js";
import { keyKind } from "../registry/members.js";
import { asError } from "../ui/load.js";
import { Notice } from "../ui/notice.js";
import { useObservable } from "../ui/observable.js";
import { ForeignNodeNotice } from "./foreign-node.js";

/** The person's key. The component is re-rendered when another one is there. */
export function useKeyring(): Keyring {
  const { keys } = useSession();
  useObservable(keys);
  return keys;
}

/** Says whose key signs, or lets the person choose its file. */
export function KeyChoice() {
  const keys = useKeyring();
  const { isSignedIn } = useSession();
  if (!keys.isAtHome) return <ForeignNodeNotice />;
  if (keys.isSealed) return <p class="quiet small">Signed with the key of {keys.owner}, which your passkey unlocks.</p>;
  if (keys.isOpen) {
    return (
      <p class="quiet small">
        Signed with the key of {keys.owner}, {keys.isKept ? "which this browser keeps." : <StorageHint keys={keys} />}
      </p>
    );
  }
  if (!isSignedIn) return <KeyFile />;
  return (
    <>
      <Notice tone="warn">{NO_KEY}</Notice>
      <details class="small">
        <summary>I have the key as a file</summary>
        <div class="stack">
          <KeyFile />
        </div>
      </details>
    </>
  );
}

function KeyFile() {
  const { keys } = useSession();
  const [error, setError] = useState<Error>();
  return (
    <>
      <label>
        Your signing key, user.key. It stays in this browser.
        <input
          type="file"
          accept=".key,.pem"
          onChange={({ currentTarget: input }) => {
            const [file] = input.files ?? [];
            if (file === undefined) return;
            setError(undefined);
            // Emptied, so that the same file can be chosen again.
            keys.open(file).catch((error: unknown) => {
              setError(asError(error));
              input.value = "";
            });
          }}
        />
      </label>
      {error && <Notice tone="bad">{error.message}</Notice>}
    </>
  );
}

/** Says why the browser will ask for the file again, and what helps. */
function StorageHint({ keys: { publicKey = "" } }: { readonly keys: Keyring }) {
  const { isSignedIn } = useSession();
  const [screen] = usePath();
  const kind = keyKind(publicKey);
  if (isSignedIn) return <>which this tab keeps until you close it.</>;
  if (kind !== "secp256k1") return <>for this visit only, because this window cannot store keys.</>;
  return (
    <>
      for this visit only: browsers cannot store {kind} keys.{" "}
      {screen !== "key" && (
        <>
          Open <a href={href("key")}>Your key</a> to create one that can be stored.
        </>
      )}
    </>
  );
}
