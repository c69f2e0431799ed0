// Questions whose answers come in pages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { bundled } from "./bundled.mjs";

const { Sweep } = await bundled(`export { Sweep } from "./ledger/lookups.js";`);

test("four requests run at a time, and sixty until the person asks for more", async () => {
  let [running, most] = [0, 0];
  const ask = async () => {
    most = Math.max(most, ++running);
    await setImmediate();
    running--;
    return { hits: [] };
  };
  const sweep = new Sweep(
    Array.from({ length: 100 }, () => ({ about: "", ask })),
    () => undefined,
  );
  await sweep.run(false);
  assert.deepEqual([most, sweep.progress().open.size], [4, 40]);
  await sweep.run(true);
  assert.equal(sweep.progress().open.size, 0);
});

test("a page that failed is asked for again, and no other", async () => {
  const answers = [() => Promise.reject(new Error("busy")), async () => ({ hits: [2] })];
  const ask = async () => ({ hits: [1], next: () => answers.shift()() });
  const sweep = new Sweep([{ about: "", ask }], () => undefined);
  await sweep.run(true);
  assert.equal(sweep.progress().error.message, "busy");
  await sweep.run(true);
  assert.deepEqual([sweep.progress().hits, sweep.progress().error], [[1, 2], undefined]);
});
