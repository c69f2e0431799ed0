/** A signing key as nodes hold it for people: a nonce, and then its PEM under AES-256-GCM, in base64url. */

import { fromBase64Url, toBase64Url } from "../formats/base64url.js";

const NONCE_BYTES = 12;

/** 32 bytes that no node sees: of a link, or of a passkey. */
export type Secret = Uint8Array<ArrayBuffer>;

export function newSecret(): Secret {
  return crypto.getRandomValues(new Uint8Array(32));
}

export async function seal(pem: string, secret: Secret): Promise<string> {
  const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
  const sealed = await crypto.subtle.encrypt(
    { name: "AES-GCM", iv },
    await keyOf(secret),
    new TextEncoder().encode(pem),
  );
  return toBase64Url(Uint8Array.of(...iv, ...new Uint8Array(sealed)));
}

/** Throws if the secret is another one, or the text was changed. */
export async function unseal(sealed: string, secret: Secret): Promise<string> {
  const bytes = fromBase64Url(sealed);
  const algorithm = { name: "AES-GCM", iv: bytes.subarray(0, NONCE_BYTES) };
  const pem = await crypto.subtle.decrypt(algorithm, await keyOf(secret), bytes.subarray(NONCE_BYTES));
  return new TextDecoder().decode(pem);
}

function keyOf(secret: Secret): Promise<CryptoKey> {
  return crypto.subtle.importKey("raw", secret, "AES-GCM", false, ["encrypt", "decrypt"]);
}
