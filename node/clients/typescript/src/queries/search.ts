/** Finds transactions, also by what private records hold. */

import { platform } from "#platform";

import type * as api from "../api.js";
import { askedJson } from "../encoding/json.js";
import { type Names, known } from "../support/option-names.js";
import type { Connection, Query } from "../transport/connection.js";
import type { Contents } from "./contents.js";
import { type GapOptions, GapReport } from "./gaps.js";
import { type Found, foundOf } from "./model.js";
import { type Page, pageOf, pagesOf } from "./pages.js";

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

interface Question extends Query {
  readonly operation?: string;
}

/** Yields what a search finds. */
export async function* find(connection: Connection, contents: Contents, search: Search): AsyncGenerator<Found, void> {
  const {
    where = [],
    recordType: type,
    since,
    until,
    newest,
    complete: isStrict,
    onGaps,
    ...rest
  } = known(search, SEARCH);
  const question = {
    ...rest,
    where: conditionsOf(where),
    type,
    since: timeOf(since, "since"),
    until: timeOf(until, "until"),
    order: newest ? "desc" : "asc",
    limit: PAGE,
  };
  let only: readonly string[] | undefined;
  const gaps = new GapReport(onGaps);
  const reportsGaps = isStrict === true || onGaps !== undefined;
  let isAnyGood = where.length === 0 && !reportsGaps;
  let hasWarned = reportsGaps;
  // A page may be empty and still have a next one.
  for (let before: Page | undefined; before?.next !== null;) {
    const page = await pageOf(connection, question, before, only, hasWarned);
    if (!isAnyGood && (await contents.areHiddenBy(page.node))) {
      // This node cannot tell which private records meet the conditions.
      if (await mayBePrivate(connection, contents, question)) {
        only = [contents.organisation];
        continue;
      }
      isAnyGood = true;
    }
    if (page.lacking && !hasWarned) {
      platform.warn(`${page.node} lacks some private records; not everything was searched`);
      hasWarned = true;
    }
    const hasOwnGaps = page.gaps !== undefined && !(await contents.areHiddenBy(page.node));
    if (hasOwnGaps) await gaps.add(page);
    if (isStrict) gaps.requireComplete();
    const isAccepted = hasOwnGaps && (onGaps !== undefined || page.gaps?.missing === 0);
    const transactions = page.transactions.map(({ transaction }) => transaction);
    const complete = isAccepted ? transactions : await contents.complete(page.node, transactions);
    yield* page.transactions.map((found, at) => foundOf({ ...found, transaction: complete[at] ?? found.transaction }));
    before = page;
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

/** Whether the user's organisation holds private records that could be an answer. */
async function mayBePrivate(connection: Connection, contents: Contents, question: Question): Promise<boolean> {
  if (!["private", "batch"].includes(question.operation ?? "private")) return false;
  const { nodes } = await connection.json<api.Nodes>("/v1/nodes");
  if (!nodes.some(({ organisation }) => organisation === contents.home)) return false;
  for await (const page of pagesOf(connection, { ...question, where: [], operation: "private" })) {
    const own = await contents.ownOf(page.transactions.map(({ transaction }) => transaction));
    if (own.length > 0) return true;
  }
  return false;
}
