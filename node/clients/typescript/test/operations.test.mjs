// Every option of every operation is signed as nodes encode it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { Draft, secretKey } from "minidlt";

import { encode } from "../dist/encoding/cbor.js";
import { structure } from "../dist/encoding/operation.js";

const read = (path) => JSON.parse(readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8"));
const bytesOf = (operation) => Buffer.from(encode(structure(operation))).toString("hex");

test("every option has the bytes that nodes give it", () => {
  const samples = read("actors/wire/operation-samples.json");
  assert.ok(samples.length > 30);
  for (const { operation, signed } of samples) assert.equal(bytesOf(operation), signed, JSON.stringify(operation));
});

test("definitions are signed without unused options, and read again", async () => {
  const vectors = read("protocol/tests/vectors/definitions.json");
  const shown = JSON.parse(vectors["operation, set_definitions, as JSON"]);
  const operation = structuredClone(shown);
  const { books, record_types } = operation.change.set_definitions;
  Object.assign(books[0], { authority: null, dated: false });
  Object.assign(record_types[0], { indexes: [], tally: false });
  Object.assign(record_types[0].keyed.moves[0], { amount: 5, when: null });
  assert.equal(bytesOf(operation), vectors["operation, set_definitions"]);

  const admin = {
    identity: { name: "admin", organisation: "Org01" },
    key: secretKey("secp256k1", new Uint8Array(32).fill(0x0e)),
    genesis: read("protocol/tests/vectors.json")["genesis bft, as JSON"],
  };
  assert.deepEqual((await Draft.sign(admin, operation)).operation, shown);
});

test("empty options are signed as nodes encode them", () => {
  const keyed = { common: false, fixed: [], amend: null, moves: [{ asset: null, from: null }] };
  assert.deepEqual(structure({ keyed: { ...keyed, private: { readers: [] } } }), { keyed: { ...keyed, private: {} } });
});
