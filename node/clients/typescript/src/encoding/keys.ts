/** Signing keys. */

import { ed25519 } from "@noble/curves/ed25519.js";
import { p256 } from "@noble/curves/nist.js";
import { secp256k1 } from "@noble/curves/secp256k1.js";

import { concat, fromBase64, fromHex, toHex } from "./bytes.js";

/** Signs messages with a private key. It may ask a key store or a security module to do it. */
export interface Key {
  /** Returns the signature of a message, 64 bytes. */
  sign(message: Uint8Array): Uint8Array | Promise<Uint8Array>;
}

/** The kinds of keys that the ledger takes. */
export type KeyKind = "secp256k1" | "ed25519" | "p256";

/** A key whose secret this program has. */
export interface SecretKey extends Key {
  readonly kind: KeyKind;
  /** As the ledger shows it, in hexadecimal. */
  readonly publicKey: string;
}

const SIGNERS = {
  ed25519: (message: Uint8Array, secret: Uint8Array) => ed25519.sign(message, secret),
  // Of the two possible S, nodes take the lower one.
  secp256k1: (message: Uint8Array, secret: Uint8Array) => secp256k1.sign(message, secret, { lowS: true }),
  p256: (message: Uint8Array, secret: Uint8Array) => p256.sign(message, secret, { lowS: true }),
};

const ORDERS = { secp256k1: secp256k1.Point.Fn.ORDER, p256: p256.Point.Fn.ORDER };

/** How the ledger writes public keys, so that nobody takes one kind for another. */
const PUBLIC_KEYS: Readonly<Record<KeyKind, (secret: Uint8Array) => string>> = {
  ed25519: (secret) => `ed${toHex(ed25519.getPublicKey(secret))}`,
  secp256k1: (secret) => toHex(secp256k1.getPublicKey(secret)),
  p256: (secret) => toHex(p256.getPublicKey(secret)).replace(/^0/, "1"),
};

/** Where the secret stands in a key of PKCS#8 (RFC 5958), in hexadecimal. */
const SECRETS: Readonly<Record<KeyKind, RegExp>> = {
  ed25519: /^30..02010[01]300506032b657004220420(.{64})/,
  secp256k1: /^30(?:81)?..020100301006072a8648ce3d020106052b8104000a04..30..0201010420(.{64})/,
  p256: /^30(?:81)?..020100301306072a8648ce3d020106082a8648ce3d03010704..30..0201010420(.{64})/,
};

/** Reads a private key from the text of a PEM file, as `openssl` and `minidlt keygen` write it. */
export function parseKey(pem: string): SecretKey {
  const [, base64 = ""] = /-----BEGIN PRIVATE KEY-----([^-]*)-----END/.exec(pem) ?? [];
  const key = toHex(fromBase64(base64));
  for (const [kind, place] of Object.entries(SECRETS)) {
    const secret = place.exec(key)?.[1];
    if (secret !== undefined) return secretKey(kind as KeyKind, fromHex(secret));
  }
  throw new TypeError("a private key of secp256k1, Ed25519 or P-256 is expected, as PEM and not encrypted");
}

/** Returns a key for its 32 secret bytes. `parseKey` reads one from a PEM file. */
export function secretKey(kind: KeyKind, secret: Uint8Array): SecretKey {
  const sign = SIGNERS[kind];
  // The secret is no member, so that nobody prints it by mistake.
  return { kind, publicKey: PUBLIC_KEYS[kind](secret), sign: (message) => sign(message, secret) };
}

/** Whether this is a signature of the message by a key, which is written as the ledger shows it. */
export function isSignedBy(publicKey: string, message: Uint8Array, signature: Uint8Array): boolean {
  if (signature.length !== 64) return false;
  if (publicKey.startsWith("ed")) return ed25519.verify(signature, message, fromHex(publicKey.slice(2)));
  const curve = publicKey.startsWith("1") ? p256 : secp256k1;
  return curve.verify(signature, message, fromHex(publicKey.replace(/^1/, "0")));
}

/**
 * Of the two possible S of a signature, nodes take the lower one. Browsers, key stores and security modules give either.
 *
 * @param signature 64 bytes, R and S
 */
export function withLowerS(signature: Uint8Array, kind: keyof typeof ORDERS): Uint8Array {
  const order = ORDERS[kind];
  const s = BigInt(`0x${toHex(signature.subarray(32))}`);
  if (s <= order / 2n) return signature;
  return concat(signature.subarray(0, 32), fromHex((order - s).toString(16).padStart(64, "0")));
}
