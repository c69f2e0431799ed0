// Schemas are told completely: what has no words is shown as it stands.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { compareFields, fieldsOf, inlined, isSameSchema, jsonOf, partsOf, shapeOf } = await bundled(`
  export { fieldsOf } from "./formats/schema.js";
  export * from "./formats/schema-changes.js";
  export { inlined } from "./formats/schema-references.js";
  export { partsOf } from "./screens/submit/violations.js";
  export { shapeOf } from "./screens/submit/form/shape.js";
  export { jsonOf } from "./screens/submit/form/value.js";
`);

test("the items of lists, and of lists in them", () => {
  const price = { type: "number", maximum: 5, not: { const: 3 } };
  const lot = { type: "object", title: "A lot", required: ["price", "buyer"], properties: { price } };
  const schema = {
    properties: { lots: { type: ["array", "null"], maxItems: 9, items: { type: "array", items: lot } } },
  };
  const rows = fieldsOf(schema).map(({ path, kind, limits, more }) => [path.join("/"), kind, limits.join(), more]);
  assert.deepEqual(rows, [
    ["lots", "list or nothing", "at most 9 items", undefined],
    ["lots/each item", "list", "", undefined],
    ["lots/each item/each item", "group of fields", "", undefined],
    ["lots/each item/each item/price", "number", "at most 5", { not: { const: 3 } }],
    ["lots/each item/each item/buyer", "anything", "", undefined],
  ]);
});

test("the parts of a schema ask for the same as the whole", () => {
  const buyer = { type: "object", required: ["name"], properties: { name: { type: "string" } } };
  const parts = partsOf({ required: ["buyer", "lot"], properties: { buyer, lot: true }, additionalProperties: false });
  assert.deepEqual(parts, [
    { properties: { buyer: { properties: { name: { type: "string" } } } } },
    { properties: { buyer: { required: ["name"] } } },
    { properties: { buyer: { type: "object" } } },
    { properties: { lot: true } },
    { required: ["buyer"] },
    { required: ["lot"] },
    { additionalProperties: false, properties: { buyer: true, lot: true } },
  ]);
});

test("groups and lists are written in a form, and what was left empty is left out", () => {
  const schema = {
    required: ["lots", "note", "seller"],
    properties: {
      buyer: { type: "object", required: ["name"], properties: { name: { type: "string" }, age: { type: "integer" } } },
      lots: { type: "array", items: { properties: { price: { type: "number" }, kind: { enum: ["a", 1] } } } },
      marks: { type: "array", items: { type: "string" } },
      note: { type: ["string", "null"] },
      pair: { type: "array", prefixItems: [{ type: "string" }] },
    },
  };
  const shape = shapeOf({ schema }, { organisations: [], owner: "Farm" });
  const kinds = shape.fields.map(({ name, shape }) => `${name} ${shape.is}`).join(", ");
  assert.equal(kinds, "lots list, note text, seller json, buyer group, marks list, pair json");
  const written = { lots: [{ price: "1.50", kind: "1" }, {}], buyer: { name: "" }, marks: [""], seller: '"Alpha"' };
  assert.deepEqual(jsonOf(shape, written), {
    json: '{"lots":[{"price":1.50,"kind":1},{}],"note":null,"seller":"Alpha"}',
    faults: new Map(),
  });
  const { faults } = jsonOf(shape, { ...written, lots: [{}, { price: "much" }] });
  assert.deepEqual([...faults], [["/lots/1/price", "“much” is not a number. Write it like 1234.5"]]);
});

test("what is new in a schema, whatever the order of its keywords", () => {
  const [text, number] = [{ type: "string", maxLength: 9 }, { type: "number" }];
  const before = { type: "object", required: ["lot", "buyer"], properties: { lot: text, buyer: text, note: text } };
  const after = {
    properties: { price: number, buyer: { maxLength: 9, type: "string" }, lot: text },
    required: ["buyer"],
    type: "object",
  };
  const { same, changed } = compareFields(before, after);
  const nameOf = (row) => row?.path.join("/");
  assert.deepEqual(same.map(nameOf), ["", "buyer"]);
  assert.deepEqual(
    changed.map(({ now, then }) => [nameOf(now), nameOf(then)]),
    [
      [undefined, "price"],
      ["lot", "lot"],
      ["note", undefined],
    ],
  );
  assert.ok(!isSameSchema(before, after));
  assert.ok(isSameSchema(before, { ...before, required: ["buyer", "lot"] }));
  assert.ok(!isSameSchema(before, { ...before, additionalProperties: false }));
});

test("references and allOf are followed as far as that asks for the same", () => {
  const $defs = {
    "a/b c": { $anchor: "text", type: "string" },
    base: { required: ["lot"], properties: { lot: { $ref: "#/$defs/a~1b%20c" } } },
    tree: { properties: { parts: { items: { $ref: "#/$defs/tree" } } } },
  };
  const lot = { maxLength: 9 };
  const properties = { lot, note: { $ref: "#text", title: "Note" }, tree: { $ref: "#/$defs/tree" } };
  const schema = { $defs, allOf: [{ $ref: "#/$defs/base" }], properties, "x-order": ["tree", "gone", "note"] };
  const rows = fieldsOf(inlined(schema)).map(({ path, kind, isRequired }) => `${path.join("/")} ${kind} ${isRequired}`);
  assert.deepEqual(rows, [
    "tree anything false",
    "tree/parts anything false",
    "tree/parts/each item anything true",
    "note text false",
    "lot text true",
  ]);
  assert.deepEqual(inlined(schema).$defs, $defs, "the tree still refers to them");
  const changed = compareFields(schema, { ...schema, $defs: { ...$defs, base: { required: ["lot"] } } }).changed;
  assert.deepEqual(
    changed.map(({ then }) => then.path.join()),
    ["", "lot"],
  );

  const closed = { properties: { lot }, additionalProperties: false, allOf: [{ properties: { kg: true } }] };
  assert.deepEqual(inlined(closed), closed, "kg is not allowed there");
  const old = { definitions: { lot }, properties: { lot: { $ref: "#/definitions/lot", minLength: 3 } } };
  assert.deepEqual(inlined({ ...old, $schema: "http://json-schema.org/draft-07/schema#" }), { properties: { lot } });

  const twice = (at) => ({ properties: { a: { $ref: `#/$defs/${at + 1}` }, b: { $ref: `#/$defs/${at + 1}` } } });
  const vast = { $ref: "#/$defs/0", $defs: { ...Array.from({ length: 30 }, (_, at) => twice(at)), 30: lot } };
  assert.ok(fieldsOf(inlined(vast)).length < 2000);
});

test("many references to one large part do not multiply it without bound", () => {
  const names = Array.from({ length: 1000 }, (_, at) => `f${at}`);
  const properties = Object.fromEntries(names.map((name) => [name, { $ref: "#a" }]));
  const whole = inlined({ properties, $defs: { a: { $anchor: "a", required: names } } });
  assert.ok(fieldsOf(whole).length < 25_000);
  assert.deepEqual([whole.properties.f0.required, whole.properties.f999], [names, { $ref: "#a" }]);
  const long = { allOf: names.map((name) => ({ required: [name] })) };
  assert.deepEqual(inlined(long), long);
});
