// Each value that programs pass is kept exactly or refused before anything is sent, whichever way it takes.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { runInNewContext } from "node:vm";

import { decode } from "cbor2";
import { Draft, hide, parseJson, verifyOpening } from "minidlt";

import { transactionOf } from "../dist/queries/model.js";
import { PUBLIC, closeAll, committed, node, open, status, stream } from "./nodes.mjs";

after(closeAll);

class Trade {
  price = 27.18;
  get total() {
    return this.price;
  }
}
class Decimal {
  digits = [1, 10];
  toJSON() {
    return "1.10";
  }
}
class Money {
  #cents = 110;
  get cents() {
    return this.#cents;
  }
}
const cycle = {};
cycle.left = cycle.right = cycle;

/** What is given, and what the ledger gets if that is something else. */
const KEPT = {
  "a date": [new Date(0), "1970-01-01T00:00:00.000Z"],
  "a URL": [new URL("urn:isin:1"), "urn:isin:1"],
  "a decimal": [new Decimal(), "1.10"],
  "an object that stands for null": [{ toJSON: () => null }, null],
  "an instance": [new Trade(), { price: 27.18 }],
  "an instance of a class without anything": [new (class {})(), {}],
  "an object without a prototype": [Object.assign(Object.create(null), { a: 1 }), { a: 1 }],
  "objects of another realm": [runInNewContext("[{}, new Date(0)]"), [{}, "1970-01-01T00:00:00.000Z"]],
  "a member that is undefined": [{ a: undefined }, {}],
  "a member named __proto__": [[JSON.parse('{"__proto__": {"a": 1}}'), 2n ** 60n]],
  "a member that lossless-json might take for its own": [{ isLosslessNumber: true }],
  "the integers at the ends": [[-(2n ** 63n), 2n ** 64n - 1n, Number.MAX_SAFE_INTEGER]],
  "a small bigint": [7n, 7],
  "negative zero": [-0, 0],
  floats: [[0.1, 5e-324, 1e20, -Number.MAX_VALUE]],
  texts: [["", "\ufeffa", "\0", "e\u0301", "\u{1f600}"]],
};

const REFUSED = {
  "an invalid date": new Date("31.12.2026"),
  "an invalid date of a library": { toJSON: () => null, valueOf: () => NaN },
  "a Buffer": Buffer.from("a"),
  "a Uint8Array": new Uint8Array(1),
  "a Float64Array": new Float64Array(1),
  "an ArrayBuffer": new ArrayBuffer(1),
  "a Blob": new Blob(["a"]),
  "a Map": new Map([["a", 1]]),
  "a Set": new Set([1]),
  "an iterator": [1].values(),
  "an Error": new Error("a"),
  "a RegExp": /a/,
  "a Promise": Promise.resolve(1),
  "an instance with private fields alone": new Money(),
  "an object that inherits all it has": Object.create({ a: 1 }),
  "a boxed number": Object(1),
  "a boxed text": Object("a"),
  "a boxed boolean": Object(false),
  "undefined in a list": [undefined],
  "a gap in a list": new Array(1),
  NaN: NaN,
  infinity: -Infinity,
  "a number that may be rounded": 2 ** 53,
  "a bigint above 64 bits": 2n ** 64n,
  "a bigint below 64 bits": -(2n ** 63n) - 1n,
  "a symbol": Symbol("a"),
  "a function": () => 1,
  "half a character": "\ud800",
  "half a character in a name": { "\udc00": 1 },
  "a cycle": cycle,
  ...(JSON.rawJSON && { "raw JSON": JSON.rawJSON("1.10") }),
};

let one, ledger;
before(async () => {
  const page = { transactions: [], next: null, partial: false, from: 1, to: 1 };
  one = await node((question) => {
    if (question.ids.length > 0) return committed(question);
    return question.path === "/v1/status" ? status() : { body: { ...page, result: "" } };
  }, "Org01");
  stream(one);
  ledger = open([one]);
});

const lastBody = () => Buffer.from(one.asked.at(-1).body, "hex");
const lastOperation = () => decode(decode(lastBody()).body).operation;
const asked = () => one.asked.filter(({ path }) => path !== "/v1/status").length;

