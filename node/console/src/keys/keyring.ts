/**
 * The person's signing key. It never leaves the browser, and no message names any part of it.
 *
 * Keys of Ed25519 and P-256 are kept by the browser in a form that nobody can read out. A key of secp256k1, with which
 * browsers cannot sign, is used from its file until the page is closed.
 *
 * All of this holds only at a node of the person's own organisation. At others, it takes, makes and keeps no key.
 */

import { type Key, type KeyKind, type SecretKey, type api, parseKey, toBase64, withLowerS } from "minidlt/browser";

import { pemBlock } from "../formats/der.js";
import { nameOf } from "../formats/words.js";
import { Observable } from "../ui/observable.js";
import { forgetKeys, keepKey, keepMade, keptKey, madeKey } from "./store.js";

/** Why a file is not taken. What it says is for the person. */
export class BadKey extends Error {}

/** The version of the rules that allows the keys that browsers make and keep. */
export const KEY_RULES = 2;

/** A key that was made here, to take the place of the old one. */
export interface NewKeyPair {
  readonly publicKey: string;
  /** The text of its file, which only the person gets. It is forgotten when the page is closed. */
  readonly pem?: string;
}

const MAX_FILE_BYTES = 64 << 10;
/** With which keys browsers sign. Some lack Ed25519. */
const ALGORITHMS: Readonly<Partial<Record<KeyKind, { name: string; namedCurve?: string }>>> = {
  ed25519: { name: "Ed25519" },
  p256: { name: "ECDSA", namedCurve: "P-256" },
};

export class Keyring extends Observable implements Key {
  #isAtHome = false;
  #key: Key | undefined;
  #isKept = false;
  #made: NewKeyPair | undefined;
  /** The key that the ledger has. */
  #publicKey: string | undefined;
  /** How often the ledger's entry of the user had changed when the node told of it last. */
  #revision: number;
  /** Tells the other windows of this browser whose key they must forget. */
  readonly #others = new BroadcastChannel("minidlt-forget-key");

