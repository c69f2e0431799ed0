/** An invitation, as the invited person sees it. */

import { parseKey, type api } from "minidlt/browser";
import { useEffect, useState } from "preact/hooks";

import { keepInTab } from "../browser/tab-storage.js";
import { nameOf } from "../formats/words.js";
import { KEEPS_NO_KEYS } from "../keys/keyring.js";
import { makePasskey } from "../keys/passkeys.js";
import { seal } from "../keys/sealing.js";
import { generateKey, keepUnreadable } from "../keys/web-crypto.js";
import { Action } from "../ui/action.js";
import { useResource } from "../ui/load.js";
import { getSignIn, sendConfirmed } from "./confirmation.js";
import { type Attempt, type SignInProps, goToProvider, isBackFromProvider } from "./flow.js";
import { KeyCode } from "../ui/key-code.js";
import { thisDevice } from "./logins.js";
import { RecoveryKey, type RecoveryKeys, signRequest } from "./recovery-key.js";

const PAUSE_MS = 1000;

export function Invitation({ stage, signInWith }: SignInProps<"invitation">) {
  const { user, display_name, invited_by } = stage.invitation;
  const { session, organisation } = stage.signIn;
  // The people of a hosted member have no account at the host.
  const provider = user.organisation === organisation ? stage.signIn.provider : null;
  const isOrganisation = user.organisation !== invited_by.organisation;
  const [recovery, setRecovery] = useState<RecoveryKeys>();
  const run = async () => signInWith(await accept({ ...stage, signIn: { ...stage.signIn, provider } }, recovery));
  // Somebody else may have signed in here, or the same person by a link.
  const needsAccount = provider !== null && (session === null || (session.user !== null && !isBackFromProvider));
  const leave = () => {
    keepInTab("invitation", undefined);
    signInWith({});
  };
  return (
    <>
      <p>
        {nameOf(invited_by)} invites you to work on the ledger as <b>{nameOf(user)}</b>
        {display_name && (
          <>
            {" "}
            (<bdi>{display_name}</bdi>)
          </>
        )}
        .
      </p>
      {isOrganisation && <RecoveryKey invitation={stage.invitation} set={setRecovery} />}
      {isOrganisation && !recovery ? null : needsAccount ? (
        <button class="main" onClick={goToProvider}>
          Use your company’s account
        </button>
      ) : (
        <>
          <Action class="main" working="Waiting for your passkey …" run={run}>
            Accept the invitation
          </Action>
          <p class="quiet small">
            Your device will ask for your fingerprint, face or PIN to create a passkey.{" "}
            {provider
              ? "The passkey protects your signing key. You can skip this step."
              : "You do not need a password."}
          </p>
        </>
      )}
      {session?.state === "active" && session.user && (
        <button class="plain" onClick={leave}>
          Ignore it and continue as {nameOf(session.user)}
        </button>
      )}
    </>
  );
}

/** Makes the person's signing key, and a passkey. The invitation is used up only when the key is safe. */
async function accept(
  { signIn, token, invitation }: SignInProps<"invitation">["stage"],
  recovery?: RecoveryKeys,
): Promise<Attempt> {
  const user = nameOf(invitation.user);
  const making = makePasskey(user);
  // Beside a provider, a passkey only unlocks the key.
  const { passkey, secret } = (await (signIn.provider ? making.catch(() => undefined) : making)) ?? {};
  const pem = await generateKey();
  if (secret === undefined && !(await keepUnreadable(user, pem))) throw new Error(KEEPS_NO_KEYS);
  const key = parseKey(pem);
  const login: api.NewLogin = {
    public_key: key.publicKey,
    passkey: passkey && (secret || !signIn.provider) ? passkey : null,
    sealed_key: secret ? await seal(pem, secret) : null,
    device: thisDevice(),
  };
  const join = recovery && (await signRequest(signIn.network, invitation, pem, recovery));
  await sendConfirmed(invitation.user, [key], "POST", "/v1/sign-in/acceptance", { token, login, join });
  keepInTab("invitation", undefined);
  return { unsealed: secret && pem };
}

export function Waiting({ stage: { signIn, unsealed }, signInWith }: SignInProps<"waiting">) {
  const [now, again] = useResource(getSignIn, []);
  useEffect(() => {
    if (now.state === "ready" && now.value.session?.state !== "unconfirmed") {
      return signInWith({ unsealed, notice: "Your invitation was withdrawn, or your session has ended." });
    }
    const timer = setTimeout(again, PAUSE_MS);
    return () => clearTimeout(timer);
  }, [now]);
  return (
    <>
      <p>The person who invited you must now confirm your identity. Tell them this code:</p>
      <p class="code">
        {signIn.session?.fingerprint ? (
          <span class="key-code">{signIn.session.fingerprint}</span>
        ) : (
          <KeyCode of={signIn.session?.public_key ?? ""} />
        )}
      </p>
      <p class="quiet small" role="status">
        {now.state === "failed"
          ? "The node is not responding. Retrying …"
          : "This page updates automatically. You can also close it and sign in at this address later."}
      </p>
    </>
  );
}
