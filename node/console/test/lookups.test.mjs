// Questions whose answers come in pages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { bundled } from "./bundled.mjs";

const { LookupRunner } = await bundled(`export { LookupRunner } from "./ledger/lookups.js";`);

test("four requests run at a time, and sixty until the person asks for more", async () => {
  let [running, most] = [0, 0];
  const ask = async () => {
    most = Math.max(most, ++running);
    await setImmediate();
    running--;
    return { hits: [] };
  };
  const runner = new LookupRunner(
    Array.from({ length: 100 }, () => ({ about: "", ask })),
    () => undefined,
  );
  await runner.run(false);
  assert.deepEqual([most, runner.progress().open.size], [4, 40]);
  await runner.run(true);
  assert.equal(runner.progress().open.size, 0);
});

test("a page that failed is asked for again, and no other", async () => {
  const answers = [() => Promise.reject(new Error("busy")), async () => ({ hits: [2] })];
  const ask = async () => ({ hits: [1], next: () => answers.shift()() });
  const runner = new LookupRunner([{ about: "", ask }], () => undefined);
  await runner.run(true);
  assert.equal(runner.progress().error.message, "busy");
  await runner.run(true);
  assert.deepEqual([runner.progress().hits, runner.progress().error], [[1, 2], undefined]);
});

test("missing private records are reported once, although pages repeat them", async () => {
  const lookup = (...ids) => {
    const records = ids.map((private_id) => ({ private_id, written_off: false }));
    const gaps = { missing: ids.length, written_off: 0, hidden: false, records };
    return { about: "", ask: async () => ({ hits: [], gaps }) };
  };
  const runner = new LookupRunner([lookup("a", "b"), lookup("b", "c")], () => undefined);
  await runner.run(false);
  assert.equal(runner.progress().gaps.missing, 3);
});

test("a search asks only for values that a field can have", async () => {
  const { beginningWith, canEqual } = await bundled(`export * from "./ledger/field-values.js";`);
  const [date, amount] = [{ kind: "date" }, { kind: "text", isDecimal: true }];

  const fitting = (field) => ["2026-02-28", "2026-02-30", "12.50", "L-1"].filter((text) => canEqual(field, text));
  assert.deepEqual([fitting(date), fitting(amount)], [["2026-02-28"], ["12.50"]]);

  assert.deepEqual(beginningWith("due", date, "2026-12"), ['due:ge:"2026-12"', 'due:lt:"2027-01-01"']);
  assert.deepEqual([beginningWith("due", date, "2026-1"), beginningWith("sum", amount, "12")], [undefined, undefined]);
});
