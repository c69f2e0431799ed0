// An answer is whole, or an error. A caller who accepts less is told what it lacks.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Ledger } from "minidlt";

import { closeAll, node, open, problem, status } from "./nodes.mjs";

const GAPS = { missing: 1, written_off: 0, hidden: false, records: [{ private_id: "aa", written_off: false }] };
const HIDDEN = { missing: 0, written_off: 0, hidden: true, records: [] };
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

/** Returns ways to list at a node that gives the refusal, unless a request accepts gaps. */
async function lists(lacks, refusal) {
  const body = { ...page, ...lacks, transactions: [placed({ ...record, content: null })] };
  const answer = ({ path }) => {
    if (path === "/v1/status") return status();
    return refusal && !/partial=true|complete=false/.test(path) ? refusal : { body };
  };
  const ledger = open([await node(answer, "Org01")]);
  return [
    (options) => all(ledger.records("invoice").list({ private: true, ...options })),
    (options) => all(ledger.transactions({ complete: true, ...options })),
    (options) => ledger.proposals({ complete: true, ...options }),
  ];
}

test("gaps go to the handler, or into the error", async () => {
  for (const [gaps, kind, code] of [
    [GAPS, "not-ready", 503],
    [HIDDEN, "forbidden", 403],
  ]) {
    for (const read of await lists({ gaps }, problem(kind, code, { gaps }))) {
      await assert.rejects(read(), { gaps });
      const handled = [];
      assert.equal((await read({ onGaps: (found) => handled.push(found) })).length, 1);
      assert.deepEqual(handled, [gaps]);
      assert.equal((await read({ partial: true })).length, 1);
    }
  }
});

test("written-off and undelivered records stop nothing", async () => {
  for (const lacks of [{ gaps: { ...GAPS, missing: 0, written_off: 1 } }, { undelivered: GAPS }]) {
    for (const read of await lists(lacks)) {
      assert.equal((await read()).length, 1);
      const handled = [];
      await read({ onGaps: (found) => handled.push(found) });
      assert.deepEqual(handled, Object.values(lacks));
    }
  }
});

test("without a handler, a warning says what an answer lacks", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => undefined);
  for (const read of await lists({ undelivered: GAPS })) {
    await read({ onGaps: () => undefined });
    assert.equal(warn.mock.callCount(), 0);

    await read();
    assert.equal(warn.mock.callCount(), 1);
    assert.match(warn.mock.calls[0].arguments[0], /1 not delivered/);
    warn.mock.resetCalls();
  }
});

test("a node that is not current causes one warning", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => undefined);
  const answer = { body: page, headers: { "minidlt-stale": "it is behind" } };
  const stale = await node(({ path }) => (path === "/v1/status" ? status() : answer), "Org01");
  const ledger = open([stale]);
  await ledger.proposals({ partial: true });
  await ledger.proposals({ partial: true });
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[0]),
    [`${stale.url}: it is behind`],
  );
});

test("only a sibling is asked for records that a node lacks", async () => {
  const refusal = problem("not-ready", 503, { gaps: GAPS });
  const lacking = await node(({ path }) => (path === "/v1/status" ? status() : refusal), "Org01");
  const foreign = await serving(() => ({ transactions: [] }), "Org02");
  await assert.rejects(all(open([lacking, foreign]).transactions()), { gaps: GAPS });
  assert.equal(lacking.asked.filter(({ path }) => path.includes("transactions")).length, 1);

  const sibling = await serving(() => ({ transactions: [] }), "Org01");
  assert.deepEqual(await all(open([lacking, foreign, sibling]).transactions()), []);
});

test("a transaction does not wait for a written-off record", async () => {
  const gaps = { ...GAPS, missing: 0, written_off: 1 };
  const found = { status: "committed", ...placed({ ...record, content: null }) };
  const own = await serving((path) => (path.includes("/contents") ? { gaps } : found), "Org01");
  assert.equal((await open([own]).transaction("aa")).isLost, true);
});

test("a hosted member searches at its host", async (t) => {
  const other = await node(() => problem("forbidden", 403, { gaps: HIDDEN }), "Org02");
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
