// Which columns stay beside the key in a narrow table.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { mainColumns, recordFields } = await bundled(`
  export * from "./formats/record-fields.js";
  export * from "./screens/records/main-columns.js";
`);

const number = { type: "number" };
const money = { ...number, "x-unit": "EUR" };

test("the main amount and the status stay beside the key", () => {
  const cases = [
    [{ value: money, price: money, kg: number, status: {} }, {}, ["value", "status"]],
    [{ net: money, tax: money, gross: money }, {}, ["gross"]],
    [{ total: money, paid: money }, {}, ["total"]],
    [{ kg: number, crates: number }, { moves: [{ amount: "/kg" }] }, ["kg"]],
    [{ year: number, stage: {}, status: {} }, { states: { field: "stage" } }, ["stage"]],
  ];
  for (const [properties, keyed, expected] of cases) {
    const fields = recordFields({ schema: { properties }, keyed });
    assert.deepEqual(mainColumns(fields, keyed.states?.field), expected);
  }
});
