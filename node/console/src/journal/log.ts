/** The records of one submission, written down before they are sent, and what became of them. */

import { type Ledger, type Submission, parseJson, writeJson } from "minidlt/browser";

import { hold } from "../browser/locks.js";
import { type Owner, remember } from "./duplicates.js";
import { fingerprintOf, fingerprintsOf } from "./fingerprints.js";
import { without } from "./lists.js";
import {
  type Heading,
  type Part,
  type Place,
  type SentRecord,
  remove,
  writeHeading,
  writePart,
  readLogs,
} from "./store.js";

const ELSEWHERE = "This submission was resumed in another window. Continue there, or reload this page.";
const NOT_KEPT = "Not sent, because this browser could not store it. The disk may be full.";

/** What a log needs of the journal that it is in. */
interface Journal {
  readonly ledger: Ledger;
  load(): Promise<void>;
}

export class Log {
  readonly #journal: Journal;
  readonly #place: Place;
  #parts: Part[];
  /** In which part a record stands that may be committed. Two records may be the same text. */
  readonly #open = new Map<unknown, { readonly one: SentRecord; readonly part: Part }[]>();
  #writing: Promise<unknown> = Promise.resolve();
  #isForgotten = false;
  #release: () => Promise<void> = () => Promise.resolve();

  constructor(
    journal: Journal,
    [network, user]: Owner,
    readonly of: Heading,
    parts: readonly Part[],
  ) {
    this.#journal = journal;
    this.#place = [network, user, of.time];
    this.#parts = [...parts];
  }

  get name(): string {
    return lockOf(this.#place);
  }

  /** The fingerprints of the records that are on the ledger. */
  get committed(): string[] {
    return this.#parts.flatMap(({ committed }) => committed);
  }

  /** How many records may be on the ledger, are there, and are not. */
  get counts(): { readonly sent: number; readonly committed: number; readonly missing: number } {
    const sent = this.#parts.reduce((sum, part) => sum + part.sent.size, 0);
    const committed = this.committed.length;
    return { sent, committed, missing: this.of.total - sent - committed };
  }

  /**
   * Writes down that it is begun.
   *
   * @param before the interrupted submission of which it is the rest, and which it replaces
   */
  async begin(before?: Log): Promise<void> {
    if (before) await before.#take();
    try {
      await this.#hold();
      await writeHeading(this.#place, { of: this.of, parts: this.#parts }, before && before.#place).catch(notKept);
    } catch (error) {
      await this.#release();
      throw error;
    } finally {
      if (before) await before.#release();
    }
  }

  /** Returns what may be on the ledger, to wait for it. This writes nothing, so it also works on a full disk. */
  async resume(): Promise<readonly Submission[]> {
    await this.#take();
    const submissions = this.#parts.flatMap((part) =>
      [...part.sent].map((one) => {
        const record = parseJson(one.json);
        this.#track(record, one, part);
        return this.#journal.ledger.resume(one.kept, record);
      }),
    );
    // Another window has waited for it.
    if (submissions.length === 0) await this.end(true);
    return submissions;
  }

  /**
   * Keeps records that are sent next. If this fails, they must not be sent: later, they would pass for missing ones.
   *
   * The client has at most 10,000 on their way at once, so no more signed ones are kept that may still be committed. Of the
   * others, only fingerprints are.
   */
  async keep(submissions: readonly Submission[]): Promise<void> {
    const sent = await Promise.all(
      submissions.map(async ({ kept, record }) => {
        const json = writeJson(record);
        return { kept, json, print: await fingerprintOf(json) };
      }),
    );
    const part: Part = { at: this.#parts.length, sent: new Set(sent), committed: [] };
    this.#parts.push(part);
    sent.forEach((one, index) => this.#track(submissions[index]?.record, one, part));
    await this.#write(part).catch(notKept);
  }

  /** Notes what became of a record. It is written down when this is known of all that were sent with it. */
  settle(record: unknown, isCommitted: boolean): void {
    const open = this.#open.get(record)?.shift();
    if (open === undefined) return;
    const { one, part } = open;
    part.sent.delete(one);
    if (isCommitted) part.committed.push(one.print);
    // If this fails, they are asked about once more.
    if (part.sent.size === 0) this.#write(part).catch(() => undefined);
  }

  /**
   * Forgets it when the fate of all that was sent is known. After an interruption, what is on the ledger is still needed to
   * submit the rest.
   */
  async end(wasInterrupted: boolean): Promise<void> {
    if (wasInterrupted && this.counts.missing > 0) await this.#writing;
    else {
      await this.#remove().catch(() => undefined);
    }
    await this.#release();
    await this.#journal.load().catch(() => undefined);
  }

  /** Forgets it, because the person does not need it any more. */
  async forget(): Promise<void> {
    await this.#take();
    await this.#remove().finally(() => this.#release());
    await this.#journal.load();
  }

  /** Whether most of the records with these fingerprints are among those with which it was begun. */
  shares(prints: readonly string[]): boolean {
    if (this.of.prints === undefined) return true;
    const own = new Set(this.of.prints);
    return 2 * prints.filter((print) => own.has(print)).length > prints.length;
  }

  /** Leaves out the records that it has put on the ledger. Equal ones count one by one. */
  async without(records: readonly unknown[]): Promise<readonly unknown[]> {
    const prints = await fingerprintsOf(records);
    return without(records, this.committed, (_, at) => prints[at]);
  }

  /** Has this window continue with it, and no other. What another one has done before is read again. */
  async #take(): Promise<void> {
    await this.#hold();
    try {
      const [now] = await readLogs(this.#place);
      if (now === undefined) throw new Error(ELSEWHERE);
      this.#parts = [...now.parts];
    } catch (error) {
      await this.#release();
      throw error;
    }
  }

  async #hold(): Promise<void> {
    const release = await hold(this.name);
    if (release === undefined) throw new Error(ELSEWHERE);
    this.#release = release;
  }

  #track(record: unknown, one: SentRecord, part: Part): void {
    const same = this.#open.get(record);
    if (same) same.push({ one, part });
    else this.#open.set(record, [{ one, part }]);
  }

  /** One after the other. */
  #write(part: Part): Promise<void> {
    const write = this.#writing.then(() => {
      // The client may still have been about to send it when all else was over.
      if (this.#isForgotten) throw new Error("this submission has ended");
      return writePart(this.#place, part);
    });
    this.#writing = write.catch(() => undefined);
    return write;
  }

  async #remove(): Promise<void> {
    this.#isForgotten = true;
    await this.#writing;
    const [network, user] = this.#place;
    // Without it, a warning is missing, and nothing else.
    await remember([network, user], this.committed).catch(() => undefined);
    await remove(this.#place);
  }
}

/** The lock of the window that is at a submission. */
export function lockOf(place: Place): string {
  return place.join("/");
}

function notKept(cause: unknown): never {
  throw new Error(NOT_KEPT, { cause });
}
