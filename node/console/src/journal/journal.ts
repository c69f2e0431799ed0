/**
 * What this browser keeps of records on their way to the ledger, so that nobody has to guess what became of them if the page
 * is closed meanwhile. They are signed: however often they are sent, they are committed at most once. No key is kept here.
 */

import type { Ledger } from "minidlt/browser";

import { heldLocks, hold } from "../browser/locks.js";
import { Observable } from "../ui/observable.js";
import { type Duplicates, type Owner, forgetSubmitted, remember, duplicatesIn } from "./duplicates.js";
import { fingerprintsOf } from "./fingerprints.js";
import { Log, lockOf } from "./log.js";
import { type Heading, placesOf, remove, readLogs } from "./store.js";

/** What is still to be submitted. */
export interface Rest {
  readonly records: readonly unknown[];
  /** The interrupted submission of which they are the rest. */
  readonly before?: Log;
}

export class Journal extends Observable {
  /** What was begun, and neither ended nor is under way in a window. The oldest comes first. */
  interrupted: readonly Log[] = [];
  #underWay: readonly Log[] = [];
  /** Whether this browser keeps anything. */
  #isKept = false;
  /** The first id of the network, so that what was interrupted is found after a recovery. */
  #network: string | undefined;

  constructor(
    readonly ledger: Ledger,
    readonly user: string,
  ) {
    super();
  }

  /** The interrupted submissions of which records may be on the ledger. */
  get unknown(): readonly Log[] {
    return this.interrupted.filter(({ counts }) => counts.sent > 0);
  }

  /** Looks for what was interrupted. Other windows may change it at any time. */
  async load(): Promise<void> {
    const owner = await this.#owner();
    try {
      // Asked first: what ends meanwhile is not read any more.
      const held = await heldLocks();
      const logs = (await readLogs(owner)).map(({ of, parts }) => new Log(this, owner, of, parts));
      const free = logs.filter(({ name }) => !held.has(name));
      this.#underWay = logs.filter(({ name }) => held.has(name));
      this.interrupted = free.filter((log) => !isDone(log));
      // Their page was closed between the last record and the end.
      for (const log of free.filter(isDone)) log.forget().catch(() => undefined);
      this.#isKept = true;
    } catch {
      // A browser that keeps nothing has nothing to tell.
      return;
    }
    this.tell();
  }

  /** Leaves out the records that an interrupted submission of the same file has put on the ledger. */
  async restOf(file: string | undefined, records: readonly unknown[]): Promise<Rest> {
    await this.load();
    if (file !== undefined && this.#underWay.some(({ of }) => of.file === file)) {
      throw new Error(`Another window is submitting ${file}. Wait for it to finish.`);
    }
    const same = this.interrupted.filter(({ of }) => of.file === file);
    const rests = await Promise.all(same.map(async (before) => ({ before, records: await before.without(records) })));
    // Different files may have had this name. It is the one of which most is there.
    return rests.sort((one, other) => one.records.length - other.records.length)[0] ?? { records };
  }

  /**
   * Opens a log for records that are about to be signed. There is none if the browser keeps nothing.
   *
   * @param before the interrupted submission of which they are the rest
   */
  async begin(heading: Omit<Heading, "time">, before?: Log): Promise<Log | undefined> {
    const committed = before?.committed ?? [];
    const of = { ...heading, total: heading.total + committed.length, time: Date.now() };
    const log = new Log(this, await this.#owner(), of, [{ at: 0, sent: new Set(), committed }]);
    try {
      await log.begin(before);
    } catch (error) {
      if (this.#isKept) throw error;
      return undefined;
    }
    await this.load();
    return log;
  }

  /** Tells how many of these records were submitted from this browser before. */
  async duplicates(records: readonly unknown[]): Promise<Duplicates | undefined> {
    // A browser that keeps nothing has nothing to tell.
    return duplicatesIn(await this.#owner(), records).catch(() => undefined);
  }

  /** Remembers records that were signed without a log, because others must sign them, too. */
  async remember(records: readonly unknown[]): Promise<void> {
    await remember(await this.#owner(), await fingerprintsOf(records)).catch(() => undefined);
  }

  /** Removes all submissions of this user from this browser, but for those that a window is at. */
  async forget(): Promise<void> {
    await forgetSubmitted(this.user).catch(() => undefined);
    for (const place of await placesOf(this.user)) {
      const release = await hold(lockOf(place));
      if (release) await remove(place).finally(release);
    }
    await this.load().catch(() => undefined);
  }

  /** Asked once: a page belongs to one network. */
  async #owner(): Promise<Owner> {
    if (this.#network === undefined) {
      const { network, recoveries } = await this.ledger.status();
      this.#network = recoveries?.[0]?.before ?? network.id;
    }
    return [this.#network, this.user];
  }
}

function isDone({ counts: { sent, missing } }: Log): boolean {
  return sent + missing === 0;
}
