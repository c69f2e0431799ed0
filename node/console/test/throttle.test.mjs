// Many blocks a second are shown together, a few times a second.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { Throttle } = await bundled(`export { Throttle } from "./ledger/throttle.js";`);

test("what comes fast is given on together", async () => {
  const given = [];
  const throttle = new Throttle(200, (items) => given.push(items));
  const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
  throttle.add(1);
  await pause(50);
  for (const item of [2, 3, 4]) throttle.add(item);
  assert.deepEqual(given, [[1]]);
  await pause(300);
  assert.deepEqual(given, [[1], [2, 3, 4]]);
  throttle.add(5);
  throttle.end();
  await pause(50);
  assert.equal(given.length, 2);
});
