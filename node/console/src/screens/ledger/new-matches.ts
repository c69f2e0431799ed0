/** Which new transactions a search would find. This is only counted here: the node finds them when they are to be shown. */

import { type Transaction, editsIn } from "minidlt/browser";

import { meets } from "../../formats/comparison.js";
import { valuesAt } from "../../formats/json.js";
import { privateRowsOf } from "../../formats/operation.js";
import { nameOf } from "../../formats/words.js";
import type { BlockFeed } from "../../ledger/feed.js";
import { kindsOf } from "../../operations/titles.js";
import type { Query } from "./query.js";

export interface NewMatches {
  readonly count: number;
  /** There may be more: only the newest blocks are kept. */
  readonly isLeast: boolean;
}

/** Counts what the blocks after a height hold of it. */
export function newerThan(height: number, { blocks }: BlockFeed, query: Query): NewMatches {
  const { newest = true, to = Infinity, until } = query;
  const fresh = blocks.filter((block) => block.height > height && block.height <= to);
  // The newest would stand at the end of the table.
  if (!newest) return { count: 0, isLeast: false };
  const found = fresh
    .filter(({ created }) => until === undefined || created <= until)
    .flatMap(({ transactions }) => transactions.filter((one) => finds(query, one)));
  return { count: found.length, isLeast: (blocks.at(-1)?.height ?? 0) > height + 1 };
}

function finds(query: Query, { author, operation, records, result, json }: Transaction): boolean {
  const { where = [], author: wanted, organisation, operation: kind, recordType, contract } = query;
  const { name = undefined } = Object.values(operation.contract ?? {})[0] ?? {};
  const rows = [
    ...editsIn(operation).map(({ type, content, before }) => ({ type, content: content ?? before })),
    ...privateRowsOf(json).map(({ terms: { type }, content }) => ({ type, content })),
  ];
  const typed = result?.status === "failed" ? [] : rows.filter(({ type }) => [undefined, type].includes(recordType));
  const contents = operation.record ? records : typed.map(({ content }) => content);
  const meetsAll = (record: unknown) =>
    where.every((one) => valuesAt(record, one[0]).some((value) => meets(value, one)));
  return (
    [undefined, nameOf(author)].includes(wanted) &&
    [undefined, author.organisation].includes(organisation) &&
    (kind === undefined || kindsOf(operation).includes(kind)) &&
    [undefined, operation.record?.type, operation.private?.type, typed[0]?.type].includes(recordType) &&
    [undefined, operation.invoke?.contract, name].includes(contract) &&
    (where.length === 0 || contents.some(meetsAll))
  );
}
