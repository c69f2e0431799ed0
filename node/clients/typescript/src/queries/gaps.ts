/** The private records that an answer lacks. A node refuses such an answer, unless its request accepts it. */

import type * as api from "../api.js";
import type { Query } from "../transport/connection.js";

export interface GapOptions {
  /** Accept an answer that is incomplete or may be out of date. Default: that is an error, which has the `gaps`. */
  readonly partial?: boolean;
  /** Gets the private records that the answer lacks. They then cause no error. */
  readonly onGaps?: (gaps: api.Gaps) => unknown;
  /** States the default. */
  readonly complete?: boolean;
}

export interface PageWithGaps {
  readonly gaps?: api.Gaps;
  readonly undelivered?: api.Gaps;
}

/** Follows the pages of one answer. A handler gets their gaps, unless they repeat those before. */
export class GapReport {
  readonly #last = new Map<keyof PageWithGaps, string>();

  constructor(private readonly options: GapOptions) {}

  /** The parameters that tell a node what the caller accepts. */
  get query(): Query {
    if (this.options.partial) return { partial: "true" };
    return this.options.onGaps ? { complete: "false" } : {};
  }

  async add(page: PageWithGaps): Promise<void> {
    for (const member of ["gaps", "undelivered"] as const) {
      const gaps = page[member];
      if (!gaps || JSON.stringify(gaps) === this.#last.get(member)) continue;

      this.#last.set(member, JSON.stringify(gaps));
      await this.options.onGaps?.(gaps);
    }
  }
}
