/** Fingerprints, by which records are known again. */

import { toHex, writeJson } from "minidlt/browser";

/** The fingerprint of a record, as JSON. */
export async function fingerprintOf(json: string): Promise<string> {
  return toHex(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(json))));
}

export function fingerprintsOf(records: readonly unknown[]): Promise<string[]> {
  return Promise.all(records.map((record) => fingerprintOf(writeJson(record))));
}
