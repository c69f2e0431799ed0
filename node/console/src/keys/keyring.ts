/**
 * The person's signing key. No node sees it, and no message names any part of it.
 *
 * Keys of Ed25519 and P-256 are kept by the browser in a form that nobody can read out. A key of secp256k1, with which
 * browsers cannot sign, is used from its file until the page is closed. For people who sign in, a passkey seals the key
 * where it can, and then the browser keeps nothing; until then, the tab keeps what the browser cannot.
 *
 * All of this holds only at a node of the person's own organisation. At others, it takes, makes and keeps no key.
 */

import { type Key, type api, parseKey } from "minidlt/browser";

import { fromTab, keepInTab } from "../browser/tab-storage.js";
import { nameOf } from "../formats/words.js";
import { Observable } from "../ui/observable.js";
import { forgetKeys, keepMade, keptKey, madeKey } from "./store.js";
import { generateKey, keepUnreadable, signerFor, signerOf } from "./web-crypto.js";

/** Why a key is not taken, or not there. What it says is for the person. */
export class BadKey extends Error {}

/** A key that was made here, to take the place of the old one. */
export interface NewKeyPair {
  readonly publicKey: string;
  /** The text of its file, which only the person gets. It is forgotten when the page is closed. */
  readonly pem?: string;
}

/** Looks whether a passkey seals the key. If so, returns what asks for that passkey, and gives the key as PEM. */
export type SealedKeyFinder = () => Promise<(() => Promise<string>) | undefined>;

export const NO_KEY =
  "Your signing key is not on this device. On a device that has it, create a link under “Your key” and open the link here. " +
  "If the key is lost, ask your administrator for a new invitation.";

export const KEEPS_NO_KEYS = "This window cannot store a signing key. Turn off private browsing.";

const MAX_FILE_BYTES = 64 << 10;

export class Keyring extends Observable implements Key {
  #isAtHome = false;
  #key: Key | undefined;
  #isKept = false;
  /** The key of a person who has signed in, while no passkey seals it and this page still knows it. */
  #pem: string | undefined;
  #unseal: (() => Promise<string>) | undefined;
  /** Many signatures at once wait for the same touch. */
  #unlocking: Promise<unknown> | undefined;
  readonly #findSealed: SealedKeyFinder | undefined;
  #made: NewKeyPair | undefined;
  /** The key that the ledger has. */
  #publicKey: string | undefined;
  /** How often the ledger's entry of the user had changed when the node told of it last. */
  #revision: number;
  /** Tells the other windows of this browser whose key they must forget. */
  readonly #others = new BroadcastChannel("minidlt-forget-key");

