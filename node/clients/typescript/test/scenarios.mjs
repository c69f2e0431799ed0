// What a ledger does alike in Node.js and in web pages. Each function gets a ledger of its own.

import assert from "node:assert/strict";

import { findDocuments, parseJson, refusals, writeJson } from "minidlt/browser";

/** Of a user who may submit records. */
export const trader = {
  async "commits a record, proves it and shows its block"(ledger) {
    const submission = await ledger.submit(
      { ISIN: "US0378331005", price: "27.18", large: 2n ** 63n },
      { publicOnly: true },
    );
    const committed = await submission.committed();
    const receipt = await committed.receipt();
    assert.equal((await receipt.verify()).id, submission.id);
    assert.equal(receipt.height, committed.height);
    for await (const block of ledger.blocks({ start: receipt.height })) {
      const found = block.transactions.find(({ id }) => id === submission.id);
      assert.deepEqual(found.records, [{ ISIN: "US0378331005", price: "27.18", large: 2n ** 63n }]);
      break;
    }
  },

  async "attaches a document for all members, and gets it back"(ledger) {
    const record = { lot: "L-1", large: 2n ** 63n };
    const submitting = ledger.submit(record, {
      attachments: [new File(["No residues"], "report 1.txt")],
      publicOnly: true,
    });
    record.lot = "changed afterwards";
    const { id } = await (await submitting).committed();
    assert.deepEqual((await ledger.transaction(id)).records, [{ lot: "L-1", large: 2n ** 63n }]);
    assert.deepEqual(
      (await ledger.documents(id)).map(({ name, bytes }) => [name, bytes]),
      [["report 1.txt", 11]],
    );
    assert.equal(new TextDecoder().decode(await ledger.document(id, "report 1.txt")), "No residues");
    await assert.rejects(ledger.document(id, "other"), TypeError);
  },

  async "gives proofs and blocks that JSON.stringify takes"(ledger) {
    const committed = await (await ledger.submit({ price: 27 }, { publicOnly: true })).committed();
    const proven = await (await committed.receipt()).verify();
    const { nonce } = proven.transaction;
    const written = JSON.parse(JSON.stringify(proven));
    assert.equal(String(written.transaction.nonce), String(nonce));
    assert.deepEqual([written.height, written.transaction.operation.record.contents], [proven.height, [{ price: 27 }]]);
    assert.equal(parseJson(writeJson(proven)).transaction.nonce, nonce);
    for await (const block of ledger.blocks({ start: proven.height })) {
      assert.ok(JSON.stringify(block).includes(String(nonce)));
      break;
    }
  },

  async "commits many records, each once"(ledger) {
    const batch = `batch ${Date.now()}`;
    const records = Array.from({ length: 2000 }, (_, number) => ({ batch, number }));
    const ids = new Set();
    let from = Infinity;
    for await (const { id, height } of ledger.submitAll(records, { publicOnly: true })) {
      ids.add(id);
      from = Math.min(from, height);
    }
    assert.equal(ids.size, records.length);
    const numbers = new Set();
    for await (const { transaction } of ledger.transactions({ where: [["batch", "eq", batch]], from })) {
      numbers.add(transaction.records[0].number);
    }
    assert.equal(numbers.size, records.length);
  },

  async "tells which of many records are refused"(ledger) {
    const refused = [];
    const records = [{ good: 1 }, { large: "x".repeat(70_000) }, { good: 2 }];
    const committed = [];
    for await (const one of ledger.submitAll(records, {
      publicOnly: true,
      onRefused: (...told) => refused.push(told),
    })) {
      committed.push(one);
    }
    assert.equal(committed.length, 2);
    const [[record, reason]] = refused;
    assert.equal(record, records[1]);
    assert.ok(reason instanceof refusals.OversizedTransaction, String(reason));
  },

  async "shows its members, and proves them"(ledger) {
    const { name, organisation } = ledger.user.identity;
    const identity = `${name}@${organisation}`;
    assert.ok((await ledger.entries("users")).some((user) => user.name === name));
    assert.equal((await ledger.entry("users", identity)).value.name, name);
    assert.equal((await (await ledger.prove("users", identity)).verify()).key, `user/${identity}`);
    assert.equal((await (await ledger.prove("users", `nobody@${organisation}`)).verify()).value, null);
    await assert.rejects(ledger.entry("users", `nobody@${organisation}`), refusals.NotFound);
    for await (const change of ledger.history("organisations", organisation)) assert.ok(change.id);
  },

  async "keeps a private record with a file, and discloses a field"(ledger) {
    const [trade, invoice] = [{ delivery: 17, price: 27.18 }, new File(["Invoice 17: 27.18"], "invoice #17.txt")];
    const submission = await ledger.submit(trade, { privateTo: ["Org03"], attachments: [invoice] });
    const { id } = await submission.committed();
    const { record, holders } = await ledger.private(id);
    assert.deepEqual(record, trade);
    assert.deepEqual(holders, ["Org01", "Org03"]);
    assert.equal(new TextDecoder().decode(await ledger.attachment(id, invoice.name)), await invoice.text());
    const proven = await (await ledger.disclose(id, ["price"])).verify();
    assert.deepEqual([proven.fields, proven.attachments], [{ price: 27.18 }, []]);
  },

  async "ends what waits when it is closed"(ledger) {
    const next = ledger.blocks({ start: 1_000_000_000 }).next();
    const closing = new Promise((resolve) => setTimeout(resolve, 200)).then(() => ledger.close());
    await assert.rejects(next, /the ledger was closed/);
    await closing;
  },
};

