import { makePasskey } from "../keys/passkeys.js";
import { seal } from "../keys/sealing.js";
import type { Session } from "../ledger/session.js";
import { listLogins, passkeysOf, thisDevice } from "./logins.js";

/** Makes a passkey on this device. If it can seal the signing key, the browser keeps that no longer. */
export async function addPasskey({ keys, change }: Session): Promise<void> {
  const logins = await listLogins();
  const pem = keys.isReadable ? await keys.readOut() : undefined;
  // Without the key, the node would refuse the passkey.
  await keys.unlock();
  const { passkey, secret } = await makePasskey(keys.owner, passkeysOf(logins));
  const sealed_key = pem && secret ? await seal(pem, secret) : null;
  await change("POST", "/v1/logins", { public_key: keys.publicKey, passkey, sealed_key, device: thisDevice() });
  if (pem && secret) await keys.borrow(pem);
  await keys.findSealed();
}
