// What is typed into the cells of a table, and what stays of the others.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { textAt, typed, withCells } = await bundled(`
  export { typed } from "./screens/submit/input.js";
  export { textAt, withCells } from "./screens/submit/row.js";
`);

const columns = [
  { name: "lot", path: ["lot"], kind: "number" },
  { name: "buyer", path: ["buyer"], kind: "text" },
];

/** Refuses numbers with more digits than the ledger keeps, as the reader does. */
const reader = {
  check: (text) => (/\d{20}/.test(text) ? { fault: "not exact" } : { value: JSON.parse(text), fault: null }),
};

test("a cell that no record can hold leaves the others as they were", () => {
  const read = { place: "line 2", value: { lot: 7, buyer: "Beta" }, cells: [], fault: null };
  const refused = withCells(reader, columns, read, new Map([["lot", "12345678901234567890123"]]));
  assert.match(refused.fault, /cannot be stored exactly/);
  assert.deepEqual([textAt(refused, columns[0]), textAt(refused, columns[1])], ["12345678901234567890123", "Beta"]);
  const corrected = withCells(reader, columns, refused, new Map([["lot", "8"]]));
  assert.deepEqual([corrected.value, corrected.fault], [{ lot: 8, buyer: "Beta" }, null]);
});

test("a number within JSON reaches the reader with all its digits", () => {
  const json = [{ name: "more", path: ["more"], kind: "json" }];
  const row = withCells(reader, json, { value: { lot: 7 } }, new Map([["more", "[0.12345678901234567890123]"]]));
  assert.deepEqual([row.fault, row.value], ["not exact", { lot: 7 }]);
});

test("a corrected line keeps its position, and the other lines stay", () => {
  const price = [{ name: "lines.price", path: ["lines", "price"], kind: "decimal", isLine: true }];
  const read = {
    value: { lines: [{ price: "1" }, {}, { price: "3" }] },
    lines: [2, 3, 7],
    cells: [["lines.1.price", "x"]],
  };
  const emptied = withCells(reader, price, read, new Map([["lines.0.price", ""]]));
  assert.match(emptied.fault, /“x” is not a number/);
  const { value, fault } = withCells(reader, price, emptied, new Map(emptied.retyped).set("lines.1.price", "2.50"));
  assert.deepEqual([value, fault], [{ lines: [{}, { price: "2.50" }, { price: "3" }] }, null]);
});

test("a typed number is kept exactly, or refused", () => {
  for (const json of ["101.125", "-0.0", "2.500000000000000000000", "1E-7", "18446744073709551615"]) {
    assert.deepEqual(typed("number", json, false), { json });
  }
  for (const text of ["0.1234567890123456789", "9007199254740993.0", "18446744073709551616", "1e999", "1e-999"]) {
    assert.match(typed("number", text, false).wrong, /cannot be stored exactly/, text);
  }
  assert.deepEqual(typed("decimal", "0.12345678901234567890", false), { json: '"0.12345678901234567890"' });
  for (const text of ["1,250", "1e3", "007"]) assert.match(typed("decimal", text, false).wrong, /is not a number/);
});

test("1.250 is ambiguous in a language with a decimal comma", () => {
  assert.equal(typed("number", "1.250", true).wrong, "“1.250” is ambiguous. Write 1250 or 1,250");
  assert.deepEqual(typed("number", "101,125", true), { json: "101.125" });
  assert.deepEqual(typed("number", "2.5", true), { json: "2.5" });
  assert.match(typed("number", "1.250,5", true).wrong, /is not a number/);
});
