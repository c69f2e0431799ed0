/** Finds transactions, also by what private records hold. */

import { askedJson } from "../encoding/json.js";
import { LedgerError } from "../errors.js";
import { type Names, known } from "../support/option-names.js";
import type { Connection, Query } from "../transport/connection.js";
import type { Contents } from "./contents.js";
import { type GapOptions, GapReport } from "./gaps.js";
import { type Found, foundOf } from "./model.js";
import { type Page, pageOf } from "./pages.js";

const PAGE = 100;

/** What a record must hold, such as `["price", "ge", 27]`. */
export type Condition = readonly [
  field: string,
  test: "eq" | "ge" | "gt" | "le" | "lt",
  value: string | number | bigint | boolean | null,
];

/** Which transactions to find. All must hold. */
export interface Search extends GapOptions {
  /** One record of the transaction must meet all conditions. */
  readonly where?: readonly Condition[];
  /** Such as `trader@Org01`. */
  readonly author?: string;
  readonly organisation?: string;
  /** Such as `record`, `change` or `enrol_user`. */
  readonly operation?: string;
  readonly recordType?: string;
  readonly contract?: string;
  /** The first and the last block. */
  readonly from?: number;
  readonly to?: number;
  /** The earliest and the latest time of the block. */
  readonly since?: Date;
  readonly until?: Date;
  /** Begin with the newest. */
  readonly newest?: boolean;
}

const SEARCH: Names<Search> = {
  partial: true,
  complete: true,
  onGaps: true,
  where: true,
  author: true,
  organisation: true,
  operation: true,
  recordType: true,
  contract: true,
  from: true,
  to: true,
  since: true,
  until: true,
  newest: true,
};

/** Yields what a search finds. */
export async function* find(connection: Connection, contents: Contents, search: Search): AsyncGenerator<Found, void> {
  const { where = [], author, organisation, operation, contract, from, to } = known(search, SEARCH);
  const gaps = new GapReport(search);
  const question = {
    author,
    organisation,
    operation,
    contract,
    from,
    to,
    where: conditionsOf(where),
    type: search.recordType,
    since: timeOf(search.since, "since"),
    until: timeOf(search.until, "until"),
    order: search.newest ? "desc" : "asc",
    limit: PAGE,
    ...gaps.query,
  };

  // A page may be empty and still have a next one.
  for (let before: Page | undefined; before?.next !== null;) {
    const page = await bestPage(connection, contents, question, before);
    await gaps.add(page);

    // An own node has shown all that it has, and the caller has accepted what a page names as hidden.
    const isFinal = page.gaps !== undefined || !(await contents.areHiddenBy(page.node));
    const told = page.transactions.map(({ transaction }) => transaction);
    const shown = isFinal ? await contents.believed(page.node, told) : await contents.complete(page.node, told);
    yield* page.transactions.map((found, at) => foundOf({ ...found, transaction: shown[at] ?? found.transaction }));
    before = page;
  }
}

/** Returns a page. If its node hides private records, an own node is preferred. */
async function bestPage(connection: Connection, contents: Contents, question: Query, before?: Page): Promise<Page> {
  const page = await pageOf(connection, question, before);
  if (!page.gaps?.hidden || !(await contents.areHiddenBy(page.node))) return page;

  try {
    return await pageOf(connection, question, before, [contents.organisation]);
  } catch (error) {
    if (!(error instanceof LedgerError)) throw error;
    return page;
  }
}

/** Writes conditions. A text stands in quotation marks, so that it is never taken for a number. */
export function conditionsOf(where: readonly Condition[]): string[] {
  return where.map(([field, test, value]) => `${field}:${test}:${askedJson(value)}`);
}

export function timeOf(date: Date | undefined, name: string): number | undefined {
  if (Number.isNaN(date?.getTime())) throw new TypeError(`${name}: the date is invalid`);
  return date?.getTime();
}
