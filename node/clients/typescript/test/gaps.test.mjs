// An answer is complete, or says what it lacks.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Ledger } from "minidlt";

import { closeAll, node, open, status } from "./nodes.mjs";

const GAPS = { missing: 1, written_off: 0, hidden: false, records: [{ private_id: "aa", written_off: false }] };
const record = { id: "aa", author: {}, operation: { private: { root: "", holders: ["Farm"] } } };
const page = { next: null, partial: false, to: 9, records: [{ content: {} }], proposals: [{}] };
const placed = (transaction) => ({ height: 7, position: 0, created: 0, result: {}, matches: [], transaction });
const serving = (bodyOf, owner) =>
  node(({ path }) => (path === "/v1/status" ? status() : { body: { ...page, ...bodyOf(path) } }), owner);

after(closeAll);

async function all(items) {
  const found = [];
  for await (const item of items) found.push(item);
  return found;
}

async function lists(gaps) {
  const ledger = open([await serving(() => ({ gaps, transactions: [placed({ ...record, content: null })] }), "Org01")]);
  return [
    (options) => all(ledger.records("invoice").list({ private: true, ...options })),
    (options) => all(ledger.transactions({ complete: true, ...options })),
    (options) => ledger.proposals({ complete: true, ...options }),
  ];
}

test("gaps go to the handler, or into the error", async () => {
  for (const gaps of [GAPS, { ...GAPS, missing: 0, records: [], hidden: true }]) {
    for (const read of await lists(gaps)) {
      await assert.rejects(read(), { gaps });
      const handled = [];
      assert.equal((await read({ onGaps: (found) => handled.push(found) })).length, 1);
      assert.deepEqual(handled, [gaps]);
    }
  }
});

test("written-off records stop nothing", async () => {
  for (const read of await lists({ ...GAPS, missing: 0, written_off: 1 })) assert.equal((await read()).length, 1);
});

test("a transaction does not wait for a written-off record", async () => {
  const gaps = { ...GAPS, missing: 0, written_off: 1 };
  const found = { status: "committed", ...placed({ ...record, content: null }) };
  const own = await serving((path) => (path.includes("/contents") ? { gaps } : found), "Org01");
  assert.equal((await open([own]).transaction("aa")).isLost, true);
});

test("a hosted member searches at its host", async (t) => {
  const nodes = [{ organisation: "Org01" }];
  const other = await serving(
    (path) => ({ nodes, transactions: path.includes("where=") ? [] : [placed(record)] }),
    "Org02",
  );
  const host = await serving(() => ({ transactions: [placed({ ...record, content: { price: 27 } })] }), "Org01");
  const ledger = new Ledger({
    ...open([other, host]).user,
    identity: { name: "admin", organisation: "Farm" },
    host: "Org01",
  });
  t.after(() => ledger.close());
  const [found] = await all(ledger.transactions({ where: [["price", "eq", 27]] }));
  assert.deepEqual(found.transaction.records, [{ price: 27 }]);
});
