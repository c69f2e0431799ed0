/** Signing keys that the browser makes and holds. */

import { type Key, type KeyKind, parseKey, toBase64, withLowerS } from "minidlt/browser";

import { pemBlock } from "../formats/der.js";
import { keepKey } from "./store.js";

/** With which keys browsers sign. Some lack Ed25519. */
const ALGORITHMS: Readonly<Partial<Record<KeyKind, { name: string; namedCurve?: string }>>> = {
  ed25519: { name: "Ed25519" },
  p256: { name: "ECDSA", namedCurve: "P-256" },
};

/** Makes a key, and returns it as PEM. */
export async function generateKey(): Promise<string> {
  const make = (algorithm: object) => crypto.subtle.generateKey(algorithm as EcKeyGenParams, true, ["sign", "verify"]);
  const { privateKey } = await make(ALGORITHMS.ed25519 ?? {}).catch(() => make(ALGORITHMS.p256 ?? {}));
  const bytes = new Uint8Array(await crypto.subtle.exportKey("pkcs8", privateKey));
  const base64 = toBase64(bytes).replace(/.{64}(?=.)/g, "$&\n");
  return `-----BEGIN PRIVATE KEY-----\n${base64}\n-----END PRIVATE KEY-----\n`;
}

/** Returns what signs with a key: the browser if it can, which gives the key to nobody. */
export async function signerFor(pem: string): Promise<Key> {
  const imported = await importKey(pem);
  return imported ? signerOf(imported) : parseKey(pem);
}

/** Returns whether the browser has the key also next time. In a private window, it may not. */
export async function keepUnreadable(user: string, pem: string): Promise<boolean> {
  const imported = await importKey(pem);
  if (imported === undefined) return false;
  return keepKey(user, parseKey(pem).publicKey, imported).then(
    () => true,
    () => false,
  );
}

export function signerOf(key: CryptoKey): Key {
  const { name } = key.algorithm;
  return {
    sign: async (message) => {
      const signed = new Uint8Array(await crypto.subtle.sign({ name, hash: "SHA-256" }, key, new Uint8Array(message)));
      return name === "ECDSA" ? withLowerS(signed, "p256") : signed;
    },
  };
}

async function importKey(pem: string): Promise<CryptoKey | undefined> {
  const [algorithm, block] = [ALGORITHMS[parseKey(pem).kind], pemBlock(pem, "PRIVATE KEY")];
  if (algorithm === undefined || block === undefined) return undefined;
  return crypto.subtle.importKey("pkcs8", block.der, algorithm, false, ["sign"]).catch(() => undefined);
}
