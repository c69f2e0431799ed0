/** Passkeys (WebAuthn). One signs its person in and, with the extension PRF, gives a secret that seals the signing key. */

import type { api } from "minidlt/browser";

import { fromBase64Url, toBase64Url } from "../formats/base64url.js";
import { type Secret, newSecret } from "./sealing.js";

const encode = (text: string) => new TextEncoder().encode(text);

/** With another one, no key that is sealed could be opened. */
const PURPOSE = encode("minidlt/sealed-key/v1");
const extensions = { prf: { eval: { first: PURPOSE } } };
/** ES256, EdDSA and RS256, as COSE numbers them. */
const ALGORITHMS = [-7, -8, -257];

/**
 * Makes a passkey for `name@organisation`.
 *
 * @param passkeys the ids of those that still count. A device that has one of them makes no other.
 */
export async function makePasskey(user: string, passkeys: readonly string[] = []) {
  const name = `${user}, ${new Date().toLocaleDateString()}`;
  const publicKey: PublicKeyCredentialCreationOptions = {
    rp: { name: "minidlt" },
    // With an id that it knows, the device would destroy an earlier passkey, which may seal the only copy of a key.
    user: { id: newSecret(), name, displayName: name },
    // Nothing is attested: the signing key vouches for the passkey.
    challenge: newSecret(),
    pubKeyCredParams: ALGORITHMS.map((alg) => ({ type: "public-key", alg })),
    authenticatorSelection: { residentKey: "required", userVerification: "required" },
    excludeCredentials: descriptorsOf(passkeys),
    extensions,
  };
  const made = await ask("No passkey was created", () => navigator.credentials.create({ publicKey }));
  const spki = (made.response as AuthenticatorAttestationResponse).getPublicKey();
  if (spki === null) throw new Error("This browser does not provide the passkey’s public key. Use another browser.");
  const passkey: api.NewPasskey = { id: made.id, public_key: toBase64Url(spki) };
  let secret = await secretOf(made);
  // Some give their secret only when they are used.
  if (secret === undefined && made.getClientExtensionResults().prf?.enabled === true) {
    secret = (await touch([made.id]).catch(() => undefined))?.secret;
  }
  return { passkey, secret };
}

/** Asks for one of these passkeys, or for any if there are none. Only a node's challenge makes an assertion that signs in. */
export async function touch(passkeys: readonly string[], challenge = toBase64Url(newSecret())) {
  const publicKey: PublicKeyCredentialRequestOptions = {
    challenge: fromBase64Url(challenge),
    allowCredentials: descriptorsOf(passkeys),
    userVerification: "required",
    extensions,
  };
  const used = await ask("No passkey was used", () => navigator.credentials.get({ publicKey }));
  const { clientDataJSON, authenticatorData, signature } = used.response as AuthenticatorAssertionResponse;
  const assertion: api.Assertion = {
    id: used.id,
    client_data: toBase64Url(clientDataJSON),
    authenticator_data: toBase64Url(authenticatorData),
    signature: toBase64Url(signature),
  };
  return { assertion, secret: await secretOf(used) };
}

function descriptorsOf(passkeys: readonly string[]): PublicKeyCredentialDescriptor[] {
  return passkeys.map((id) => ({ type: "public-key", id: fromBase64Url(id) }));
}

/** The browser's own words for a failure cite the standard, and help nobody. */
async function ask(failure: string, question: () => Promise<Credential | null>): Promise<PublicKeyCredential> {
  if (!("PublicKeyCredential" in globalThis))
    throw new Error("This browser does not support passkeys. Use another browser.");
  try {
    return (await question()) as PublicKeyCredential;
  } catch (cause) {
    const { name } = cause as DOMException;
    if (name === "InvalidStateError") throw new Error("You already have a passkey on this device.", { cause });
    const reason =
      name === "SecurityError"
        ? "passkeys need an address with a host name and a trusted certificate. Tell your administrator"
        : "the request was cancelled, or this device has no matching passkey. Try again";
    throw new Error(`${failure}: ${reason}.`, { cause });
  }
}

async function secretOf(credential: PublicKeyCredential): Promise<Secret | undefined> {
  const first = credential.getClientExtensionResults().prf?.results?.first;
  // 1Password gives a plain array.
  const output = Array.isArray(first) ? Uint8Array.from(first) : first;
  if (!output?.byteLength) return undefined;
  const material = await crypto.subtle.importKey("raw", output, "HKDF", false, ["deriveBits"]);
  const algorithm = { name: "HKDF", hash: "SHA-256", salt: new Uint8Array(), info: PURPOSE };
  return new Uint8Array(await crypto.subtle.deriveBits(algorithm, material, 256));
}