  /** @param findSealed for people who have signed in */
  constructor(
    readonly me: api.Caller,
    findSealed?: SealedKeyFinder,
  ) {
    super();
    this.#findSealed = findSealed;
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

  /** Whether it takes a passkey to have it next time. */
  get isSealed(): boolean {
    return this.#unseal !== undefined && !this.#isKept && this.#pem === undefined;
  }

  /** Whether it can be passed on to another device, or to a passkey. */
  get isReadable(): boolean {
    return this.#pem !== undefined || this.isSealed;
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
    if (organisation !== (this.me.host ?? this.me.identity.organisation)) {
      // Earlier releases kept keys at every node.
      return forgetKeys(this.owner).catch(() => undefined);
    }
    if (this.#isAtHome) return;
    this.#isAtHome = true;
    await this.#restore();
    this.tell();
  }

  /** Uses the key of a PEM file. Throws `BadKey` if it is not the one that the ledger has for this user. */
  async open(file: File): Promise<void> {
    this.#checkAtHome();
    if (file.size > MAX_FILE_BYTES) throw new BadKey(`${file.name} is too large to be a key file.`);
    const pem = await file.text();
    if (publicKeyIn(pem, file.name) !== this.#publicKey) {
      throw new BadKey(
        `${file.name} is not the registered key of ${this.owner}. ` +
          "Choose this user’s user.key file, not tls.key, which belongs to the certificate. " +
          "If the key was replaced, choose the new file.",
      );
    }
    await this.keep(pem);
  }

  /** Uses a key that no passkey seals, and keeps it as well as this browser can. */
  async keep(pem: string): Promise<void> {
    const key = await this.#signerFor(pem);
    const isKept = await keepUnreadable(this.owner, pem);
    if (this.#findSealed) {
      this.#pem = pem;
      keepInTab("key", isKept ? undefined : pem);
    }
    this.#use(key, isKept);
  }

  /** Uses a key that a passkey seals, until the page is closed. The browser keeps no copy. */
  async borrow(pem: string): Promise<void> {
    const key = await this.#signerFor(pem);
    this.#unseal ??= await this.#findSealed?.();
    this.#pem = undefined;
    keepInTab("key", undefined);
    if (this.#isKept) await forgetKeys(this.owner).catch(() => undefined);
    this.#use(key, false);
  }

  /** Asks for the passkey, unless the key is at hand. */
  async unlock(): Promise<void> {
    if (this.isOpen) return;
    this.#unlocking ??= this.readOut().finally(() => (this.#unlocking = undefined));
    await this.#unlocking;
  }

  /** Returns the key as PEM, if it `isReadable`. It may ask for the passkey. */
  async readOut(): Promise<string> {
    const pem = this.#pem ?? (await (this.#unseal ??= await this.#findSealed?.())?.());
    if (pem === undefined) throw new BadKey(this.#findSealed ? NO_KEY : "Choose your signing key first.");
    // So that what follows needs no second touch.
    if (!this.isOpen) await this.borrow(pem);
    else this.#check(pem);
    return pem;
  }

  /** Learns that a passkey has come or gone. */
  async findSealed(): Promise<void> {
    this.#unseal = await this.#findSealed?.();
    this.tell();
  }

  async sign(message: Uint8Array): Promise<Uint8Array> {
    await this.unlock();
    if (this.#key === undefined) throw new BadKey("Your signing key has just changed. Try again.");
    return this.#key.sign(message);
  }

  /**
   * Makes a key that can take the place of the old one, and returns the text of its file. The browser keeps it already,
   * unless a passkey is to seal it.
   */
  async make({ isSealed = false } = {}): Promise<string> {
    this.#checkAtHome();
    const pem = await generateKey();
    const { publicKey } = parseKey(pem);
    const isKept = !isSealed && (await keepUnreadable(this.owner, pem));
    if (isKept) await keepMade(this.owner, publicKey).catch(() => undefined);
    // People who sign in get no file.
    else if (!isSealed && this.#findSealed) throw new BadKey(KEEPS_NO_KEYS);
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
    this.#pem = undefined;
    this.#use(pem === undefined ? undefined : await signerFor(pem), false);
    await this.#restore();
    if (this.#findSealed && this.#isKept) this.#pem = pem;
    this.tell();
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
    this.#pem = undefined;
    this.#use(undefined, false);
    await this.#restore();
  }

  /** Removes the key from this browser, and from all of its windows. */
  async forget(): Promise<void> {
    // Told when the browser has done it, since the person may close the page at once.
    try {
      await forgetKeys(this.owner);
    } finally {
      this.closeAll();
    }
  }

  /** Has all tabs forget the key. What the browser keeps stays. */
  closeAll(): void {
    this.#others.postMessage(this.owner);
    this.#close();
  }

  #close(): void {
    this.#made = undefined;
    this.#pem = undefined;
    keepInTab("key", undefined);
    this.#use(undefined, false);
  }

  #checkAtHome(): void {
    if (!this.#isAtHome) throw new BadKey(`You can sign only on a node of ${this.me.identity.organisation}.`);
  }

  #check(pem: string): void {
    this.#checkAtHome();
    if (parseKey(pem).publicKey === this.#publicKey) return;
    throw new BadKey(`This is not the registered key of ${this.owner}. ${NO_KEY}`);
  }

  #signerFor(pem: string): Promise<Key> {
    this.#check(pem);
    return signerFor(pem);
  }

  async #restore(): Promise<void> {
    if (!this.#isAtHome || this.#publicKey === undefined) return;
    const key = await keptKey(this.owner, this.#publicKey).catch(() => undefined);
    const ofTab = fromTab("key");
    if (key) this.#use(signerOf(key), true);
    else if (ofTab !== undefined) await this.keep(ofTab).catch(() => keepInTab("key", undefined));
    // The next signature asks again.
    await this.findSealed().catch(() => undefined);
    const made = await madeKey(this.owner).catch(() => undefined);
    // It may have come in force while the page was closed.
    if (made === this.#publicKey) await forgetKeys(this.owner, made).catch(() => undefined);
    else if (made !== undefined && made !== this.#made?.publicKey) this.#made = { publicKey: made };
  }

  #use(key: Key | undefined, isKept: boolean): void {
    this.#key = key;
    this.#isKept = isKept;
    this.tell();
  }
}

function publicKeyIn(pem: string, name: string): string {
  if (pem.includes("BEGIN ENCRYPTED PRIVATE KEY")) {
    throw new BadKey(`${name} is encrypted. Decrypt it first: openssl pkcs8 -in ${name} -out plain.key`);
  }
  try {
    return parseKey(pem).publicKey;
  } catch {
    // Without the cause, which may name a part of the file.
    throw new BadKey(
      `${name} does not contain a signing key. Choose the file user.key, which begins with BEGIN PRIVATE KEY.`,
    );
  }
}