  constructor(readonly me: api.Caller) {
    super();
    this.#publicKey = me.user?.public_key;
    this.#revision = me.user?.revision ?? 0;
    this.#others.onmessage = ({ data: owner }) => {
      if (owner === this.owner) this.#close();
    };
  }

  /** Whether the page is known to come from a node of the person's own organisation. */
  get isAtHome(): boolean {
    return this.#isAtHome;
  }

  get isOpen(): boolean {
    return this.#key !== undefined;
  }

  /** Whether the browser has it also next time. */
  get isKept(): boolean {
    return this.#isKept;
  }

  /** The user whose key it is. */
  get owner(): string {
    return nameOf(this.me.identity);
  }

  get publicKey(): string | undefined {
    return this.#publicKey;
  }

  /** The key that was made here and is not in force yet. */
  get made(): NewKeyPair | undefined {
    return this.#made;
  }

  /** Learns whose node the page comes from. At home, it takes up the key that the browser keeps. */
  async locate(organisation: string): Promise<void> {
    if (organisation !== this.me.identity.organisation) {
      // Earlier releases kept keys at every node.
      return forgetKeys(this.owner).catch(() => undefined);
    }
    this.#isAtHome = true;
    await this.#restore();
    this.tell();
  }

  /** Uses the key of a PEM file. Throws `BadKey` if it is not the one that the ledger has for this user. */
  async open(file: File): Promise<void> {
    this.#checkAtHome();
    if (file.size > MAX_FILE_BYTES) throw new BadKey(`${file.name} is no key file: it is too large.`);
    const pem = await file.text();
    const secret = read(pem, file.name);
    if (secret.publicKey !== this.#publicKey) {
      throw new BadKey(
        `${file.name} is not the key that the ledger has for ${this.owner}. ` +
          "Choose the file user.key of this user; tls.key belongs to the certificate. " +
          "If the key was replaced, choose the new file.",
      );
    }
    const imported = await imports(pem, secret.kind);
    const isKept = imported !== undefined && (await keep(this.owner, secret.publicKey, imported));
    this.#use(imported ? signerOf(imported) : secret, isKept);
  }

  async sign(message: Uint8Array): Promise<Uint8Array> {
    if (this.#key === undefined) throw new BadKey("Choose your signing key first.");
    return this.#key.sign(message);
  }

  /** Makes a key that can take the place of the old one, and returns the text of its file. The browser keeps it already. */
  async make(): Promise<string> {
    this.#checkAtHome();
    const pem = await generated();
    const { kind, publicKey } = parseKey(pem);
    const imported = await imports(pem, kind);
    const isKept = imported !== undefined && (await keep(this.owner, publicKey, imported));
    if (isKept) await keepMade(this.owner, publicKey).catch(() => undefined);
    this.#made = { publicKey, pem };
    this.tell();
    return pem;
  }

  /** Forgets the key that was made here. The old one stays in force. */
  async drop(): Promise<void> {
    try {
      await forgetKeys(this.owner, this.#publicKey);
    } finally {
      this.#made = undefined;
      this.tell();
    }
  }

  /** Signs with the new key from now on, because the ledger has it. */
  async replace({ publicKey, pem }: NewKeyPair): Promise<void> {
    this.#publicKey = publicKey;
    this.#made = undefined;
    // What the browser keeps takes its place, if it keeps it.
    this.#use(pem === undefined ? undefined : parseKey(pem), false);
    await this.#restore();
    await forgetKeys(this.owner, publicKey).catch(() => undefined);
  }

  /** Takes up another key that the ledger has now. It may have been replaced in another window, or by another program. */
  async renew(user: api.User | null): Promise<void> {
    // Of two answers, the older one may come last.
    if (user === null || (user.revision ?? 0) <= this.#revision) return;
    this.#revision = user.revision ?? 0;
    const publicKey = user.public_key;
    if (publicKey === this.#publicKey) return;
    if (publicKey === this.#made?.publicKey) return this.replace(this.#made);
    this.#publicKey = publicKey;
    this.#use(undefined, false);
    await this.#restore();
  }

  /** Removes the key from this browser, and from all of its windows. */
  async forget(): Promise<void> {
    // Told when the browser has done it, since the person may close the page at once.
    try {
      await forgetKeys(this.owner);
    } finally {
      this.#others.postMessage(this.owner);
      this.#close();
    }
  }

  #checkAtHome(): void {
    if (!this.#isAtHome) throw new BadKey(`Sign only at a node of ${this.me.identity.organisation}.`);
  }

  async #restore(): Promise<void> {
    if (!this.#isAtHome || this.#publicKey === undefined) return;
    const key = await keptKey(this.owner, this.#publicKey).catch(() => undefined);
    if (key) this.#use(signerOf(key), true);
    const made = await madeKey(this.owner).catch(() => undefined);
    // It may have come in force while the page was closed.
    if (made === this.#publicKey) await forgetKeys(this.owner, made).catch(() => undefined);
    else if (made !== undefined && made !== this.#made?.publicKey) this.#made = { publicKey: made };
  }

  #close(): void {
    this.#made = undefined;
    this.#use(undefined, false);
  }

  #use(key: Key | undefined, isKept: boolean): void {
    this.#key = key;
    this.#isKept = isKept;
    this.tell();
  }
}

function read(pem: string, name: string): SecretKey {
  if (pem.includes("BEGIN ENCRYPTED PRIVATE KEY")) {
    throw new BadKey(`${name} is encrypted. Decrypt it first: openssl pkcs8 -in ${name} -out plain.key`);
  }
  try {
    return parseKey(pem);
  } catch {
    // Without the cause, which may name a part of the file.
    throw new BadKey(`${name} holds no signing key. Choose the file user.key, which begins with BEGIN PRIVATE KEY.`);
  }
}

/** Gives a key to the browser, if it can sign with such keys. Nobody gets it back. */
async function imports(pem: string, kind: KeyKind): Promise<CryptoKey | undefined> {
  const [algorithm, block] = [ALGORITHMS[kind], pemBlock(pem, "PRIVATE KEY")];
  if (algorithm === undefined || block === undefined) return undefined;
  return crypto.subtle.importKey("pkcs8", block.der, algorithm, false, ["sign"]).catch(() => undefined);
}

/** Returns whether the browser has it also next time. In a private window, it may not. */
function keep(user: string, publicKey: string, key: CryptoKey): Promise<boolean> {
  return keepKey(user, publicKey, key).then(
    () => true,
    () => false,
  );
}

function signerOf(key: CryptoKey): Key {
  const { name } = key.algorithm;
  return {
    sign: async (message) => {
      const signed = new Uint8Array(await crypto.subtle.sign({ name, hash: "SHA-256" }, key, new Uint8Array(message)));
      return name === "ECDSA" ? withLowerS(signed, "p256") : signed;
    },
  };
}

async function generated(): Promise<string> {
  const make = (algorithm: object) => crypto.subtle.generateKey(algorithm as EcKeyGenParams, true, ["sign", "verify"]);
  const { privateKey } = await make(ALGORITHMS.ed25519 ?? {}).catch(() => make(ALGORITHMS.p256 ?? {}));
  const bytes = new Uint8Array(await crypto.subtle.exportKey("pkcs8", privateKey));
  const base64 = toBase64(bytes).replace(/.{64}(?=.)/g, "$&\n");
  return `-----BEGIN PRIVATE KEY-----\n${base64}\n-----END PRIVATE KEY-----\n`;
}
