/**
 * Which records were submitted from this browser, so that it can warn before the same ones get onto the ledger twice. Only
 * the beginnings of fingerprints are kept.
 */

import { rangeOf, using } from "../browser/database.js";
import { fingerprintsOf } from "./fingerprints.js";

const SUBMITTED = { database: "minidlt-submitted", store: "submissions" };
/** Enough to tell a million records apart. */
const CHARACTERS = 16;
/** How many records are remembered of each user. The oldest submissions are forgotten first. */
const MOST = 300_000;

/** The network's id, and the user. */
export type Owner = readonly [network: string, user: string];

interface PastSubmission {
  readonly time: number;
  readonly prints: readonly string[];
}

/** Records that were submitted before. */
export interface Duplicates {
  readonly count: number;
  /** When that was, the last time. */
  readonly time: number;
}

/** Remembers what a submission has put on the ledger. */
export async function remember(owner: Owner, prints: readonly string[]): Promise<void> {
  if (prints.length === 0) return;
  const time = Date.now();
  const own: PastSubmission = { time, prints: prints.slice(0, MOST).map((print) => print.slice(0, CHARACTERS)) };
  const before = await submittedBy(owner);
  let room = MOST - own.prints.length;
  const oldest = before.toReversed().find(({ prints }) => (room -= prints.length) < 0);
  await using(SUBMITTED, "readwrite", (store) => {
    if (oldest) store.delete(IDBKeyRange.bound([...owner], [...owner, oldest.time]));
    return store.put(own, [...owner, time]);
  });
}

/** Returns how many of these records were submitted before, if any. */
export async function duplicatesIn(owner: Owner, records: readonly unknown[]): Promise<Duplicates | undefined> {
  const before = await submittedBy(owner);
  if (before.length === 0) return undefined;
  const times = new Map(before.flatMap(({ time, prints }) => prints.map((print) => [print, time] as const)));
  const prints = await fingerprintsOf(records);
  const found = prints.flatMap((print) => times.get(print.slice(0, CHARACTERS)) ?? []);
  return found.length === 0
    ? undefined
    : { count: found.length, time: found.reduce((one, other) => Math.max(one, other)) };
}

/** Forgets all that this user submitted, to whatever network. */
export async function forgetSubmitted(user: string): Promise<void> {
  const keys = await using(SUBMITTED, "readonly", (store) => store.getAllKeys() as IDBRequest<unknown[][]>);
  for (const key of keys.filter(([, owner]) => owner === user)) {
    await using(SUBMITTED, "readwrite", (store) => store.delete(key as [string, string, number]));
  }
}

/** The oldest comes first. */
function submittedBy(owner: Owner): Promise<readonly PastSubmission[]> {
  return using(SUBMITTED, "readonly", (store) => store.getAll(rangeOf(owner)) as IDBRequest<PastSubmission[]>);
}
