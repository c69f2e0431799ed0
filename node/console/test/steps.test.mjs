// What the steps of records are called.

import assert from "node:assert/strict";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { editsTitle, recordFields, usualState } = await bundled(`
  export * from "./formats/record-fields.js";
  export * from "./formats/steps.js";
  export * from "./operations/edit-titles.js";
`);

const steps = ["approved", "paid"].map((to) => ({ from: "issued", to, fields: ["note"] }));
const invoice = {
  title: "Invoice",
  schema: { properties: { kind: { enum: ["invoice", "credit"] }, total: { type: "number", "x-unit": "EUR" } } },
  policy: { organisation_in: "/seller" },
  keyed: { key: ["seller", "kind", "number"], states: { field: "status", steps } },
};
const keys = new Map([["invoice", { ...invoice, fields: recordFields(invoice) }]]);

function edit(change, record = {}) {
  const before = { seller: "Supplier", kind: "invoice", number: "INV-2", total: 80, status: "issued", ...record };
  return { type: "invoice", replaces: 1, before, content: { ...before, ...change } };
}
const title = (...edits) => editsTitle(edits, keys);

test("a step has its verb, its record and its amount", () => {
  const approval = edit({ status: "approved" });
  assert.equal(title(approval), "Approve invoice INV-2 from Supplier: 80.00 EUR");
  assert.equal(title(approval, approval), "Approve 2 records of type invoice");
  assert.equal(
    title(edit({ status: "paid", note: "late" }, { kind: "credit" })),
    'Mark invoice INV-2 (credit) from Supplier as paid: 80.00 EUR, note none → "late"',
  );
});

test("no amendment passes for a step, and no key for an amount", () => {
  const dearer = edit({ status: "approved", total: 4000 });
  assert.match(title(dearer), /^Amend and approve .* total 80.00 EUR → 4,000.00 EUR$/);
  assert.match(title(edit({ status: "approved" }), dearer), /^Amend and approve 2 records/);
  assert.match(title(edit({ status: "approved" }, { number: "X: 1.00 EUR" })), /invoice "X: 1.00 EUR" from/);
});

test("a rejection is never the usual step", () => {
  assert.equal(usualState(["rejected", "approved"]), "approved");
  assert.equal(usualState(["disputed"]), undefined);
});
