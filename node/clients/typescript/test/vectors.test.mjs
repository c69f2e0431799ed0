// The examples of protocol/docs/formats.md. They need no network.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";

import { BadProof, Proof, encodeJson, messageOf, rootOf, secretKey, sign, verify } from "minidlt";

import { encode } from "../dist/encoding/cbor.js";
import { structure } from "../dist/encoding/operation.js";
import { contentToSend } from "../dist/encoding/private-content.js";
import { adviceFor } from "../dist/proofs/explanation.js";

const vectors = JSON.parse(readFileSync(new URL("../../../../protocol/tests/vectors.json", import.meta.url), "utf8"));
const bytes = (hex) => Uint8Array.from(Buffer.from(hex, "hex"));
const hex = (data) => Buffer.from(data).toString("hex");
const sha256 = async (data) => hex(await crypto.subtle.digest("SHA-256", data));
const key = (kind, byte) => secretKey(kind, new Uint8Array(32).fill(byte));

const network = bytes(vectors["genesis bft, id"]);
const author = { name: "trader", organisation: "Org01" };
const trade = { ISIN: "CH0012005267", quantity: 1 };
const root = vectors["private content, root"];
const times = { created: 1700000000000, expires: 1700000060000 };
const bodyOf = (operation, nonce = 1) => encode({ network, author, ...times, nonce, operation: structure(operation) });

describe("transactions", () => {
  test("have the bodies that nodes write", () => {
    const holders = ["Org01", "Org03"];
    const until = 1700086400000;
    const contents = [{ a: [null, true, -1, 1.5, 2 ** 32], é: { "": "text" } }, "second"];
    assert.equal(hex(bodyOf({ record: { contents } }, 2n ** 64n - 1n)), vectors.body);
    assert.equal(hex(bodyOf({ private: { root, holders } })), vectors["body, private"]);
    const typed = bodyOf({ private: { root, holders, type: "trade", until } });
    assert.equal(hex(typed), vectors["body, private, of a type"]);
  });

  test("have the id and the signature that nodes compute", async () => {
    const body = bodyOf({ record: { contents: [trade] } });
    const message = messageOf(network, body);
    assert.equal(await sha256(message), vectors["transaction, id"]);
    assert.equal(hex(await key("secp256k1", 0x0b).sign(message)), vectors["transaction, signature"]);
    const signature = bytes(vectors["transaction, signature"]);
    assert.equal(hex(encode({ body, signature })), vectors.transaction);
  });

  test("are signed anew each time", async () => {
    const signer = { identity: author, key: key("secp256k1", 0x0b), network };
    const both = await Promise.all([1, 2].map(() => sign(signer, { record: { contents: [trade] } }, 60_000)));
    assert.notEqual(both[0].id, both[1].id);
    assert.match(both[0].id, /^[0-9a-f]{64}$/);
  });
});

describe("keys", () => {
  const message = (domain, part) => {
    const length = new Uint8Array(8);
    new DataView(length.buffer).setBigUint64(0, BigInt(part.length));
    return Buffer.concat([Buffer.from(`${domain}\0`), network, length, part]);
  };
  for (const kind of ["secp256k1", "ed25519", "p256"]) {
    test(`of ${kind} sign as nodes do`, async () => {
      const signature = await key(kind, 1).sign(message("minidlt/vote/v1", bytes(vectors.vote)));
      assert.equal(hex(signature), vectors[`${kind}, signature of the vote`]);
    });
  }
});

describe("private records", () => {
  const seed = new Uint8Array(32).fill(0xc1);
  const record = { price: 27.18, ISIN: "CH0012005267" };
  const attachments = [{ name: "invoice.pdf", bytes: 0x13d52, sha256: "c2".repeat(32) }];

  test("have the root that nodes compute", () => {
    assert.equal(hex(rootOf({ author, seed, record })), root);
    assert.equal(
      hex(rootOf({ author, seed, record, attachments })),
      vectors["private content, with an attachment, root"],
    );
  });

  test("are sent as nodes expect them", () => {
    assert.equal(hex(encode(contentToSend({ author, seed, record }))), vectors["private content"]);
    const attached = encode(contentToSend({ author, seed, record, attachments }));
    assert.equal(hex(attached), vectors["private content, with an attachment"]);
  });
});

describe("values", () => {
  for (const [value, expected] of [
    [1.5, "f93e00"],
    [0.1, "fb3fb999999999999a"],
    [100000.5, "fa47c35040"],
    [-0, "00"],
    [2n ** 64n - 1n, "1bffffffffffffffff"],
    [-(2n ** 63n), "3b7fffffffffffffff"],
    [{ b: 1, a: undefined, aa: null }, "a2626161f6616201"],
    [{ "\u{1f600}": 1, "\uffee": 2 }, "a263efbfae0264f09f988001"],
    [new Date(0), "7818313937302d30312d30315430303a30303a30302e3030305a"],
  ]) {
    test(`${typeof value} becomes ${expected}`, () => assert.equal(hex(encodeJson(value)), expected));
  }

  test("that are refused are named by their place", () => {
    assert.throws(() => encodeJson({ deep: [{ down: NaN }] }), /^TypeError: deep\[0\]\.down: /);
  });
});

describe("proofs", () => {
  const genesis = vectors["genesis bft, as JSON"];

  test("hold", async () => {
    const receipt = await verify(vectors.receipt, genesis);
    assert.equal(receipt.kind, "receipt");
    assert.deepEqual(receipt.transaction.author, { name: "broker", organisation: "Org02" });
    const absence = await verify(vectors["state proof of absence, user/nobody@Org01"], genesis);
    assert.deepEqual([absence.key, absence.value], ["user/nobody@Org01", null]);
  });

  test("hold only for what was asked", async () => {
    const { id } = await new Proof(vectors.receipt, genesis).verify();
    await new Proof(vectors.receipt, genesis, id).verify();
    await assert.rejects(new Proof(vectors.receipt, genesis, "another").verify(), BadProof);
  });

  test("of another network get advice by their code", async () => {
    const other = vectors.receipt.replace(/(?<="network": ")\w+/, "0".repeat(64));
    const error = await verify(other, genesis).catch((error) => error);
    error.message = "reworded";
    assert.match(adviceFor(error), /another network/);
  });

  test("do not hold once they are changed", async () => {
    await assert.rejects(verify(vectors.receipt.replace('"height": 1', '"height": 2'), genesis), BadProof);
    await assert.rejects(verify("{}", genesis), BadProof);
    await assert.rejects(verify(vectors.receipt, "no genesis"), BadProof);
  });
});
