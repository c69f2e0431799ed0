/** Loads rows of a type with a key in the background. It needs no journal: loading the file again is safe. */

import { BadRows, IncompleteLoad, type Ledger, type LoadOptions, type LoadReport } from "minidlt/browser";

import { withComputed } from "../../formats/computed.js";
import { asError } from "../../ui/load.js";
import { Observable } from "../../ui/observable.js";
import { type Sheet, type Verdict, originalsOf, recordsOf } from "./sheet.js";
import { UnloadGuard } from "./unload-guard.js";

const OVERTAKEN = "Some records changed after you reviewed them, and were not amended";
/** The refusals that have another cause. */
const EXPLAINED = ["shortfall", "record-does-not-fit", "held-privately", "may-be-private"];

function errorOf({ faults }: BadRows): Error {
  const fault = faults.find(({ kind }) => EXPLAINED.includes(kind));
  return new Error(fault ? `${fault.name}: ${fault.detail}` : OVERTAKEN);
}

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
    const originals = originalsOf(agreed.map(({ row }) => row));
    this.done = this.#run(ledger, {
      ...sheet.options,
      ...proposing,
      originals,
      attachments: sheet.terms.attachments ?? [],
    });
  }

  async #run(ledger: Ledger, { columns, ...options }: LoadOptions): Promise<void> {
    const guard = new UnloadGuard();
    guard.ask(true);
    const isMatched = this.sheet.type.keyed?.states?.steps.some(({ match }) => match);
    // The client compares again. Only what the person saw may be signed, so a row amends only the revision that was shown.
    const rows = this.agreed.map((verdict) => {
      const { row, current, edit, matching, signs } = verdict;
      // A revision would turn matching off. A whole content pins the terms instead.
      const pin = !matching && !(signs && isMatched) && { _revision: current?.revision, _owner: current?.owner };
      return { ...((isMatched ? edit?.content : withComputed(row.value, verdict)) as object), ...pin };
    });
    const onProgress = (report: LoadReport) => {
      this.report = report;
      this.tell();
    };
    await recordsOf(ledger, this.sheet)
      .load(rows, { ...options, ...(columns && !isMatched && { columns }), amend: "named", propose: true, onProgress })
      .then(onProgress, (error) => {
        // The progress shows declined rows with a link to their proposal.
        if (error instanceof IncompleteLoad) onProgress(error.report);
        else this.error = error instanceof BadRows ? errorOf(error) : asError(error);
      });
    guard.ask(false);
    this.isDone = true;
    this.tell();
  }
}
