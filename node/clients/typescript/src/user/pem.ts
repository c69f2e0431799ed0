import { createPrivateKey, sign } from "node:crypto";
import { readFile, stat } from "node:fs/promises";

import { type Key, withLowerS } from "../encoding/keys.js";

/** The kinds of keys, by the names that Node.js gives to their curves. */
const KINDS: Readonly<Record<string, "secp256k1" | "p256">> = { secp256k1: "secp256k1", prime256v1: "p256" };

const NOT_ITS_OWNER = 0o077;
const warned = new Set<string>();

/**
 * Reads a private key from a PEM file, as `openssl` and `minidlt keygen` write it. Warns once if others than its owner can
 * read the file.
 */
export async function readKey(path: string): Promise<Key> {
  if (!warned.has(path) && (await isExposed(path))) {
    warned.add(path);
    process.emitWarning(`other users can read or change ${path}: run chmod 600 ${path}`);
  }
  const key = createPrivateKey(await readFile(path));
  // Node.js signs up to 20 times faster than what browsers use.
  if (key.asymmetricKeyType === "ed25519") return { sign: (message) => sign(null, message, key) };
  const kind = KINDS[key.asymmetricKeyDetails?.namedCurve ?? ""];
  if (kind === undefined) throw new TypeError(`${path}: a key of secp256k1, Ed25519 or P-256 is expected`);
  return { sign: (message) => withLowerS(sign("sha256", message, { key, dsaEncoding: "ieee-p1363" }), kind) };
}

async function isExposed(path: string): Promise<boolean> {
  const { mode, uid } = await stat(path);
  const others = mode & NOT_ITS_OWNER;
  // Secrets are mounted so for programs that run as another user.
  const isSharedByRoot = uid === 0 && others === 0o040;
  return process.platform !== "win32" && others !== 0 && !isSharedByRoot;
}
