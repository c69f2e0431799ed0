// The vectors of the client core, which every front end must pass.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

export const vectors = JSON.parse(readFileSync(new URL("../../core/vectors.json", import.meta.url), "utf8"));

export const definitionOf = (type) => JSON.parse(JSON.stringify(vectors.type).replaceAll("$TYPE", type));

/** The counts of a report that are not 0. */
export const counts = (report) =>
  Object.fromEntries(Object.entries(report).filter(([, one]) => Number.isInteger(one) && one));

/** Runs the loads on a new type. `load` returns a report, or `{ errors }` with the row and the kind of each. */
export async function checkLoads(ledger, type, load) {
  const keysIn = async (ids, fetch) =>
    (await Promise.all(ids.map(fetch))).map(({ operation }) => operation.revise.map(({ content }) => content.id));
  const sorted = (lists = []) => lists.map((list) => list.toSorted()).sort();
  const waiting = async () =>
    (await ledger.proposals({ folder: "yours" })).filter(({ operation }) => operation?.revise?.[0].type === type);
  for (const { name, rows, options = {}, padding = 0, ...expected } of vectors.loads) {
    const pads = Array.from({ length: padding }, (_, at) => ({ id: `pad-${at}`, to: "Org01" }));
    const report = await load(rows.toSpliced(1, 0, ...pads), options);
    assert.deepEqual(report.errors, expected.errors, name);
    if (report.errors) continue;
    assert.deepEqual(counts(report), expected.counts, name);
    const transactions = await keysIn(report.transactions, (id) => ledger.transaction(id));
    const proposals = await keysIn(report.proposals, (id) => ledger.proposal(id));
    assert.deepEqual(
      [transactions, proposals].map(sorted),
      [expected.transactions, expected.proposals].map(sorted),
      name,
    );
    if ("waiting" in expected) assert.equal((await waiting()).length, expected.waiting, name);
    for (const [key, content] of Object.entries(expected.records ?? {})) {
      assert.deepEqual((await ledger.records(type).get(key)).content, content, name);
    }
  }
  // Other tests share the network.
  await Promise.all((await waiting()).map(({ id }) => ledger.withdraw(id)));
}
