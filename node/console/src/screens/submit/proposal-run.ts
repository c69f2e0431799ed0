/** Records of a type without a key on their way to those who must sign them. This goes on beside other screens. */

import { type RowsResult, Unreachable } from "minidlt/browser";

import type { Terms } from "../../journal/store.js";
import { resultsOf } from "../../ledger/batch.js";
import type { Session } from "../../ledger/session.js";
import { asError } from "../../ui/load.js";
import { Observable } from "../../ui/observable.js";
import type { Plan } from "./plan.js";
import type { InputRow } from "./row.js";
import { UnloadGuard } from "./unload-guard.js";

type Options = Plan["options"] & { readonly publicOnly: boolean };

export class ProposalRun extends Observable {
  readonly #unloadGuard = new UnloadGuard();
  done = 0;
  total = 1;
  /** One for each proposal, when all are done. */
  results: readonly RowsResult[] | undefined;

  constructor(
    session: Session,
    readonly rows: readonly InputRow[],
    readonly terms: Terms,
    options: Options,
  ) {
    super();
    void this.#run(session, options);
  }

  /** The records that were certainly not proposed. */
  get refused(): readonly unknown[] {
    return this.#recordsOf(isRefused);
  }

  async #run(session: Session, options: Options): Promise<void> {
    this.#unloadGuard.ask(true);
    this.results = await this.#propose(session, options).catch((error: unknown) => [
      { rows: [...this.rows.keys()], waitsFor: "", error: asError(error) },
    ]);
    this.tell();
    await session.journal.remember(this.#recordsOf((result) => !isRefused(result)));
    this.#unloadGuard.ask(false);
  }

  async #propose({ ledger }: Session, options: Options): Promise<RowsResult[]> {
    const { recordType = "", ...terms } = this.terms;
    const records = this.rows.map(({ value }) => value);
    const onProgress = (done: number, total: number) => {
      [this.done, this.total] = [done, total];
      this.tell();
    };
    return resultsOf(ledger.proposeAll(recordType, records, { ...terms, ...options, onProgress }));
  }

  #recordsOf(test: (result: RowsResult) => boolean): readonly unknown[] {
    return (this.results ?? []).filter(test).flatMap(({ rows }) => rows.map((at) => this.rows[at]?.value));
  }
}

/** What was sent without an answer may have arrived. */
export function isRefused({ id, error }: RowsResult): boolean {
  return error !== undefined && !(id !== undefined && error instanceof Unreachable);
}
