// From a record to its form and back, what its fields are called where it is signed, and how values compare.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { jsonOf, meets, membersIn, recordFields, shapeOf, sorted, usualOf, writtenOf } = await bundled(`
  export * from "./formats/comparison.js";
  export { sorted } from "./screens/ledger/rows.js";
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

test("no default chooses who gets a private record", () => {
  const rival = { type: "string", default: "Rival" };
  const properties = {
    bank: rival,
    banker: rival,
    carrier: { properties: { name: { type: "string" } }, default: { name: "Rival" } },
    insurer: { properties: { name: rival } },
  };
  const keyed = { private: { holders: ["/bank", "/carrier/name", "/insurer/name"] } };
  const type = { schema: { properties, required: ["insurer"] }, keyed };

  const shape = shapeOf(type, { organisations: ["Farm", "Rival"], owner: "Farm" });
  assert.deepEqual(JSON.parse(jsonOf(shape, usualOf(shape)).json), { banker: "Rival", insurer: {} });
});

test("no default chooses a holder in the item of a list", () => {
  const banks = { type: "array", items: { properties: { name: { type: "string", default: "Rival" } } } };
  const type = { schema: { properties: { banks } }, keyed: { private: { holders: ["/banks/0/name"] } } };

  const [{ shape }] = shapeOf(type, { organisations: ["Farm", "Rival"], owner: "Farm" }).fields;
  assert.deepEqual(usualOf(shape.each), { name: "" });
});

test("no schema chooses a holder by allowing only one", () => {
  const properties = { bank: { const: "Rival" }, carrier: { enum: ["Rival"] }, grade: { const: "A" } };
  const schema = { properties, required: Object.keys(properties) };
  const type = { schema, keyed: { private: { holders: ["/bank", "/carrier"] } } };

  const shape = shapeOf(type, { organisations: ["Farm", "Rival"], owner: "Farm" });
  assert.deepEqual(JSON.parse(jsonOf(shape, usualOf(shape)).json), { grade: "A" });
});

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

test("conditions hold as they do at a node", () => {
  const cases = JSON.parse(readFileSync(new URL("../../../actors/wire/condition-cases.json", import.meta.url)));
  for (const [field, found, expected, wanted] of cases) {
    const met = ["eq", "ge", "gt", "le", "lt"].filter((test) =>
      meets(found, [field, test, wanted], field === "amount"),
    );
    assert.equal(met.join(" "), expected, `${field}: ${found} and ${wanted}`);
  }
});

test("columns sort amounts by value, and times as instants", () => {
  const times = ["2026-03-01T00:30:00+02:00", "2026-02-28T22:30:00.5Z", "2026-02-28T20:00:00-05:00"];
  for (const values of [["9.50", 20, "100.00", ""], [9, 20, "01067", "99998"], times]) {
    const rows = [...values, undefined].map((value) => ({ record: { value } }));
    assert.deepEqual(sorted(rows.toReversed(), { column: "value", isFalling: false }), rows);
  }
});
