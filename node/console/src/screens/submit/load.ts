/**
 * Rows of a type with a key on their way to the ledger. This goes on while the person looks at other screens. It needs no
 * journal: whoever is interrupted loads the file again.
 */

import { BadRows, type Ledger, type LoadReport } from "minidlt/browser";

import { asError } from "../../ui/load.js";
import { Observable } from "../../ui/observable.js";
import type { Plan } from "./plan.js";
import { type Sheet, type Verdict, optionsOf, recordsOf } from "./sheet.js";
import { UnloadGuard } from "./unload-guard.js";

const OVERTAKEN = "Some records changed after you reviewed them, and were not amended";

export class Load extends Observable {
  /** One for the new rows, and one for those that differ. */
  readonly #reports: LoadReport[] = [];
  readonly #unloadGuard = new UnloadGuard();
  isDone = false;
  error: Error | undefined;
  /** It never fails. */
  readonly done: Promise<void>;

  constructor(
    ledger: Ledger,
    readonly sheet: Sheet,
    /** The rows that the person has agreed to. */
    readonly agreed: readonly Verdict[],
    /** How many others there are. */
    readonly passedOver: number,
    readonly proposing: Plan["options"],
    /** Those of the only row. */
    readonly attachments: readonly File[] = [],
  ) {
    super();
    this.done = this.#run(ledger);
  }

  count(what: "new" | "changed" | "unchanged" | "outdated" | "cancelled" | "proposed"): number {
    return this.#reports.reduce((sum, report) => sum + report[what], 0);
  }

  ids(what: "transactions" | "proposals"): readonly string[] {
    return this.#reports.flatMap((report) => report[what]);
  }

  async #run(ledger: Ledger): Promise<void> {
    this.#unloadGuard.ask(true);
    try {
      // The client compares again. Only what the person saw may be signed: so a new row amends nothing, and an amendment
      // names the revision that was shown.
      for (const [at, amend] of [false, true].entries()) {
        const rows = this.agreed
          .filter(({ current }) => Boolean(current) === amend)
          .map(({ content, current }) => ({ ...content, _revision: current?.revision, _owner: current?.owner }));
        const onProgress = (report: LoadReport) => {
          this.#reports[at] = report;
          this.tell();
        };
        const attached = rows.length > 0 && this.attachments.length > 0 && { attachments: this.attachments };
        const options = { ...optionsOf(this.sheet), ...this.proposing, ...attached, amend, propose: true, onProgress };
        onProgress(await recordsOf(ledger, this.sheet).load(rows, options));
      }
    } catch (error) {
      this.error = error instanceof BadRows ? new Error(OVERTAKEN) : asError(error);
    }
    this.#unloadGuard.ask(false);
    this.isDone = true;
    this.tell();
  }
}