/** The ways that a value takes. Each returns what has come of it. */
const WAYS = {
  async record(value) {
    await ledger.submit({ value }, PUBLIC);
    return decode(lastOperation().record.contents[0]).value;
  },
  async "one of many records"(value) {
    let item;
    const beforeSending = ([{ kept }]) => {
      item = kept.item;
      throw new RangeError("it need not be sent");
    };
    const error = await ledger
      .submitAll([{ value }], { ...PUBLIC, beforeSending })
      .next()
      .catch((error) => error);
    if (item === undefined) throw error;
    return decode(decode(decode(item).body).operation.record.contents[0]).value;
  },
  async "private record"(value) {
    await ledger.submit({ value }, { privateTo: [] });
    return decode(decode(lastBody()).content.record).value;
  },
  async "hidden field"(value) {
    const { record, openings } = await hide({ value }, ["value"], () => undefined);
    return (await verifyOpening(openings[0], record)).value;
  },
  async "argument of a call"(value) {
    await ledger.call("contract", "function", value);
    return decode(lastOperation().invoke.arguments);
  },
  async "argument of a question"(value) {
    await ledger.query("contract", "function", value);
    return parseJson(lastBody().toString());
  },
  async condition(value) {
    await ledger.transactions({ where: [["value", "eq", value]] }).next();
    return parseJson(new URL(one.asked.at(-1).path, one.url).searchParams.get("where").slice("value:eq:".length));
  },
  async schema(value) {
    await ledger.send({ change: { set_record_type: { name: "a", schema: { const: value } } } });
    return decode(lastOperation().change.set_record_type.schema).const;
  },
  async draft(value) {
    return (await Draft.sign(ledger.user, { record: { contents: [{ value }] } })).operation.record.contents[0].value;
  },
};

for (const [way, take] of Object.entries(WAYS)) {
  describe(way, () => {
    test("keeps values exactly", async () => {
      for (const [name, [given, expected = given]] of Object.entries(KEPT)) {
        assert.deepEqual(await take(given), expected, name);
      }
    });

    test("refuses all others, and sends nothing", async () => {
      const before = asked();
      for (const [name, given] of Object.entries(REFUSED)) await assert.rejects(take(given), TypeError, name);
      assert.equal(asked(), before);
    });
  });
}

test("the other members of operations and searches are checked, too", async () => {
  const before = asked();
  for (const [name, given] of Object.entries({ ...REFUSED, "a date": new Date(0) })) {
    // Operations have bytes.
    if (given instanceof Uint8Array) continue;
    await assert.rejects(ledger.call("contract", "function", 1, { fuel: given }), /^TypeError: invoke.fuel/, name);
  }
  await assert.rejects(ledger.send({ record: { contents: new Array(1) } }), /^TypeError: .* undefined/);
  await assert.rejects(ledger.submit({}, { recordType: "\ud800" }), /^TypeError: record.type/);
  await assert.rejects(ledger.submit({}, { privateTo: [], keepForMs: NaN }), /^TypeError: private.until/);
  for (const search of [{ since: new Date(NaN) }, { from: NaN }, { where: [["\ud800", "eq", 1]] }]) {
    await assert.rejects(ledger.transactions(search).next(), TypeError);
  }
  for (const text of ["[1]", Buffer.from("[1]")]) assert.throws(() => ledger.submitAll(text), TypeError);
  assert.equal(asked(), before);
});

test("a record with toJSON has its fields hidden, whatever it holds besides", async () => {
  const row = { columns: { price: 27.18, lot: 7 }, toJSON: () => row.columns };
  const { record, openings } = await hide(row, ["price"], () => undefined);
  assert.deepEqual(record, { price: JSON.parse(openings[0]).hash, lot: 7 });
});

test("an unknown operation is not taken for one without records", () => {
  assert.deepEqual(transactionOf({ id: "0", operation: { withdraw: {} } }).records, []);
  const later = transactionOf({ id: "0", operation: { bundle: {} } });
  assert.throws(() => later.records, /unknown operation "bundle"; upgrade/);
});
