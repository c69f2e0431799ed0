// Checks in forms, sheets and the type editor, with the real reader.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

globalThis.fetch = async (url) => new Response(await readFile(url));
globalThis.addEventListener = globalThis.removeEventListener = () => undefined;

const { Batch, changeOf, inputAt, keyedOf, recordIn, shapeOf, spread, withStepChecks, writtenOf } = await bundled(`
  export * from "./registry/record-type.js";
  export * from "./screens/record-types/key-rules.js";
  export * from "./screens/submit/batch.js";
  export * from "./screens/submit/form/check.js";
  export * from "./screens/submit/form/shape.js";
  export * from "./screens/submit/form/value.js";
`);

const [text, number] = [{ type: "string" }, { type: "number", minimum: 0 }];
const lines = { type: "array", items: { type: "object", properties: { price: number } } };
const schema = {
  type: "object",
  required: ["id", "buyer"],
  properties: { id: text, buyer: text, status: text, total: number, paid: number, rate: { format: "decimal" }, lines },
};
const step = { from: "issued", to: "paid", fields: ["paid"] };
const inFull = { rule: "self.paid == self.total", message: "Pay in full.", field: "paid" };
const keyed = { key: ["id"], states: { field: "status", first: ["issued"], steps: [{ ...step, checks: [inFull] }] } };
const checks = [{ rule: "self.total == self.lines.map(l, l.price).sum()", message: "Wrong total.", field: "total" }];
const rules = { schema, checks, keyed, private: null };
const shape = shapeOf(rules, { organisations: [], owner: "" });
const invoice = { id: "A", buyer: "Mill", status: "issued", total: 0.3, lines: [{ price: 0.1 }, { price: 0.2 }] };

const errorsOf = (promise) =>
  promise.then(assert.fail, (error) => [...(error.faults ?? assert.fail(error))].join("\n"));

test("a long decimal is text with all its digits", async () => {
  const record = { ...invoice, rate: "0.123456789012345678901230" };
  const written = { ...writtenOf(shape, invoice), rate: record.rate };
  assert.deepEqual(await recordIn(shape, written, { schema, private: null }), record);
  assert.equal(writtenOf(shape, record).rate, record.rate);
});

test("a failed check stands at its field, unless an input is unreadable", async () => {
  const submit = (change) => recordIn(shape, { ...writtenOf(shape, invoice), ...change }, rules);
  assert.deepEqual(await submit({}), invoice);
  assert.match(await errorsOf(submit({ total: "99999" })), /^\/total,Wrong total.*99,999.*0\.3$/);
  assert.match(await errorsOf(submit({ lines: [{ price: "x" }] })), /^\/lines\/0\/price,“x” is not a number.*$/);
});

test("an error in a line that does not exist stands at the list", () => {
  const places = ["/lines/1/price", "/lines/2/price", "/lines/price"].map((one) => inputAt(shape, invoice, one));
  assert.deepEqual(places, ["/lines/1/price", "/lines", "/lines"]);
});

test("an old record takes a step, and only the step's fields have errors", async () => {
  const old = { id: "A", status: "issued", total: 5 };
  const form = { ...shape, fields: shape.fields.filter(({ name }) => name === "paid") };
  const pay = (paid) => recordIn(form, { ...writtenOf(form, { ...old, status: "paid" }), paid }, rules, old);
  assert.deepEqual(await pay("5"), { ...old, status: "paid", paid: 5 });
  assert.equal(await errorsOf(pay("-1")), "/paid,Must be at least 0.");
  assert.match(await errorsOf(pay("4")), /^\/paid,Pay in full.*$/);
});

test("a sheet with lines is corrected cell by cell", async () => {
  const batch = new Batch();
  await batch.want(rules);
  const csv = "id,buyer,status,total,lines.price\nA,Mill,issued,0.3,0.1\nA,Shop,,,much\n";
  await batch.take(new File([csv], "invoices.csv"));
  const errors = () => Object.fromEntries(batch.errorsOf(batch.rows[0]));
  assert.match(errors()["/lines/1/price"], /“much” is not a number/);
  batch.correctCell(0, "lines.1.price", "0.25");
  assert.match(errors()["/buyer"], /^“Shop” in line 3: .*line 2/);
  batch.correctCell(0, "buyer", "Mill");
  assert.match(errors()["/total"], /^Wrong total.*0\.35$/);
  batch.correctCell(0, "lines.1.price", "0.2");
  assert.deepEqual(batch.ready[0].value, invoice);
});

test("the editor keeps checks and unknown parts, and drops what the ledger sets", () => {
  const privacy = { holders: ["/buyer"], future: 1 };
  const set = {
    name: "invoice",
    revision: 2,
    schema,
    checks,
    future: 2,
    keyed: { ...keyed, future: 3, private: privacy },
  };
  const stored = { ...set.keyed, private: { ...privacy, accepted: {}, converted: true } };
  const entry = { ...set, keyed: stored, title: "Invoice", fields: [], tally_since: 0 };
  const { fields, others } = spread("invoice", [{ name: "id" }], stored);
  const edited = { ...entry, keyed: keyedOf("invoice", fields, others, entry) };
  assert.deepEqual(changeOf("invoice", edited), { ...set, tally: true });
  assert.ok(!("checks" in changeOf("invoice", { ...edited, checks: [] })));
  assert.deepEqual(withStepChecks(keyed.states, 0, []).steps, [step]);
});

test("the reader finds checks that compare amounts as text", async () => {
  const { Reader } = await bundled(`export * from "./screens/submit/reader.js";`);
  const reader = await Reader.load();
  reader.want(rules);
  assert.deepEqual(reader.ask({ ambiguities: {} }), []);
  reader.want({ ...rules, checks: [{ rule: "self.id <= self.buyer" }] });
  assert.match(reader.ask({ ambiguities: {} })[0], /^check 1: .*format: decimal/);
});
