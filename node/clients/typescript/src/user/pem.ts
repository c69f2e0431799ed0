import { createPrivateKey, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { dirname } from "node:path";

import { type Key, withLowerS } from "../encoding/keys.js";

/** The kinds of keys, by the names that Node.js gives to their curves. */
const KINDS: Readonly<Record<string, "secp256k1" | "p256">> = { secp256k1: "secp256k1", prime256v1: "p256" };

const NOT_ITS_OWNER = 0o077;
const warned = new Set<string>();

export interface KeyOptions {
  /**
   * Opens encrypted keys. Default: the first line of the file that `MINIDLT_PASSPHRASE_FILE` names, or else of
   * `$CREDENTIALS_DIRECTORY/passphrase`.
   */
  readonly passphrase?: string | Buffer | undefined;
}

/**
 * Reads a private key from a PEM file, as `openssl` and `minidlt keygen` write it. Warns once if others than its owner can
 * read the file.
 */
export async function readKey(path: string, options: KeyOptions = {}): Promise<Key> {
  if (!warned.has(path) && (await isExposed(path))) {
    warned.add(path);
    process.emitWarning(`other users can read or change ${path}: run chmod 600 ${path}`);
  }
  const key = createPrivateKey(readPem(path, options));
  // Node.js signs up to 20 times faster than what browsers use.
  if (key.asymmetricKeyType === "ed25519") return { sign: (message) => sign(null, message, key) };
  const kind = KINDS[key.asymmetricKeyDetails?.namedCurve ?? ""];
  if (kind === undefined) throw new TypeError(`${path}: a key of secp256k1, Ed25519 or P-256 is expected`);
  return { sign: (message) => withLowerS(sign("sha256", message, { key, dsaEncoding: "ieee-p1363" }), kind) };
}

/** Returns the private key in a file as PEM that is not encrypted. */
export function readPem(path: string, options: KeyOptions = {}): Buffer {
  const key = readFileSync(path);
  if (!key.includes("BEGIN ENCRYPTED PRIVATE KEY")) return key;
  const passphrase = passphraseFor(path, options);
  try {
    return Buffer.from(createPrivateKey({ key, passphrase }).export({ type: "pkcs8", format: "pem" }));
  } catch (cause) {
    throw new Error(`${path}: the passphrase is wrong, or the file is damaged`, { cause });
  }
}

function passphraseFor(key: string, { passphrase }: KeyOptions): string | Buffer {
  const { MINIDLT_PASSPHRASE_FILE: named, CREDENTIALS_DIRECTORY: credentials } = process.env;
  const file = named || (credentials && `${credentials}/passphrase`);
  let why = "no passphrase is given";
  try {
    // The decoder drops a byte order mark.
    if (file) passphrase ??= new TextDecoder().decode(readFileSync(file)).split(/\r?\n/)[0];
  } catch (error) {
    // Without its name: the variable may hold the passphrase itself by mistake.
    why = `the passphrase file cannot be read (${(error as NodeJS.ErrnoException).code})`;
  }
  if (passphrase?.length) return passphrase;
  throw new Error(`${key} is encrypted, and ${why}: pass \`passphrase\`, or name a file in MINIDLT_PASSPHRASE_FILE`);
}

async function isExposed(path: string): Promise<boolean> {
  const { mode, uid, gid } = await stat(path);
  const others = mode & NOT_ITS_OWNER;
  // Secrets are mounted so for programs that run as another user.
  const isSharedByRoot = uid === 0 && others === 0o040;
  const isForGroup = others === 0o060 && (await isInGroupDirectory(path, gid));
  return process.platform !== "win32" && others !== 0 && !isSharedByRoot && !isForGroup;
}

/** Kubernetes' fsGroup hands a volume over to a group in this way. */
async function isInGroupDirectory(path: string, group: number): Promise<boolean> {
  const { mode, gid } = await stat(dirname(await realpath(path)));
  return gid === group && (mode & 0o2070) === 0o2070;
}
