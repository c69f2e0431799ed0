import { createPrivateKey, sign } from "node:crypto";
import { readFileSync, realpathSync, statSync } from "node:fs";
import { dirname } from "node:path";

import { type Key, withLowerS } from "../encoding/keys.js";

/** The kinds of keys, by the names that Node.js gives to their curves. */
const KINDS: Readonly<Record<string, "secp256k1" | "p256">> = { secp256k1: "secp256k1", prime256v1: "p256" };

const NOT_ITS_OWNER = 0o077;

export interface KeyOptions {
  /**
   * Opens encrypted keys. Default: the first line of the file that `MINIDLT_PASSPHRASE_FILE` names, or else of
   * `$CREDENTIALS_DIRECTORY/passphrase`.
   */
  readonly passphrase?: string | Buffer | undefined;
}

/**
 * Reads a private key from a PEM file, as `openssl` and `minidlt keygen` write it. Rejects if others than its owner can
 * read the file.
 */
export function readKey(path: string, options: KeyOptions = {}): Promise<Key> {
  return new Promise((resolve) => resolve(keyIn(path, options)));
}

function keyIn(path: string, options: KeyOptions): Key {
  const key = createPrivateKey(readPem(path, options));
  // Node.js signs up to 20 times faster than what browsers use.
  if (key.asymmetricKeyType === "ed25519") return { sign: (message) => sign(null, message, key) };
  const kind = KINDS[key.asymmetricKeyDetails?.namedCurve ?? ""];
  if (kind === undefined) throw new TypeError(`${path}: a key of secp256k1, Ed25519 or P-256 is expected`);
  return { sign: (message) => withLowerS(sign("sha256", message, { key, dsaEncoding: "ieee-p1363" }), kind) };
}

/** Returns the private key in a file as PEM that is not encrypted. */
export function readPem(path: string, options: KeyOptions = {}): Buffer {
  refuseIfExposed(path);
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

/** Throws if others than its owner can read a key file, with the exceptions of the command line. */
function refuseIfExposed(path: string): void {
  const { mode, uid, gid } = statSync(path);
  const others = mode & NOT_ITS_OWNER;
  // Secrets are mounted so for programs that run as another user.
  const isSharedByRoot = uid === 0 && others === 0o040;
  const isForGroup = others === 0o060 && isInGroupDirectory(path, gid);
  if (process.platform === "win32" || others === 0 || isSharedByRoot || isForGroup) return;

  const octal = (mode & 0o7777).toString(8).padStart(4, "0");
  const typed = /^[\w./@-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
  throw new Error(
    `${path} has mode ${octal}, so other users can read it; run: chmod 600 ${typed}; ` +
      "or, for a secret mounted by root, give it mode 0440 and the group of this process",
  );
}

/** Kubernetes' fsGroup hands a volume over to a group in this way. */
function isInGroupDirectory(path: string, group: number): boolean {
  const { mode, gid } = statSync(dirname(realpathSync(path)));
  return gid === group && (mode & 0o2070) === 0o2070;
}
