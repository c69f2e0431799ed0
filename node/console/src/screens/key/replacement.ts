import { type api, parseKey } from "minidlt/browser";

import { touch } from "../../keys/passkeys.js";
import { seal } from "../../keys/sealing.js";
import { get } from "../../ledger/requests.js";
import type { Session } from "../../ledger/session.js";
import { getSignIn, sendConfirmed } from "../../sign-in/confirmation.js";
import { listLogins, thisDevice } from "../../sign-in/logins.js";
import { addPasskey } from "../../sign-in/new-passkey.js";
import type { SignRequest, SignResult } from "../../signing/draft.js";

const WARNING =
  "The new key is stored on this device. Your other devices will need a new link, and applications will need the new key.";

/**
 * Gives a person who has signed in a new key, and returns it as PEM once it is in force. The session's login and the
 * passkey that seals the key are carried over first, since all others end with the old key.
 */
export async function replaceKey(
  session: Session,
  sign: (wanted: SignRequest) => Promise<SignResult>,
): Promise<string | undefined> {
  const { keys, me } = session;
  const before = await getSignIn();
  // A link leaves no login that could be carried over.
  if (!before.provider && !before.session?.passkey) await addPasskey(session);
  const [now, logins, { user }] = await Promise.all([getSignIn(), listLogins(), get<api.Caller>("/v1/me")]);
  await keys.unlock();
  const sealing = logins.flatMap(({ passkey, sealed_key }) => (passkey && sealed_key ? [passkey] : []));
  const own = sealing.filter((passkey) => passkey === now.session?.passkey);
  // A session from the provider has no passkey of its own.
  const passkeys = own.length === 0 && keys.isSealed ? sealing : own;
  const { assertion, secret } = passkeys.length > 0 ? await touch(passkeys) : {};
  if (keys.isSealed && !secret)
    throw new Error("This passkey cannot protect a new key here. Use the passkey that unlocks your current key.");
  const pem = await keys.make({ isSealed: secret !== undefined });
  const made = parseKey(pem);
  const public_key = made.publicKey;
  const sealed_key = secret ? await seal(pem, secret) : null;
  await sendConfirmed(me.identity, [keys, made], "POST", "/v1/logins", {
    public_key,
    sealed_key,
    ...(secret && assertion && { sealed_by: assertion.id }),
    device: thisDevice(),
  });
  const change_user = { user: me.identity, revision: user?.revision ?? 0, public_key };
  const { state } = await sign({ what: { change: { change_user } }, warning: WARNING });
  if (state !== "committed") return undefined;
  await keys.replace({ publicKey: public_key, pem });
  return pem;
}
