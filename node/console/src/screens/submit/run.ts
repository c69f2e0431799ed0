/**
 * Records on their way to the ledger. This goes on while the person looks at other screens, and nothing is ever signed
 * twice: what may be committed is waited for, also after the page was closed.
 */

import { type Committed, type KeepOptions, type Ledger, LedgerError, type Submission } from "minidlt/browser";

import { without } from "../../journal/lists.js";
import type { Log } from "../../journal/log.js";
import type { Terms } from "../../journal/store.js";
import { inParallel } from "../../ledger/parallel.js";
import { Throttle } from "../../ledger/throttle.js";
import { asError } from "../../ui/load.js";
import { Observable } from "../../ui/observable.js";
import { UnloadGuard } from "./unload-guard.js";

export interface Refusal {
  readonly record: unknown;
  readonly reason: string;
}

const TELL_MS = 100;

export class Run extends Observable {
  readonly committed: Committed[] = [];
  /** What will never be committed. */
  readonly refused: Refusal[] = [];
  /** What may be committed, although no answer came. */
  lost: Submission[] = [];
  isDone = false;
  /** Whether the connection broke before all were sent. */
  #isCutShort = false;
  readonly #unloadGuard = new UnloadGuard();
  /** Thousands of commits a second would keep the page busy. */
  readonly #updates = new Throttle<void>(TELL_MS, () => this.tell());

  constructor(
    readonly ledger: Ledger,
    readonly records: readonly unknown[],
    readonly terms: Terms,
    /** Keeps what is on its way. */
    readonly log?: Log,
    /** What was sent before the page was closed. It is waited for, and nothing else is submitted. */
    readonly resumed: readonly Submission[] = [],
    /** Whether the person has confirmed that the records are meant to be public. */
    readonly publicOnly = false,
  ) {
    super();
    this.lost.push(...resumed);
    const submit = () => (terms.privateTo || terms.attachments?.[0] ? this.#submitEach() : this.#submitAll());
    void this.#work(resumed.length > 0 ? () => Promise.resolve() : submit);
  }

  /** Asks again what became of the records without an answer. */
  wait(): void {
    // A second round would find nothing lost, and end the log while the first one still waits.
    if (this.isDone) void this.#work(() => Promise.resolve());
  }

  async #work(submit: () => Promise<void>): Promise<void> {
    this.isDone = false;
    this.#updates.add();
    this.#unloadGuard.ask(true);
    await submit();
    const lost = this.lost;
    this.lost = [];
    await inParallel(lost, async (submission) => this.#settle(submission.record, () => submission.committed()));
    if (this.lost.length === 0) await this.log?.end(this.resumed.length > 0 || this.#isCutShort);
    this.#unloadGuard.ask(false);
    this.isDone = true;
    this.#updates.add();
  }

  async #submitAll(): Promise<void> {
    const { recordType } = this.terms;
    const onRefused = (record: unknown, reason: Error) => this.#fail(record, reason);
    try {
      const options = {
        ...this.#keeping,
        onRefused,
        publicOnly: this.publicOnly,
        ...(recordType !== undefined && { recordType }),
      };
      for await (const committed of this.ledger.submitAll(this.records, options)) this.#succeed(committed);
    } catch (error) {
      if (error instanceof LedgerError) this.lost.push(...error.submissions);
      // The others were never sent.
      const reason = `not sent: ${asError(error).message}`;
      const sent = [...this.committed, ...this.refused, ...this.lost].map(({ record }) => record);
      const left = without(this.records, sent);
      this.#isCutShort = left.length > 0;
      this.refused.push(...left.map((record) => ({ record, reason })));
    }
  }

  async #submitEach(): Promise<void> {
    const options = { ...this.terms, ...this.#keeping, publicOnly: this.publicOnly };
    await inParallel(this.records, (record) =>
      this.#settle(record, async () => (await this.ledger.submit(record, options)).committed()),
    );
  }

  get #keeping(): KeepOptions {
    const { log } = this;
    return log ? { beforeSending: (submissions) => log.keep(submissions) } : {};
  }

  async #settle(record: unknown, commit: () => Promise<Committed>): Promise<void> {
    try {
      this.#succeed(await commit());
    } catch (error) {
      this.#fail(record, asError(error));
    }
  }

  #succeed(committed: Committed): void {
    this.committed.push(committed);
    this.log?.settle(committed.record, true);
    this.#updates.add();
  }

  #fail(record: unknown, reason: Error): void {
    const submissions = reason instanceof LedgerError ? reason.submissions : [];
    if (submissions.length > 0) this.lost.push(...submissions);
    else {
      this.refused.push({ record, reason: reason.message });
      this.log?.settle(record, false);
    }
    this.#updates.add();
  }
}
