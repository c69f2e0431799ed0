// No option of a change is hidden from its signers, or lost in the type editor. The samples follow the JSON Schema.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

globalThis.addEventListener = globalThis.removeEventListener = () => undefined;

const { ChangeView, changeOf, keyedOf, otherRows, spread, titleOf } = await bundled(`
  export { ChangeView } from "./operations/comparison.js";
  export { otherRows } from "./operations/other-options.js";
  export { titleOf } from "./operations/titles.js";
  export * from "./registry/record-type.js";
  export * from "./screens/record-types/key-rules.js";
`);

const samples = readFileSync(new URL("../../../actors/wire/operation-samples.json", import.meta.url), "utf8");
const changesOf = (reviver) => JSON.parse(samples, reviver).flatMap(({ operation }) => operation.change ?? []);

/** They do not alter what a change does. */
const NO_OPTIONS = ["accepted", "converted", "network", "revision", "signature"];
/** Components that need a browser, and show all that they are given. */
const LEAVES = /^(CertificateView|Fingerprint|KeyView|PolicyTree|SchemaTable|Time)\d*$/;

function textOf(node) {
  if (Array.isArray(node)) return node.map(textOf).join("");
  if (!node?.props) return typeof node === "boolean" ? "" : String(node ?? "");
  const { type, props } = node;
  if (typeof type === "string" || type.name === "WithRegistry") return textOf(props.children);
  if (type.name === "Table") return textOf(props.rows.map(({ cells }) => cells));
  return LEAVES.test(type.name) ? JSON.stringify(props) : textOf(type(props));
}

const viewOf = (change) => titleOf({ change }) + textOf(ChangeView({ change }));

/** Yields copies that differ in one place: by another value, or by an option of a later release. */
function* variants(value, path = "") {
  if (typeof value !== "object") return yield [path, value === true ? false : value + 1];
  const isIdentity = Object.keys(value).join() === "name,organisation";
  if (!Array.isArray(value) && !isIdentity) yield [`${path}/later`, { ...value, later: "x" }];
  for (const name of Object.keys(value).filter((name) => !NO_OPTIONS.includes(name))) {
    for (const [place, other] of variants(value[name], `${path}/${name}`)) {
      yield [place, Object.assign(structuredClone(value), { [name]: other })];
    }
  }
}

function hiddenIn(change) {
  const view = viewOf(change);
  return [...variants(change)].filter(([, other]) => viewOf(other) === view).map(([place]) => place);
}

test("changes that differ in any option look different", () => {
  assert.ok(changesOf().length > 15);
  // A move with a `control` cannot have a payer.
  for (const without of ["control", "from"]) {
    const changes = changesOf((name, value) =>
      value.control ? Object.fromEntries(Object.entries(value).filter(([key]) => key !== without)) : value,
    );
    assert.deepEqual(changes.flatMap(hiddenIn), []);
  }
});

test("the removal of an option without words is shown", () => {
  const typeWith = (move) => ({ set_record_type: { keyed: { moves: [move] } } });
  assert.deepEqual(otherRows(typeWith({}), typeWith({ later: 5 })), [
    { what: "keyed / moves / 1 / later", now: "5", then: "none" },
  ]);
});

test("the type editor keeps every option, also of a later release", () => {
  const changes = changesOf((name, value) => (name === "accepted" || name === "converted" ? undefined : value));
  const { set_record_type } = changes.find((change) => change.set_record_type);
  const types = [...variants(set_record_type)].filter(([place]) => place.endsWith("/later"));
  assert.ok(types.length > 5);
  for (const [place, type] of types) {
    const { fields, others } = spread(type.name, [], type.keyed);
    assert.deepEqual(changeOf(type.name, { ...type, keyed: keyedOf(type.name, fields, others, type) }), type, place);
  }
});
