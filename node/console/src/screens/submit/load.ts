/** Loads rows of a type with a key in the background. It needs no journal: loading the file again is safe. */

import { BadRows, type Ledger, type LoadOptions, type LoadReport } from "minidlt/browser";

import { asError } from "../../ui/load.js";
import { Observable } from "../../ui/observable.js";
import { type Sheet, type Verdict, recordsOf } from "./sheet.js";
import { UnloadGuard } from "./unload-guard.js";

const OVERTAKEN = "Some records changed after you reviewed them, and were not amended";

export class Load extends Observable {
  report: Partial<LoadReport> = {};
  isDone = false;
  error: Error | undefined;
  /** It never fails. */
  readonly done: Promise<void>;

  constructor(
    ledger: Ledger,
    readonly sheet: Sheet,
    /** The rows that the person has agreed to. */
    readonly agreed: readonly Verdict[],
    readonly skipped: number,
    proposing: LoadOptions,
  ) {
    super();
    this.done = this.#run(ledger, { ...sheet.options, ...proposing, attachments: sheet.terms.attachments ?? [] });
  }

  async #run(ledger: Ledger, options: LoadOptions): Promise<void> {
    const guard = new UnloadGuard();
    guard.ask(true);
    // The client compares again. Only what the person saw may be signed, so a row amends only the revision that was shown.
    const rows = this.agreed.map(({ row, current }) => {
      return { ...(row.value as object), _revision: current?.revision, _owner: current?.owner };
    });
    const onProgress = (report: LoadReport) => {
      this.report = report;
      this.tell();
    };
    await recordsOf(ledger, this.sheet)
      .load(rows, { ...options, amend: "named", propose: true, onProgress })
      .then(onProgress, (error) => (this.error = error instanceof BadRows ? new Error(OVERTAKEN) : asError(error)));
    guard.ask(false);
    this.isDone = true;
    this.tell();
  }
}