/** Of an admin, with the admins of two other organisations. */
export const admin = {
  async "makes a change with the consent of others, which then binds all records of its type"(ledger, others) {
    const schema = { type: "object", required: ["price"], properties: { price: { type: "number", minimum: 0.5 } } };
    const name = `trade-${Date.now()}`;
    const operation = { change: { set_record_type: { name, schema } } };
    await assert.rejects(ledger.send(operation), refusals.PolicyNotMet);
    const committed = await (await ledger.send(operation, { endorsers: others.toReversed() })).committed();
    await (await ledger.submit({ price: 27.18 }, { recordType: name })).committed();
    await assert.rejects(ledger.submit({ price: 0.1 }, { recordType: name }), refusals.RecordDoesNotFit);
    for await (const change of ledger.history("record-types", name)) assert.equal(change.id, committed.id);
    assert.deepEqual((await ledger.entry("record-types", name)).value.schema, schema);
  },

  async "gives a type a tally, and gets statements of a period and of a record"(ledger, endorsers) {
    const lots = ledger.records(`tallied-${Date.now()}`);
    await lots.define({ schema: {}, keyed: { key: ["number"] }, tally: true }, { endorsers });
    const [lot, report] = [{ number: "L-1", large: 2n ** 63n + 1n }, new File(["No residues"], "report.txt")];
    await lots.load([lot], { attachments: [report] });
    await (await lots.set("L-1", { kg: 0.1 })).receipt();
    const statements = [await ledger.statement(lots.type), await lots.statement("L-1")];
    for (const statement of statements) {
      const contents = [];
      for await (const { records } of statement.entries()) contents.push(...records.map(({ content }) => content));
      assert.deepEqual(contents, [lot, { ...lot, kg: 0.1 }]);
    }
    for (const proof of [...statements, await (await lots.prove("L-1")).verify()]) {
      const found = await findDocuments([report, new File(["No residueS"], report.name)], [proof]);
      assert.deepEqual([found[0].isSame, found[1].isSame], [true, false]);
    }
  },

  async "names a user, and erases the name"(ledger) {
    await ledger.setDisplayName("trader@Org01", "Jörg Müller");
    assert.equal((await ledger.displayNames()).get("trader@Org01"), "Jörg Müller");
    await ledger.setDisplayName("trader@Org01", null);
    assert.equal((await ledger.displayNames()).size, 0);
  },

  async "deploys a contract, calls and asks it, and follows its events"(ledger) {
    const [name, policy] = [`greeting-${Date.now()}`, { organisation: "Org01", role: "admin" }];
    const deploy = { name, version: "1", module: greeting(), policy };
    const { height } = await (await ledger.send({ contract: { deploy } })).committed();

    assert.equal(await ledger.query(name, "greet", { any: "argument" }), '"hello"');
    assert.equal(await ledger.call(name, "greet"), '"hello"');
    await assert.rejects(ledger.call(name, "shout"), refusals.UnknownFunction);

    for (let call = 0; call < 2; call++) await ledger.call(name, "announce", call);
    const events = [];
    for await (const event of ledger.events(name, { start: height, name: "hello" })) {
      events.push(event.data);
      if (events.length === 2) break;
    }
    assert.deepEqual(events, ['"hello"', '"hello"']);
    assert.deepEqual((await ledger.entry("contracts", name)).value.module.functions, ["announce", "greet"]);
  },
};

/** A module with two functions: `greet` returns the text "hello", and `announce` emits it. */
function greeting() {
  const text = (value) => [value.length, ...new TextEncoder().encode(value)];
  const section = (id, ...content) => [id, content.length, ...content];
  const call = (imported, ...values) => [...values.flatMap((value) => [0x41, value]), 0x10, imported, 0x0b];
  const body = (code) => [code.length + 1, 0, ...code];
  const I32 = 0x7f;
  return Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    ...section(1, 3, 0x60, 2, I32, I32, 0, 0x60, 4, I32, I32, I32, I32, 0, 0x60, 0, 0), // types
    ...section(2, 2, ...["output", "emit"].flatMap((name, type) => [...text("minidlt_v1"), ...text(name), 0, type])),
    ...section(3, 2, 2, 2), // two functions of the last type
    ...section(5, 1, 0, 1), // a page of memory
    ...section(7, 3, ...text("memory"), 2, 0, ...text("greet"), 0, 2, ...text("announce"), 0, 3), // exports
    ...section(10, 2, ...body(call(0, 0, 7)), ...body(call(1, 1, 5, 0, 7))), // code
    ...section(11, 1, 0, 0x41, 0, 0x0b, ...text('"hello"')), // what the memory holds
  ]);
}
