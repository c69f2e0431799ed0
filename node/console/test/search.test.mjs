// What people type into the search is understood as they mean it, or refused in words: never misread in silence.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { added, queryOf, pathOf, parseSearch } = await bundled(`
  export { added, pathOf, queryOf } from "./screens/ledger/query.js";
  export { parseSearch } from "./screens/ledger/parser.js";
`);

const whereOf = (text) => parseSearch(text).query?.where;
const faultOf = (text) => parseSearch(text).fault;

test("conditions", () => {
  const price = (...tests) => tests.map(([test, value]) => ["price", test, value]);
  for (const [text, expected] of [
    ["price >= 27, ISIN = US0378331005", [["price", "ge", 27], ["ISIN", "eq", "US0378331005"]]], // prettier-ignore
    ["price == 27", price(["eq", 27])],
    ["10 < price < 12", price(["gt", 10], ["lt", 12])],
    ["12≥price>10, qty = 1", [...price(["le", 12], ["gt", 10]), ["qty", "eq", 1]]],
    ["cusip = 92343E102", [["cusip", "eq", "92343E102"]]],
    ["2026-01-01 <= day < 2026-02-01", [["day", "ge", "2026-01-01"], ["day", "lt", "2026-02-01"]]], // prettier-ignore
    ["price > 10 AND < 12", price(["gt", 10], ["lt", 12])],
    ["27 <= price", price(["ge", 27])],
    ["2024 = 3", [["2024", "eq", 3]]],
    ["note = Hello, World!", [["note", "eq", "Hello, World!"]]],
    ["hash = YWJj==", [["hash", "eq", "YWJj=="]]],
    ['note > "a < b or c = d"', [["note", "gt", "a < b or c = d"]]],
    ["note = this or that", [["note", "eq", "this or that"]]],
  ]) {
    assert.deepEqual(whereOf(text), expected, text);
  }
});

test("what cannot be searched for", () => {
  for (const text of ["price != 3", "price ≠ 3", "price <> 3"]) {
    const { fault, instead } = parseSearch(text);
    assert.equal(fault, "unequal", text);
    assert.deepEqual(instead, [["price", "lt", 3], ["price", "gt", 3]]); // prettier-ignore
  }
  assert.equal(parseSearch("qty = 1, price != 3").instead, undefined, "the other condition would be missing");
  assert.equal(parseSearch("active != true").instead, undefined);
  assert.equal(faultOf("price < 3 or price > 4"), "or");
  assert.equal(faultOf("3a9f00b1c2d4"), "id");
  assert.equal(faultOf("Larkspur"), "field");
  for (const text of ["price > 27,18", "price = 1.250,50", "1.250 < price", "volume > 9.000", "price < 1,250.50"]) {
    assert.equal(faultOf(text), "number", text);
  }
  assert.deepEqual(whereOf('price > "27,18", volume > 9.5'), [["price", "gt", "27,18"], ["volume", "gt", 9.5]]); // prettier-ignore
  assert.equal(faultOf("date < 31.12.2001"), "date");
  assert.deepEqual(whereOf("date = 31.12.2001"), [["date", "eq", "31.12.2001"]]);
  for (const text of ["1 < price < 3 < 4", "< 3", "price > 10 < 12", "10 < price = 12"]) {
    assert.equal(faultOf(text), "form", text);
  }
});

test("a new condition takes the place of one that compares the same", () => {
  const before = [["price", "eq", 1], ["price", "gt", 0]]; // prettier-ignore
  assert.deepEqual(added(before, [["price", "eq", 2]]), [["price", "gt", 0], ["price", "eq", 2]]); // prettier-ignore
  assert.deepEqual(added(undefined, [["price", "eq", 2], ["price", "eq", 2]]), [["price", "eq", 2]]); // prettier-ignore
});

test("an address keeps numbers and identifiers apart", () => {
  const where = [["rate", "eq", 1e-7], ["mass", "eq", 1e21], ["cusip", "eq", "12345E012"]]; // prettier-ignore
  assert.deepEqual(queryOf(pathOf({ where })).where, where);
});
