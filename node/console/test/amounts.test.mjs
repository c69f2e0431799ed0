// How amounts are written, added and sorted, and how the lines of two revisions are compared.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { MAX_UNITS, Sums, amountText, currencyFields, differencesOf, pairLines, recordFields, sortedRows } =
  await bundled(`
  export * from "./formats/amounts.js";
  export * from "./formats/differences.js";
  export * from "./formats/record-fields.js";
  export * from "./screens/records/sums.js";
  export * from "./screens/records/table.js";
`);

const MONEY = { type: ["number", "string"], format: "decimal", "x-unit": "/currency" };
const fieldsOf = (properties) => recordFields({ schema: { properties } });
const rowsOf = (...pairs) => pairs.map(([total, currency]) => ({ content: { total, currency } }));
const totalsOf = (sums, total) => sums.unitsOf(0, total).map((unit) => sums.write(0, unit, total));
const [total, currency] = fieldsOf({ total: MONEY, currency: { type: "string" } });

test("an amount has the decimals of its field or currency, and all its digits", () => {
  const cases = [
    [MONEY, 2.5, ["EUR"], "2.50 EUR"],
    [MONEY, 101.125, ["EUR"], "101.125 EUR"],
    [MONEY, -0.5, ["KWD"], "-0.500 KWD"],
    [MONEY, 1250, ["JPY", "EUR"], "1,250 JPY"],
    [MONEY, 1250, [null, "EUR"], "1,250.00 EUR"],
    [MONEY, 5, [], "5"],
    [MONEY, 5, ["000 EUR"], "5 (000 EUR)"],
    [MONEY, `${"123".repeat(12)}.45`, ["EUR"], `${Array(12).fill("123").join()}.45 EUR`],
    [MONEY, "1,250.00 EUR", ["EUR"], undefined],
    [{ type: "number", multipleOf: 1e-7, "x-unit": "kg" }, 2, [], "2.0000000 kg"],
    [{ type: "number", "x-unit": "kg" }, "2", [], undefined],
    [{ type: "integer" }, 2026, ["EUR"], undefined],
  ];
  for (const [schema, value, currencies, expected] of cases) {
    const within = currencies.map((currency) => ({ currency }));
    assert.equal(amountText({ field: fieldsOf({ schema })[0], value, within }), expected);
  }
  assert.equal(amountText({ field: total, value: 7, within: [{ currency: "JPY" }], places: 2 }), "7 JPY");
});

test("totals are exact, and separate for each currency", () => {
  const sums = new Sums([total], currency);
  sums.add(rowsOf([0.1, "EUR"], ["9".repeat(38), "JPY"], [0.2, "EUR"], [1, "JPY"], [4], ["x", "USD"]));
  assert.deepEqual(totalsOf(sums), ["4", "0.30 EUR", `100${",000".repeat(12)} JPY`]);
  assert.deepEqual(totalsOf(sums, sums.groups.get("string EUR")), ["0.30 EUR"]);
  assert.equal(sums.skipped, 1);
  sums.add(rowsOf(...Array.from({ length: MAX_UNITS }, (_, at) => [1, `unit ${at}`])));
  assert.deepEqual([sums.unitsOf(0).length, sums.excess], [MAX_UNITS, 3]);
});

test("a currency column splits the totals of a schema without units", () => {
  for (const [name, euro] of [
    ["Währung", "EUR"],
    ["currency", "Euro"],
  ]) {
    const [amount, ...others] = fieldsOf({ amount: { type: "number" }, [name]: {}, note: {} });
    const rows = [euro, "JPY", euro].map((code) => ({ content: { amount: 2, [name]: code, note: "paid" } }));
    const sums = new Sums([amount], undefined, currencyFields(others, rows));
    sums.add(rows);
    assert.deepEqual(totalsOf(sums), [`4 (${euro})`, "2 (JPY)"]);
  }
});

test("sorting is exact, keeps each currency together, and puts missing amounts last", () => {
  const large = "1".repeat(37);
  const rows = rowsOf([`${large}2`, "EUR"], [`${large}1`, "EUR"], [9, "EUR"], [500, "JPY"], [null, "EUR"]);
  assert.deepEqual(sortedRows(rows.toReversed(), { field: total, value: ({ content }) => content.total }, true), rows);
});

test("an earlier amount keeps its earlier currency", () => {
  const changes = [
    { field: "total", from: 5, to: 800 },
    { field: "currency", from: "EUR", to: "JPY" },
  ];
  const [{ before, after }] = differencesOf(changes, [total], { total: 800, currency: "JPY" });
  assert.deepEqual([before, after].map(amountText), ["5.00 EUR", "800 JPY"]);
});

test("lines are paired so that every change shows, and little else", () => {
  const cases = [
    ["abc", "axc", "same changed same"],
    ["abc", "xabc", "added same same same"],
    ["abc", "ac", "same removed same"],
    ["abc", "cab", "added same same removed"],
    ["a", "aa", "same added"],
    ["ab", "", "removed removed"],
  ];
  for (const [before, after, expected] of cases) {
    assert.deepEqual(
      pairLines([...before], [...after]).map(({ status }) => status),
      expected.split(" "),
    );
  }
  assert.equal(pairLines([{ a: 1, b: 2 }], [{ b: 2, a: 1 }])[0].status, "same");
});
