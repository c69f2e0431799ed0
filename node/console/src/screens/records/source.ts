/** The records that a selection finds, page by page: by their keys, or the newest first if the type has none. */

import { Ledger, type User, type api, refusals, writeJson } from "minidlt/browser";

import type { Path } from "../../browser/router.js";
import { counted } from "../../formats/words.js";
import { WITH_GAPS, gapsOf, mergeGaps } from "../../ledger/gaps.js";
import { withQuery } from "../../ledger/queries.js";
import { TIMEOUT_MS, getWhenReady } from "../../ledger/requests.js";
import type { RecordType } from "../../registry/record-types.js";
import { recordPath } from "../../ui/record-link.js";
import { rowsOf } from "../ledger/rows.js";
import { columnsOf } from "./columns.js";
import { conditionsOf } from "./conditions.js";
import { type Selection, endOf } from "./view.js";

/** The most that a node gives at once. */
export const PAGE = 1000;

export interface RecordRow extends Pick<api.KeyedRecord, "content" | "author" | "created"> {
  /** No other row has it. */
  readonly id: string;
  /** The address of the record's page. */
  readonly path: Path;
  readonly keyed?: api.KeyedRecord;
  /** Of a private record without a key. */
  readonly holders?: readonly string[] | undefined;
}

export interface Page {
  readonly rows: readonly RecordRow[];
  /** The same selection at this height finds the same records. */
  readonly height: number;
  /** About how many records it was worth in work. */
  readonly cost: number;
  readonly gaps: api.Gaps | undefined;
  /** Where it is known. */
  readonly isLast?: boolean;
}

export interface Source {
  readonly user: User;
  readonly type: RecordType;
  readonly selection: Selection;
  /** Default: the last block. */
  readonly height?: number | undefined;
  /** The size of the first page. */
  readonly first?: number;
}

export function pagesOf(source: Source, signal: AbortSignal): AsyncGenerator<Page, void> {
  return source.type.keyed ? listed(source, signal) : searched(source, signal);
}

export function countSuperseded(rows: readonly RecordRow[]): number {
  return rows.filter(({ keyed }) => keyed?.superseded_by).length;
}

export function supersededInWords(count: number): string {
  return `${counted(count, "superseded record")}, whose later revisions your organisation does not get`;
}

/** The moment that a selection is about, if that has passed. */
export function timeOf({ day }: Selection): number | undefined {
  return day !== undefined && endOf(day) < Date.now() ? endOf(day) : undefined;
}

async function* listed({ type, selection, height, first = PAGE }: Source, signal: AbortSignal) {
  const { where, keeps } = conditionsOf(selection.filters, columnsOf(type.fields, true));
  const time = timeOf(selection);
  const query = {
    where: where.map(([field, test, value]) => `${field}:${test}:${writeJson(value)}`),
    owner: selection.owner,
    private: true,
    ...WITH_GAPS,
    cancelled: selection.cancelled && true,
    ...(time === undefined ? { height } : { time }),
  };
  for (let limit = first, after: string | undefined; ; limit = PAGE) {
    const page = await getWhenReady<api.RecordPage>(
      withQuery(`/v1/records/${type.name}`, { ...query, limit, after }),
      signal,
    );
    const rows = page.records
      .filter(({ content }) => keeps(content))
      .map((keyed) => {
        const { name, content, author, created } = keyed;
        return { id: keyed.private_id ?? name, path: recordPath(keyed), content, author, created, keyed };
      });
    yield { rows, height: page.height, cost: limit, gaps: gapsOf(page), isLast: page.next === null };
    if (page.next === null) return;
    after = page.next;
  }
}

async function* searched({ user, type, selection, height }: Source, signal: AbortSignal) {
  // Its own, so that closing it ends the search.
  const ledger = new Ledger(user, { patienceMs: TIMEOUT_MS });
  signal.addEventListener("abort", () => void ledger.close());
  const time = timeOf(selection);
  let hasBegun = false;
  async function* search(most?: number): AsyncGenerator<Page, void> {
    const { where, keeps } = conditionsOf(selection.filters, columnsOf(type.fields, true), most);
    let gaps: api.Gaps | undefined;
    const all = ledger.transactions({
      onGaps: (page) => (gaps = mergeGaps(gaps, page)),
      ...(type.name ? { recordType: type.name } : { operation: "record" }),
      where,
      newest: true,
      ...(selection.owner !== undefined && { organisation: selection.owner }),
      ...(time !== undefined && { until: new Date(time) }),
      ...(height !== undefined && { to: height }),
    });
    for await (const found of all) {
      const { id, author, records, operation } = found.transaction;
      // No query finds only the records without a type.
      const isListed = type.name !== "" || operation.record?.type === undefined;
      const rows = rowsOf(found)
        .filter(({ record }) => isListed && record !== undefined && keeps(record))
        .map(({ index, record: content, secret }) => {
          const created = found.created.getTime();
          return {
            id: `${id} ${index}`,
            path: ["transaction", id],
            content,
            author,
            created,
            holders: secret?.terms.holders,
          };
        });
      hasBegun = true;
      height ??= found.height;
      yield { rows, height, cost: records.length || 1, gaps };
    }
    if (gaps) yield { rows: [], height: height ?? (await ledger.status()).height, cost: 0, gaps, isLast: true };
  }
  try {
    yield* search();
  } catch (error) {
    // The node does not look through so many for a field without an index. Then the browser does.
    if (!(error instanceof refusals.NotIndexed) || hasBegun) throw error;
    yield* search(0);
  }
}
