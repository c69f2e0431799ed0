/** The private records that an answer lacks. A node refuses such an answer, unless its request accepts it. */

import { platform } from "#platform";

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

/**
 * Follows the pages of one answer. A handler gets their gaps, unless they repeat those before. Without a handler, the
 * first of each kind are a warning.
 */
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

      const isFirst = !this.#last.has(member);
      this.#last.set(member, JSON.stringify(gaps));
      if (this.options.onGaps) {
        await this.options.onGaps(gaps);
      } else if (isFirst) {
        platform.log(`the answer may lack private records: ${causeOf(member, gaps)}; onGaps gets the details`);
      }
    }
  }
}

function causeOf(member: keyof PageWithGaps, gaps: api.Gaps): string {
  if (member === "undelivered") return `${gaps.missing} not delivered to your organisation as a reader`;
  if (gaps.hidden) return "this node does not show them";
  return `${gaps.missing} missing, ${gaps.written_off} written off`;
}
