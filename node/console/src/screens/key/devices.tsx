/** The person's ways to sign in at this node, and the link that brings another device in. */

import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { toBase64Url } from "../../formats/base64url.js";
import { newSecret, seal } from "../../keys/sealing.js";
import { useSession } from "../../ledger/session.js";
import { getSignIn } from "../../sign-in/confirmation.js";
import { LinkView } from "../../sign-in/link-view.js";
import { listLogins } from "../../sign-in/logins.js";
import { addPasskey } from "../../sign-in/new-passkey.js";
import { useKeyring } from "../../signing/key-choice.js";
import { useSigning } from "../../signing/provider.js";
import { Action } from "../../ui/action.js";
import { asError, useResource } from "../../ui/load.js";
import { Mark, Notice } from "../../ui/notice.js";
import { Question } from "../../ui/question.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/time.js";
import { replaceKey } from "./replacement.js";

export function Devices() {
  const session = useSession();
  const keys = useKeyring();
  const sign = useSigning();
  const [logins, again] = useResource(
    (signal) => Promise.all([listLogins(signal), getSignIn(signal)]),
    [keys.publicKey],
  );
  const [link, setLink] = useState<api.SignInLink>();
  // Nobody signs in at this node.
  if (logins.state !== "ready") return null;
  const { isSignedIn, change } = session;
  const needsNewKey = isSignedIn && keys.isOpen && !keys.isReadable;
  const makeLink = async () => {
    // Who has a certificate has the key as a file.
    if (!isSignedIn) return setLink(await change<api.SignInLink>("POST", "/v1/sign-in-links", {}));
    const pem = await (needsNewKey ? replaceKey(session, sign) : keys.readOut());
    if (pem === undefined) return;
    const secret = newSecret();
    const made = await change<api.SignInLink>("POST", "/v1/sign-in-links", { sealed_key: await seal(pem, secret) });
    setLink({ ...made, url: `${made.url}/${toBase64Url(secret)}` });
  };
  return (
    <section class="card" aria-labelledby="devices">
      <h2 id="devices">Your devices</h2>
      <Logins of={logins.value[0]} inUse={logins.value[1].session?.passkey} again={again} />
      <div class="row">
        {isSignedIn && <Action run={() => addPasskey(session).then(again)}>Create a passkey</Action>}
        <Action run={makeLink}>Create a link for another device</Action>
      </div>
      {link ? (
        <LinkView of={link}>
          Open this link on your other device. Do not share it: anyone who has it can {isSignedIn ? "sign" : "read"} as
          you.
        </LinkView>
      ) : (
        needsNewKey && (
          <p class="quiet small">
            This browser cannot export your key, so creating a link also creates a new key. Devices with the old key
            will need a new link too.
          </p>
        )
      )}
    </section>
  );
}

interface LoginsProps {
  readonly of: readonly api.Login[];
  /** The passkey by which the person has signed in here. */
  readonly inUse: string | null | undefined;
  readonly again: () => void;
}

function Logins({ of, inUse, again }: LoginsProps) {
  const { keys, change } = useSession();
  const [asked, ask] = useState<api.Login>();
  const [error, setError] = useState<Error>();
  const remove = async ({ id }: api.Login) => {
    setError(undefined);
    await change("POST", `/v1/logins/${id}/remove`);
    again();
    await keys.findSealed();
  };
  if (of.length === 0) return <p>You have no passkey on this node yet.</p>;
  return (
    <>
      <Table
        columns={["Device", "Sign-in method", "Added", "Action"]}
        rows={of.map((login) => ({
          key: login.id,
          cells: [
            <>
              <bdi>{login.device}</bdi> {inUse && login.passkey === inUse && <Mark>this device</Mark>}
            </>,
            wayOf(login),
            <Time ms={login.created} short />,
            <button class="plain" aria-label={`Remove ${login.device}, ${wayOf(login)}`} onClick={() => ask(login)}>
              Remove
            </button>,
          ],
        }))}
      />
      {error && <Notice tone="bad">{error.message}</Notice>}
      {asked && (
        <Question
          title={`Remove ${asked.device}?`}
          text={
            of.length === 1
              ? "This is your last way to sign in. Without it, you will need a new invitation."
              : asked.sealed_key && !keys.isKept && of.filter(({ sealed_key }) => sealed_key).length === 1
                ? "No other passkey unlocks your signing key. Unless another device keeps the key, you will need a new invitation to sign."
                : "You can no longer sign in with it, and your other devices must sign in again. If the device is lost, also create a new key, because the device may still have the current one."
          }
          button="Remove"
          isDestructive
          answer={(isYes) => {
            ask(undefined);
            if (isYes) remove(asked).catch((error: unknown) => setError(asError(error)));
          }}
        />
      )}
    </>
  );
}

function wayOf({ passkey, sealed_key }: api.Login): string {
  if (!passkey) return "your company’s account";
  return sealed_key ? "a passkey that unlocks your key" : "a passkey";
}
