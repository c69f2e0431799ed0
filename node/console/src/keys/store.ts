/** The keys that this browser keeps. It signs with them, but gives them to nobody, not even to this page. */

import { persist, rangeOf, using } from "../browser/database.js";

const KEYS = { database: "minidlt", store: "keys" };

/** Returns the key of a user that belongs to this public key. */
export async function keptKey(user: string, publicKey: string): Promise<CryptoKey | undefined> {
  const key = await using(KEYS, "readonly", (keys) => keys.get([user, publicKey]) as IDBRequest<CryptoKey | undefined>);
  // Browsers that have refused may agree once a site is used often.
  if (key) void persist();
  return key;
}

export async function keepKey(user: string, publicKey: string, key: CryptoKey): Promise<void> {
  await using(KEYS, "readwrite", (keys) => keys.put(key, [user, publicKey]));
  void persist();
}

/** Notes which key was made for a user, to take the place of the old one. */
export async function keepMade(user: string, publicKey: string): Promise<void> {
  await using(KEYS, "readwrite", (keys) => keys.put(publicKey, [user]));
}

/** Returns the public key of the key that was made last, and is not in force yet. */
export function madeKey(user: string): Promise<string | undefined> {
  return using(KEYS, "readonly", (keys) => keys.get([user]) as IDBRequest<string | undefined>);
}

/** Removes all keys of a user, but for the one that is named, and the note of a new one. */
export async function forgetKeys(user: string, but?: string): Promise<void> {
  const all = await using(KEYS, "readonly", (keys) => keys.getAllKeys(rangeOf([user])));
  for (const key of all) {
    if (but === undefined || (key as string[])[1] !== but) await using(KEYS, "readwrite", (keys) => keys.delete(key));
  }
}
