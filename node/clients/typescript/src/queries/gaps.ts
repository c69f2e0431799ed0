/** The private records that an answer lacks. */

import type * as api from "../api.js";
import { LedgerError } from "../errors.js";

export interface GapOptions {
  /** Whether missing private records are an error, which has the `gaps`. Default: a warning. */
  readonly complete?: boolean;
  /** Gets the private records that the answer lacks. They then cause neither an error nor a warning. */
  readonly onGaps?: (gaps: api.Gaps) => unknown;
}

export interface PageWithGaps {
  readonly gaps?: api.Gaps;
}

/** Follows the pages of one answer. A handler gets their gaps, unless they repeat those before. */
export class GapReport {
  #last = "";
  #unhandled: api.Gaps | undefined;

  constructor(private readonly handler: GapOptions["onGaps"]) {}

  async add({ gaps }: PageWithGaps): Promise<void> {
    if (!gaps || JSON.stringify(gaps) === this.#last) return;
    this.#last = JSON.stringify(gaps);
    if (this.handler) await this.handler(gaps);
    else if (gaps.missing > 0 || gaps.hidden) this.#unhandled = gaps;
  }

  /** Throws if a page was incomplete, and there is no handler. */
  requireComplete(): void {
    const gaps = this.#unhandled;
    if (!gaps) return;
    const why = gaps.hidden
      ? "the node shows this user no private records; ask another one"
      : "the node still lacks private records; try later";
    throw Object.assign(new LedgerError(`the answer is incomplete: ${why}, or give onGaps`), { gaps });
  }
}
