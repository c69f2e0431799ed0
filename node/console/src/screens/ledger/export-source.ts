/** Gathers what is exported. */

import { type Found, type Ledger, refusals } from "minidlt/browser";

import { privateEditOf } from "../../formats/keys.js";
import { inParallel } from "../../ledger/parallel.js";
import type { Writer } from "./export.js";
import { type Query, without } from "./query.js";

/** So many lines are given to the browser at once, which may keep them on disk. */
const LINES_IN_MEMORY = 10_000;
const PROGRESS_MS = 250;

/** Finds up to the node's last block, so that it ends, and a node that catches up shows what it has. */
export async function* everything(ledger: Ledger, query: Query): AsyncGenerator<Found, void> {
  const { height } = await ledger.status();
  yield* ledger.transactions({ ...without(query, "columns"), to: Math.min(query.to ?? height, height) });
}

/** Fetches the private records that the node left out, as too many or not there yet. */
export async function* whole(
  ledger: Ledger,
  found: Iterable<Found> | AsyncIterable<Found>,
): AsyncGenerator<Found, void> {
  for await (const one of found) {
    const { transaction } = one;
    const { json, operation } = transaction;
    const { is } = privateEditOf(operation.private) ?? {};
    if (json.private) {
      const rows = json.private.map((row) => ({ ...row }));
      await inParallel(
        rows.filter(({ content }) => content === null),
        async (row) => {
          row.content = await contentOf(ledger, row.private_id);
        },
      );
      yield { ...one, transaction: { ...transaction, json: { ...json, private: rows } } };
    } else {
      const record = json.content === null && is !== "secret" && is !== "cancel" && (await contentOf(ledger, json.id));
      yield record ? { ...one, transaction: { ...transaction, records: [record] } } : one;
    }
  }
}

async function contentOf(ledger: Ledger, id: string) {
  try {
    return (await ledger.private(id)).record;
  } catch (error) {
    // It was destroyed meanwhile.
    if (!(error instanceof refusals.NotFound)) throw error;
    return null;
  }
}

/** Writes what was found to a file. It tells how many lines there are so far. */
export async function collect(
  writer: Writer,
  found: Iterable<Found> | AsyncIterable<Found>,
  progress: (lines: number) => void,
): Promise<{ blob: Blob; lines: number }> {
  const parts: Blob[] = [];
  let waiting = [writer.heading];
  let lines = 0;
  const timer = setInterval(() => progress(lines), PROGRESS_MS);
  try {
    for await (const one of found) {
      const more = writer.lines(one);
      lines += more.length;
      waiting.push(...more);
      if (waiting.length < LINES_IN_MEMORY) continue;
      parts.push(new Blob(waiting));
      waiting = [];
    }
  } finally {
    clearInterval(timer);
  }
  return { blob: new Blob([...parts, ...waiting]), lines };
}
