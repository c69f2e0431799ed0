// Nothing is submitted twice: what may be committed is waited for, and only the rest can be submitted again.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

// What pages have.
Object.assign(globalThis, { addEventListener: () => undefined, removeEventListener: () => undefined });
const { Run, Unreachable } = await bundled(`
  export { Run } from "./screens/submit/run.js";
  export { Unreachable } from "minidlt/browser";
`);

test("a submission whose connection breaks", async () => {
  const records = [{ lot: 1 }, { lot: 2 }, { lot: 3 }, { lot: 4 }];
  const [first, second, third, fourth] = records;
  let answers = false;
  let answer;
  const open = new Promise((resolve) => (answer = resolve));
  const lost = (record) => {
    const committed = async () => {
      if (answers) return open.then(() => ({ record }));
      throw lost(record);
    };
    return Object.assign(new Unreachable("not responding"), { submissions: [{ record, committed }] });
  };
  async function* submitAll(records, { onRefused }) {
    yield { record: first };
    onRefused(second, lost(second));
    throw lost(third);
  }
  const ended = [];
  const log = { settle: () => undefined, end: async (isUnfinished) => ended.push(isUnfinished) };
  const run = new Run({ submitAll }, records, {}, log);
  const done = () => new Promise((resolve) => run.follow(() => run.isDone && resolve()));
  await done();
  assert.deepEqual(run.committed, [{ record: first }]);
  assert.deepEqual(run.lost.map(({ record }) => record).sort(byLot), [second, third]); // prettier-ignore
  assert.deepEqual(run.refused.map(({ record }) => record), [fourth]); // prettier-ignore

  answers = true;
  run.wait();
  // A second click while it waits changes nothing.
  run.wait();
  await new Promise(setImmediate);
  assert.equal(run.isDone, false);
  answer();
  await done();
  assert.deepEqual(run.committed.map(({ record }) => record).sort(byLot), [first, second, third]); // prettier-ignore
  assert.deepEqual([run.lost.length, run.refused.length], [0, 1]);
  assert.deepEqual(ended, [true], "the fourth is still to be submitted");
});

function byLot(one, other) {
  return one.lot - other.lot;
}
