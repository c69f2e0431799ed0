// From a record to its form and back, and what its fields are called where it is signed.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { jsonOf, membersIn, recordFields, shapeOf, writtenOf } = await bundled(`
  export * from "./formats/record-fields.js";
  export * from "./screens/submit/form/shape.js";
  export * from "./screens/submit/form/value.js";
`);

/** Returns the record after `edit` has changed its form. */
function amended(properties, record, edit) {
  const shape = shapeOf({ schema: { properties } }, { organisations: [], owner: "", amended: record });
  const written = writtenOf(shape, record);
  const { json, faults } = jsonOf(shape, { ...written, ...edit(written) });
  assert.deepEqual([...faults], []);
  return JSON.parse(json);
}

test("a group whose inputs are emptied keeps what has no input", () => {
  const properties = { lab: { properties: { town: { type: "string" } } } };
  const empty = ({ lab }) => ({ lab: { ...lab, town: "" } });
  assert.deepEqual(amended(properties, { lab: { town: "Ely", seal: 7 } }, empty), { lab: { seal: 7 } });
  assert.deepEqual(amended(properties, { lab: { town: "Ely" } }, empty), {});
});

test("a list that grows keeps its other items exactly", () => {
  const list = (type) => ({ type: "array", items: { type } });
  const properties = { tags: list(["string", "null"]), kg: list("number") };
  const grow = ({ tags, kg }) => ({ tags: [...tags, " c "], kg: [...kg, "2"] });
  const expected = { tags: [null, " b ", "c"], kg: [1.234, 2] };
  assert.deepEqual(amended(properties, { tags: [null, " b "], kg: [1.234] }, grow), expected);
});

test("no two fields of a record are called the same", () => {
  const titles = { gross: "Weight", net: "weight ", tare: "Net", unit: "Unit", price: "Price" };
  const properties = Object.fromEntries(Object.entries(titles).map(([name, title]) => [name, { title }]));
  const fields = recordFields({ schema: { properties } });
  assert.deepEqual(
    fields.map(({ title }) => title),
    ["gross", "net", "tare", "Unit", "Price"],
  );
  const members = membersIn({ Price: 1, price: 2, unit: "kg" }, fields);
  assert.deepEqual(
    members.map(({ title }) => title),
    ["Unit", "price", "Price"],
  );
});
