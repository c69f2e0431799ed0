// Which numbers have thousands separators, and which have a total.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { Sums, recordFields, totalledFields, wordsOf } = await bundled(`
  export * from "./formats/record-fields.js";
  export * from "./screens/records/sums.js";
  export * from "./screens/records/totalled.js";
  export * from "./ui/field-value.js";
`);

const number = { type: "number" };
const fieldsOf = (properties, keyed) => recordFields({ schema: { properties }, keyed });
const rolesOf = (fields) => fields.map(({ role }) => role);

test("a number's role follows its annotation, unit, bounds, name and title", () => {
  const cases = [
    ["harvestYear", {}, "identifier"],
    ["year_of_birth", {}, "identifier"],
    ["order", { title: "Order no." }, "identifier"],
    ["jahr", { minimum: 1900, maximum: 2100 }, "identifier"],
    ["jahr", { "x-number": "identifier" }, "identifier"],
    ["year", { "x-number": "unknown" }, "identifier"],
    ["unit_price", {}, "rate"],
    ["amount_per_year", {}, "rate"],
    ["item_kg", { title: "Weight of one item" }, "rate"],
    ["vat", { title: "VAT (%)" }, "rate"],
    ["preis", { "x-unit": "EUR/kg" }, "rate"],
    ["paid", { "x-unit": "/terms/currency" }, "amount"],
    ["number", { title: "Number of crates" }, "amount"],
    ["sales_last_year", {}, "amount"],
    ["first_year", { "x-unit": "EUR" }, "amount"],
    ["units", {}, "amount"],
    ["rate", { "x-number": "amount" }, "amount"],
  ];
  for (const [name, keywords, role] of cases) {
    assert.deepEqual(rolesOf(fieldsOf({ [name]: { ...number, ...keywords } })), [role], name);
  }
});

test("a price beside another amount is a rate, unless it is moved", () => {
  assert.deepEqual(rolesOf(fieldsOf({ price: number, year: number })), ["amount", "identifier"]);
  assert.deepEqual(rolesOf(fieldsOf({ price: number, total_price: number })), ["rate", "amount"]);
  const moves = [{ book: "cash", amount: "/price" }];
  assert.deepEqual(rolesOf(fieldsOf({ price: number, kg: number }, { moves })), ["amount", "amount"]);
});

test("a year has no separator, in lines too", () => {
  const items = { properties: { year: number, price: number, kg: number } };
  const [lines] = fieldsOf({ lines: { type: "array", items } });
  const texts = lines.fields.map((field) => wordsOf(field, 2026));
  assert.deepEqual(texts, ["2026", "2,026", "2,026"]);
});

test("any number but a key has a total on request", () => {
  const fields = fieldsOf({ lot: number, year: number, price: number, kg: number }, { key: ["lot"] });
  const totalled = (requested) => totalledFields(fields, [], requested).map(({ path }) => path);
  assert.deepEqual(totalled([]), ["kg"]);
  assert.deepEqual(totalled(["lot", "year", "price", "gone"]), ["year", "price", "kg"]);
});

test("different assets are not added together", () => {
  const moves = [{ book: "ordered", asset: "/order", amount: "/value" }];
  const fields = fieldsOf({ order: {}, value: number }, { moves });
  assert.deepEqual(totalledFields(fields, []), []);
  assert.equal(totalledFields(fields, [fields[0]]).length, 1);
  const sums = new Sums(totalledFields(fields, [], ["value"]));
  sums.add(["A", "B", "A"].map((order) => ({ content: { order, value: 2 } })));
  const texts = sums.unitsOf(0).map((unit) => sums.write(0, unit));
  assert.deepEqual(texts, ["4 (A)", "2 (B)"]);
});
