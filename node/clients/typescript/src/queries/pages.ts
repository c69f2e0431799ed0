/** Answers about many transactions. Nobody would notice what is missing, so only a node that can answer in full counts. */

import type * as api from "../api.js";
import { parseJson } from "../encoding/json.js";
import { LedgerError } from "../errors.js";
import { pause } from "../support/pause.js";
import type { Connection, Query } from "../transport/connection.js";
import { textOf } from "../transport/problems.js";

const INDEX_PAUSE_MS = 1000;

export interface Page extends api.FoundTransactions {
  /** The address of the node that answered. */
  readonly node: string;
}

/** Yields all pages of an answer. One may be empty and still have a next one. */
export async function* pagesOf(connection: Connection, query: Query): AsyncGenerator<Page, void> {
  for (let page: Page | undefined; page?.next !== null;) {
    page = await pageOf(connection, query, page);
    yield page;
  }
}

/**
 * Returns a page. Other organisations than these are not asked.
 *
 * Private records that the node lacks may be lost for good: if they do not come in time, the page lacks them, too. They
 * are not waited for if it `mayLack` some.
 *
 * @param before the page before: if its node fails, another one may have fewer blocks
 */
export async function pageOf(
  connection: Connection,
  query: Query,
  before?: Page,
  only?: readonly string[],
  mayLack = false,
): Promise<Page> {
  const end = performance.now() + connection.patienceMs;
  for (;;) {
    const page = await connection.ask(
      "GET",
      "/v1/transactions",
      { query: { ...query, after: before?.next ?? undefined }, only },
      (answer) => {
        return { ...(parseJson(textOf(answer)) as api.FoundTransactions), node: answer.node };
      },
    );
    const isOver = performance.now() > end;
    const isWhole = !page.partial && (query.order === "desc" || page.to >= (before?.to ?? 0));
    if (isWhole && (!page.lacking || mayLack || isOver)) return page;
    if (isOver) {
      throw new LedgerError(`the answer would be incomplete: the node knows only the blocks up to ${page.to}`);
    }
    // Another node may have the blocks that this one lacks.
    if (!isWhole) connection.leave(page.node);
    await pause(INDEX_PAUSE_MS, connection.closing);
  }
}
