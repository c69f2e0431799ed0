/** Answers about many transactions. Nobody would notice what is missing, so only a node that can answer in full counts. */

import type * as api from "../api.js";
import { parseJson } from "../encoding/json.js";
import { LedgerError } from "../errors.js";
import type { Answer } from "../platform.js";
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
 * Returns a page once a node has searched all blocks, unless the query is partial. Other organisations than these are not
 * asked.
 *
 * @param before the page before: if its node fails, another one may have fewer blocks
 */
export async function pageOf(
  connection: Connection,
  query: Query,
  before?: Page,
  only?: readonly string[],
): Promise<Page> {
  const end = performance.now() + connection.patienceMs;
  const request = { query: { ...query, after: before?.next ?? undefined }, only };
  const read = (answer: Answer) => ({ ...(parseJson(textOf(answer)) as api.FoundTransactions), node: answer.node });
  for (;;) {
    const page = await connection.ask("GET", "/v1/transactions", request, read);
    const isWhole = !page.partial && (query.order === "desc" || page.to >= (before?.to ?? 0));
    if (isWhole || query.partial || connection.partial) return page;
    if (performance.now() > end) {
      throw new LedgerError(`the answer would be incomplete: the node knows only the blocks up to ${page.to}`);
    }

    // Another node may have the blocks that this one lacks.
    connection.leave(page.node);
    await pause(INDEX_PAUSE_MS, connection.closing);
  }
}
