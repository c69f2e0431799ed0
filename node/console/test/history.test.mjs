// The points of a balance's chart.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { pointsOf } = await bundled(`export { pointsOf } from "./screens/balances/history.js";`);

test("by value date, a late booking counts on its own day", () => {
  const created = Date.parse("2023-11-20T23:59:00Z");
  const movements = [
    { created, amount: "-0.2" },
    { created, amount: "-1.1", date: "2023-11-05" },
  ];
  const points = pointsOf({ opening: { balance: "1" }, movements, value_date: "2023-11-30" });
  const byDay = [...points].map(([time, balance]) => `${new Date(time).getUTCDate()}: ${balance}`);
  assert.deepEqual(byDay, ["4: 1", "5: -0.1", "20: -0.3", "21: -0.3"]);
});
