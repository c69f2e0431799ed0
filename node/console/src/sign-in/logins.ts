/** The person's ways to sign in at this node. Each counts while the ledger has the signing key for which it was made. */

import type { api } from "minidlt/browser";

import { BadKey, NO_KEY, type SealedKeyFinder } from "../keys/keyring.js";
import { touch } from "../keys/passkeys.js";
import { type Secret, unseal } from "../keys/sealing.js";
import { get } from "../ledger/requests.js";

/** The first that fits counts: browsers also name those from which they descend. */
const BROWSERS = { Edge: /Edg/, Firefox: /Firefox|FxiOS/, Chrome: /Chrom|CriOS/, Safari: /Safari/ };
const SYSTEMS = { Android: /Android/, iPhone: /iPhone/, iPad: /iPad/, Windows: /Windows/, Mac: /Mac/, Linux: /Linux/ };

export async function listLogins(signal?: AbortSignal): Promise<readonly api.Login[]> {
  return (await get<api.Logins>("/v1/logins", signal)).logins;
}

export const findSealedKey: SealedKeyFinder = async () => {
  const logins = (await listLogins()).filter(({ passkey, sealed_key }) => passkey && sealed_key);
  if (logins.length === 0) return undefined;
  return async () => {
    const { assertion, secret } = await touch(passkeysOf(logins));
    const pem = await unsealLogin(logins, assertion.id, secret);
    if (pem === undefined) throw new BadKey(`This passkey cannot unlock your key in this browser. ${NO_KEY}`);
    return pem;
  };
};

/** Returns the signing key, if this passkey seals it. */
export async function unsealLogin(logins: readonly api.Login[], passkey: string, secret: Secret | undefined) {
  const sealed = logins.find((login) => login.passkey === passkey)?.sealed_key;
  return sealed && secret ? unseal(sealed, secret).catch(() => undefined) : undefined;
}

/** What people know this device by, such as `Chrome on Windows`. */
export function thisDevice(): string {
  const first = (names: Record<string, RegExp>) =>
    Object.keys(names).find((name) => names[name]?.test(navigator.userAgent));
  return [first(BROWSERS) ?? "A browser", first(SYSTEMS)].filter(Boolean).join(" on ");
}

export function passkeysOf(logins: readonly api.Login[]): readonly string[] {
  return logins.flatMap(({ passkey }) => passkey ?? []);
}
