// What is exported has all that the records hold, even if the table has no column for it.

import assert from "node:assert/strict";
import { test } from "node:test";

import { csv } from "minidlt";

import { bundled } from "./bundled.mjs";

const { Writer } = await bundled(`export { Writer } from "./screens/ledger/export.js";`);

test("no cell is a formula, whatever separates cells", () => {
  assert.equal(csv.lineOf(["=1", "a;=1", "a\n=1", 'a;"=1', "a=1-2"]), `'=1,a;'=1,"a\n'=1","a;""'=1",a=1-2\n`);
});

test("a record without the fields of the table is exported whole", () => {
  const record = { Datum: "2026-12-23", Menge: 5 };
  const transaction = {
    id: "a1",
    author: { name: "trader", organisation: "Org01" },
    operation: { record: {} },
    records: [record],
    revisions: [],
    json: {},
  };
  const found = { height: 3, position: 0, created: new Date(0), result: { status: "ok" }, matches: [], transaction };
  const lines = (isWhole) => {
    const writer = new Writer("records", "csv", ["price"], isWhole, "included");
    return [writer.heading, ...writer.lines(found)];
  };
  const [heading, line] = lines(true);
  assert.ok(heading.endsWith(",result,price,content,_holders\n"), heading);
  assert.ok(line.endsWith(`,ok,,"{""Datum"":""2026-12-23"",""Menge"":5}",\n`), line);
  assert.ok(lines(false)[0].endsWith(",result,price,_holders\n"), "who chose the columns gets these");
  transaction.operation = { private: { holders: ["Org01"] } };
  const [held] = new Writer("records", "jsonl", [], true, "included").lines(found);
  assert.deepEqual(JSON.parse(held).holders, ["Org01"], "so that it is not published by mistake");
  assert.ok(lines(false)[1].endsWith(",ok,,Org01\n"));

  transaction.operation = { revise: [{ type: "lot", before: { price: 4 } }] };
  found.edits = [];
  assert.ok(lines(false)[1].endsWith(",lot,cancelled,4,\n"));
});

test("a file gets private records only if the person says so", () => {
  const terms = { holders: ["Org01"], type: "deal" };
  const held = { content: { id: "secret" }, key: ["secret"], attachments: [{ name: "secret.pdf" }] };
  const foundWith = (operation, json, records) => ({
    ...{ height: 3, position: 0, created: new Date(0), result: { status: "ok" }, matches: [], edits: [] },
    transaction: {
      id: "a1",
      author: { name: "trader", organisation: "Org01" },
      operation,
      json,
      records,
      revisions: [],
    },
  });
  const single = foundWith({ private: terms }, held, [held.content]);
  const batch = foundWith({ batch: { private: [terms] } }, { private: [{ private_id: "b2", ...held }] }, []);
  const ofOthers = foundWith({ private: terms }, {}, []);
  const published = foundWith({ record: {} }, {}, [{ id: "open" }]);

  for (const what of ["records", "transactions"]) {
    for (const format of ["csv", "jsonl"]) {
      const text = (found, choice) => new Writer(what, format, [], true, choice).lines(found).join("");
      for (const found of [single, batch]) {
        assert.throws(() => text(found, "unstated"), /are private/);
        assert.match(text(found, "included"), /secret/);
        assert.doesNotMatch(text(found, "left-out"), /secret/);
      }
      for (const found of [ofOthers, published]) assert.equal(text(found, "unstated"), text(found, "left-out"));
    }
  }
});
