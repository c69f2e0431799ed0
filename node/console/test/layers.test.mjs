// Where linked records stand in their picture.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { layOut, ROWS } = await bundled(`export { layOut, ROWS } from "./screens/record/layers.js";`);

const lot = (name, ...named) => ({ type: "lot", name, links: named.map((key) => ({ type: "lot", key })) });
const after = (record, destinations, width = 3) => layOut({ record, origins: [], destinations }, width, () => "");
const rowsOf = ({ boxes }) =>
  Object.fromEntries(boxes.flatMap(({ records, row }) => records.map(({ name }) => [name, row])));

test("a record stands below all that it names, also where it has a shorter way", () => {
  const layout = after(lot("grain"), [lot("bread", "grain", "flour"), lot("flour", "grain")]);
  assert.deepEqual(rowsOf(layout), { grain: 0, flour: 1, bread: 2 });
  assert.equal(layout.arrows.length, 3);
});

test("records that name each other stand there once", () => {
  const others = () => [lot("b", "a", "c"), lot("c", "b")];
  const layout = layOut({ record: lot("a", "c"), origins: others(), destinations: others() }, 3, () => "");
  assert.deepEqual(layout.boxes.flatMap(({ records }) => records.map(({ name }) => name)).sort(), ["a", "b", "c"]);
});

test("a long chain ends in the last row, and loses nothing", () => {
  const layout = after(lot("0"), Array.from({ length: 2000 }, (_, at) => lot(String(at + 1), String(at))).reverse());
  assert.deepEqual([layout.rows, layout.isFolded, Object.keys(rowsOf(layout)).length], [ROWS + 1, true, 2001]);
});
