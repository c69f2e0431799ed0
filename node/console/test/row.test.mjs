// What is typed into the cells of a table, and what stays of the others.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { textAt, withCells } = await bundled(`export { textAt, withCells } from "./screens/submit/row.js"`);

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
  assert.equal(refused.fault, "not exact");
  assert.deepEqual([textAt(refused, columns[0]), textAt(refused, columns[1])], ["12345678901234567890123", "Beta"]);
  const corrected = withCells(reader, columns, refused, new Map([["lot", "8"]]));
  assert.deepEqual([corrected.value, corrected.fault], [{ lot: 8, buyer: "Beta" }, null]);
});

test("a number that people read in two ways is refused", () => {
  const read = { place: "line 2", value: { lot: 7, buyer: "Beta" }, cells: [], fault: null };
  const lot = (text) => withCells(reader, columns, read, new Map([["lot", text]]));
  assert.equal(lot("1.250").fault, "“1.250” is ambiguous. Write 1250 or 1.2500");
  for (const [text, value] of Object.entries({ 1250: 1250, "1.2500": 1.25, 0.125: 0.125, 1250.125: 1250.125 })) {
    assert.deepEqual([lot(text).value.lot, lot(text).fault], [value, null], text);
  }
});
