// Records with a key, in the running network of the user whose directory TEST_USER names.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";

import { BadProof, BadRows, Draft, Failed, Ledger, edits, refusals, verify, verifyRecord } from "minidlt";

import { encode } from "../dist/encoding/cbor.js";
import { structure } from "../dist/encoding/operation.js";
import { Float } from "../dist/encoding/values.js";
import { explain } from "../dist/proofs/explanation.js";
import { Submission } from "../dist/submissions/submission.js";
import { checkLoads, counts, definitionOf } from "./core-vectors.mjs";

const directory = process.env.TEST_USER;
if (!directory) throw new Error("TEST_USER must name the directory of a user, such as network/users/trader");

const [LOT, SHIPMENT, MEMO] = ["lot", "shipment", "memo"].map((name) => `${name}-${Date.now()}`);
const schema = { type: "object", properties: { kg: { type: "number", minimum: 0 } } };

async function all(source, most = Infinity) {
  const items = [];
  for await (const item of source) if (items.push(item) === most) break;
  return items;
}

async function refusalOf(loading) {
  const error = await loading.then(assert.fail, (error) => error);
  assert.ok(error instanceof BadRows, error);
  return { text: error.message, kinds: error.faults.map(({ row, kind }) => `${row} ${kind}`) };
}

describe("records with a key", () => {
  let ledger, admin, second, third, lots, shipments;
  /** Waits until the node of this user has all blocks that the trader's has. */
  const catchUp = async (other) => all(other.blocks({ start: (await ledger.status()).height }), 1);

  before(async () => {
    const names = ["trader", "admin", "admin-Org02", "admin-Org03"];
    [ledger, admin, second, third] = await Promise.all(names.map((name) => Ledger.open(join(directory, "..", name))));
    [lots, shipments] = [ledger.records(LOT), ledger.records(SHIPMENT)];
    const endorsers = [second.user, third.user];
    await admin.records(LOT).define({ schema: {}, keyed: { key: ["number"] }, indexes: [], checks: [] }, { endorsers });
    await admin.records(LOT).define({ schema, keyed: { key: ["number"], fixed: ["farm"] } }, { endorsers });
    // `user` is also a member of other operations.
    const keyed = {
      key: ["number"],
      references: { lots: LOT, user: LOT, parent: SHIPMENT },
      amend: { organisation: "Org03", role: "admin" },
    };
    await admin.records(SHIPMENT).define({ schema, keyed }, { endorsers });
  });
  after(() => Promise.all([ledger, admin, second, third].map((one) => one.close())));

  test("are loaded once, also by two at a time, and amended only if that is meant", async () => {
    const rows = Array.from({ length: 1100 }, (_, at) => ({ number: `A-${at}`, kg: at, farm: "Hill" }));
    const both = await Promise.all([lots.load(rows), lots.load(rows)]);
    assert.deepEqual([both[0].new + both[1].new, both[0].unchanged + both[1].unchanged], [1100, 1100]);

    const sheet = [{ ...rows[1], kg: 7 }, rows[2], { number: "A-new" }];
    const { text, kinds } = await refusalOf(lots.load([...sheet, rows[2], { number: "A-bad", kg: -1 }, {}]));
    assert.deepEqual(kinds, ["0 record-exists", "3 bad-record-key", "4 record-does-not-fit", "5 bad-record-key"]);
    assert.match(text, /^4 rows cannot be loaded:\n {2}rows\[0\], A-1@Org01: .* \("kg": 1 → 7\)\n/);
    await assert.rejects(lots.get("A-new"), refusals.NotFound);
    assert.deepEqual(counts(await lots.load(sheet, { amend: true })), { new: 1, changed: 1, unchanged: 1 });

    assert.deepEqual((await refusalOf(lots.load([rows[1]], { amend: true }))).kinds, ["0 earlier-revision"]);
    const exported = { ...rows[1], _revision: 1, _owner: "Org01" };
    assert.deepEqual(counts(await lots.load([exported], { amend: true })), { outdated: 1 });
    assert.deepEqual(counts(await lots.load([rows[1]], { amend: true, force: true })), { changed: 1 });
    await lots.load([{ number: "A-1", note: "wet" }], { amend: true, fields: ["number", "kg", "note"] });
    assert.deepEqual((await lots.get("A-1")).content, { number: "A-1", farm: "Hill", note: "wet" });
    assert.equal((await all(lots.list({ where: [["farm", "eq", "Hill"]] }))).length, 1100);
  });

  test("are not signed if a check fails", async () => {
    const [type, checks] = [`checked-${MEMO}`, [{ rule: "self.kg < 10", message: "Too heavy." }]];
    await admin
      .records(type)
      .define({ schema: {}, keyed: { key: ["number"] }, checks }, { endorsers: [second.user, third.user] });
    const content = { number: "1", kg: 12 };
    await assert.rejects(ledger.draftEdits([{ type, content }]), /Too heavy: kg is 12/);
    assert.match((await refusalOf(ledger.records(type).load([content]))).text, /Too heavy: kg is 12/);

    const [recordType, signed] = [`plain-${MEMO}`, []];
    await admin.records(recordType).define({ schema: {}, checks }, { endorsers: [second.user, third.user] });
    await assert.rejects(ledger.draft(content, { recordType }), /Too heavy/);
    const beforeSending = (some) => void signed.push(...some.map(({ record }) => record.kg));
    await assert.rejects(
      all(ledger.submitAll([{ kg: 1 }, content], { recordType, beforeSending })),
      /records\[1\].*Too heavy/,
    );
    assert.deepEqual(signed, [1]);
  });

  test("move balances: they are matched, settled as far as covered, and cancelled by both", async () => {
    const [book, ISSUE, PAY] = ["cash", "issue", "pay"].map((name) => `${name}-${Date.now()}`);
    const [cash, ours, theirs] = [ledger.book(book), ledger.records(PAY), third.records(PAY)];
    const [how, policy] = [{ endorsers: [second.user, third.user] }, { organisation: "Org01", role: "submitter" }];
    await admin.book(book).define({ decimals: 2, issue: policy }, how);
    const define = (type, keyed) => admin.records(type).define({ schema: {}, keyed: { key: ["id"], ...keyed } }, how);
    await define(ISSUE, { moves: [{ book, asset: "EUR", to: "Org01", amount: 10 }] });
    const steps = [
      { from: "new", to: "matched", match: true },
      { from: "matched", to: "settled", policy },
    ];
    const states = { field: "status", first: ["new"], pending: [], posted: ["settled"], steps };
    await define(PAY, {
      common: true,
      states,
      moves: [{ book, asset: "EUR", from: "Org01", to: "/to", amount: "/sum" }],
    });
    const { id } = await ledger.revise([edits.create(ISSUE, { id: "1" })], {
      attachments: [new File(["x"], "deed.txt")],
    });
    assert.equal((await ledger.documents(id)).length, 1);

    const rows = [0.1, 50, 2].map((sum, at) => ({ id: `P-${at}`, to: "Org03", sum }));
    assert.equal((await ours.load(rows)).unmatched, 3);
    await catchUp(third);
    rows[2].sum = 3;
    const { matched, breaks } = await theirs.load(rows);
    assert.deepEqual([matched, breaks], [2, 1]);
    const [{ proposal }] = await theirs.breaks();
    const draft = await third.proposal(proposal);
    const payments = (await ledger.payments(draft)).map(({ kind, amount, upon }) => [kind, amount, upon]);
    assert.deepEqual(payments, [["pay", "3", "settled"]]);
    await all(ledger.blocks({ start: (await third.status()).height }), 1);
    let page = await ledger.proposalPage();
    while (!page.proposals.some(({ id }) => id === proposal))
      page = await ledger.proposalPage({ changes: page.changes });
    assert.equal((await ours.load(rows)).signed, 1);

    const { stepped, errors } = (await ours.step("settled").catch((error) => error)).report;
    assert.deepEqual([stepped, errors.map(({ name, kind }) => `${name} ${kind}`)], [2, ["P-1 shortfall"]]);
    await ours.cancel("P-1", { endorsers: [third.user] });
    assert.equal((await cash.balance("Org01", "EUR")).available, "6.9");
    assert.equal((await all(cash.balances({ outstanding: true })))[0].balance, "10");
    const { closing, movements } = await cash.movements("Org03", "EUR", { since: "2020-01-01" });
    assert.deepEqual(
      [closing.balance, (await all(movements)).map(({ amount }) => amount).sort()],
      ["3.1", ["0.1", "3"]],
    );
  });

  test("are issued by a run only if it is told to agree", async () => {
    const name = `request-${Date.now()}`;
    const how = { endorsers: [second.user, third.user] };
    const policy = { organisation: "Org01", role: "submitter" };
    await admin.book(name).define({ decimals: 0, issue: policy }, how);
    const states = { field: "status", first: ["new"], posted: ["done"], steps: [{ from: "new", to: "done", policy }] };
    const moves = [{ book: name, asset: "EUR", to: "Org03", amount: 9 }];
    await admin.records(name).define({ schema: {}, keyed: { key: ["id"], states, moves } }, how);
    await catchUp(third);
    await third.records(name).load([{ id: "1" }]);
    await all(ledger.blocks({ start: (await third.status()).height }), 1);
    assert.equal((await ledger.records(name).step("done", { strict: false })).errors[0].kind, "consent-required");
    assert.equal((await ledger.records(name).step("done", { consent: true })).stepped, 1);
  });

  test("keep their version until they are upgraded", async () => {
    const name = `grant-${Date.now()}`;
    const how = { endorsers: [second.user, third.user] };
    await admin.book(name).define({ decimals: 0, issue: { organisation: "Org01", role: "submitter" } }, how);
    const grants = ledger.records(name);
    for (const amount of [9, 12]) {
      const moves = [{ book: name, asset: "EUR", to: "Org01", amount }];
      await admin.records(name).define({ schema: {}, keyed: { key: ["id"], moves } }, how);
      await grants.load([{ id: "1" }]);
    }
    assert.equal((await grants.get("1")).consent.terms, 0);
    const { upgraded, payments } = await grants.upgrade();
    assert.deepEqual([upgraded, payments[0].amount], [1, "3"]);
    assert.equal((await grants.get("1")).consent.terms, 1);
  });

  test("move private balances: they are matched, and the keeper decides them", async (t) => {
    const [book, ISSUE, PAY] = ["gold", "mint", "sale"].map((name) => `${name}-${Date.now()}`);
    const [gold, ours, theirs] = [ledger.book(book), ledger.records(PAY), third.records(PAY)];
    const [how, policy] = [{ endorsers: [second.user, third.user] }, { organisation: "Org01", role: "submitter" }];
    await admin.book(book).define({ decimals: 2, issue: policy, keeper: "Org02" }, how);
    const define = (type, move, more) => {
      const keyed = { key: ["id"], private: { holders: ["Org01", "Org02", "Org03"] }, ...more };
      return admin
        .records(type)
        .define({ schema: {}, keyed: { ...keyed, moves: [{ book, asset: "XAU", ...move }] } }, how);
    };
    await define(ISSUE, { to: "Org03", amount: 10 });
    const steps = [
      { from: "new", to: "matched", match: true },
      { from: "matched", to: "settled", policy },
    ];
    const states = { field: "status", first: ["new"], pending: [], posted: ["settled"], steps };
    await define(PAY, { from: "Org03", to: "/to", amount: "/sum" }, { common: true, states });
    const issued = await ledger.revise([edits.create(ISSUE, { id: "1" })]);

    const rows = [50, 2].map((sum, at) => ({ id: `P-${at}`, to: "Org01", sum }));
    assert.equal((await ours.load(rows)).unmatched, 2);
    await catchUp(third);
    rows[1].sum = 3;
    const { matched, breaks } = await theirs.load(rows);
    assert.deepEqual([matched, breaks], [1, 1]);
    const [{ proposal }] = await theirs.breaks();
    const payments = await third.payments(await third.proposal(proposal));
    assert.deepEqual(
      payments.map(({ kind, amount }) => `${kind} ${amount}`),
      ["pay 3"],
    );
    await all(ledger.blocks({ start: (await third.status()).height }), 1);
    let page = await admin.proposalPage();
    while (!page.proposals.some(({ id }) => id === proposal))
      page = await admin.proposalPage({ changes: page.changes });
    assert.equal((await ours.load(rows)).signed, 1);

    // Our node does not know what the payer has.
    const refused = await ours.set("P-0", { status: "settled" }).then(assert.fail, (error) => error);
    assert.ok(refused instanceof Failed, refused);
    assert.deepEqual(
      refused.errors.map(({ code }) => code),
      ["refused-by-keeper"],
    );
    assert.equal((await ours.step("settled", { where: [["id", "eq", "P-1"]] })).stepped, 1);
    // As after a failure of its own node, it prefers those of others.
    const roaming = new Ledger({ ...ledger.user, nodes: [...ledger.user.nodes].reverse() });
    t.after(() => roaming.close());
    assert.equal((await roaming.book(book).balance("Org01", "XAU")).balance, "3");
    assert.equal((await all((await gold.movements("Org01", "XAU")).movements))[0].key, "P-1");
    await assert.rejects(gold.balance("Org03", "XAU"), refusals.Forbidden);
    const { summary } = await roaming.balanceProof(book, { account: "Org01", asset: "XAU" });
    assert.deepEqual([summary.keeper, summary.closing.balance], ["Org02", "3"]);

    for (const { height } of [issued, refused]) {
      const [{ id, operation }] = (await all(ledger.blocks({ start: height }), 1))[0].transactions;
      const signed = Buffer.from(JSON.parse((await ledger.receipt(id)).text).transaction, "base64");
      assert.ok(operation.decide && signed.includes(encode(structure(operation))));
    }
  });

  test("are loaded as the shared vectors say", async () => {
    const type = `vector-${Date.now()}`;
    await admin.records(type).define(definitionOf(type), { endorsers: [second.user, third.user] });
    await checkLoads(ledger, type, (rows, options) =>
      ledger
        .records(type)
        .load(rows, options)
        .catch((error) => ({ errors: error.faults?.map(({ row, kind }) => [row, kind]) ?? error })),
    );
  });

  test("are not amended by a loader that has lost a race", async () => {
    const rows = Array.from({ length: 6 }, (_, at) => ({ number: `R-${at}` }));
    const winner = { number: "R-5", note: "first" };
    // The winner comes after the rows were compared, and before the first of them is sent.
    const { start } = Submission.prototype;
    Submission.prototype.start = function (...given) {
      Submission.prototype.start = start;
      return lots.load([winner]).then(() => start.apply(this, given));
    };
    const { kinds } = await refusalOf(lots.load(rows, { amend: true }));
    assert.deepEqual([kinds, (await lots.get("R-5")).content], [["5 stale-revision"], winner]);
  });

  test("or without one, are signed by those whom their private content names", async () => {
    const policy = { organisation_in: "/to", role: "admin" };
    await admin.records(MEMO).define({ schema: {}, policy }, { endorsers: [second.user, third.user] });
    const how = { recordType: MEMO, privateTo: ["Org03"] };
    await assert.rejects(ledger.submit({ to: "Org03" }, how), /admin of Org03/);
    await (await ledger.submit({ to: "Org03" }, { ...how, endorsers: [third.user] })).committed();
  });

  test("keep their numbers, and tell their past", async () => {
    const floats = { whole: new Float(5), zero: new Float(-0), huge: new Float(-1.2345678901234567e19) };
    const made = await ledger.revise([edits.create(LOT, { number: "B/1 ?", large: 2n ** 64n - 1n, kg: 1, ...floats })]);
    const first = await lots.get("B/1 ?");
    const [{ current }] = await lots.compare([{ number: "B/1 ?", kg: 2 }]);
    assert.match((await lots.draft(current, { kg: 2 })).text, /"whole": 5.0,\s+"zero": -0.0/);
    await lots.set(first, { kg: 2 });
    await assert.rejects(lots.set(first, { kg: 3 }), refusals.StaleRevision);
    const { text } = await Draft.sign(ledger.user, { revise: [edits.cancel(await lots.get("B/1 ?@Org01"))] });
    assert.match(
      text,
      /"huge": -1.2345678901234567e\+?19,.*"large": 18446744073709551615,.*"whole": 5.0,\s+"zero": -0.0/s,
    );
    await lots.cancel("B/1 ?");

    const told = ({ revision, cancelled, changes }) => [revision, cancelled, changes];
    const expected = [
      [1, false, []],
      [2, false, [{ field: "kg", from: 1, to: 2 }]],
      [3, true, []],
    ];
    assert.deepEqual((await all(lots.history("B/1 ?"))).map(told), expected);
    assert.deepEqual((await all(lots.follow({ start: made.height }), 3)).map(told), expected);
    assert.deepEqual(await lots.get("B/1 ?", { height: made.height }), first);
    assert.equal((await lots.get("B/1 ?", { time: new Date(first.created) })).revision, 1);
    const receipt = await made.receipt();
    assert.equal(receipt.superseded, 1);
    assert.match(explain(await receipt.verify(), "").summary, /It created 1 record\.$/);
    assert.equal((await ledger.transaction(made.id)).revisions[0].current, 3);
  });

  test("change together, name each other, and wait for the people who must sign", async () => {
    await lots.load([{ number: "C-0" }]);
    const shipment = { number: "S-1", lots: ["C-1"] };
    const gone = edits.cancel(await lots.get("C-0"));
    const { id } = await ledger.revise([gone, edits.create(SHIPMENT, shipment), edits.create(LOT, { number: "C-1" })]);
    const [found] = await all(ledger.transactions({ where: [["lots", "eq", "C-1"]], recordType: SHIPMENT }));
    assert.deepEqual(
      [found.transaction.id, found.matches.map((at) => found.transaction.records[at])],
      [id, [shipment]],
    );
    const links = await all(lots.links("C-1", { direction: "in" }));
    assert.deepEqual(
      links.map(({ record }) => record.content),
      [shipment],
    );

    const rows = [{ ...shipment, kg: 1 }, { number: "S-2" }];
    assert.deepEqual((await refusalOf(shipments.load(rows, { amend: true }))).kinds, ["0 policy-not-met"]);
    const report = await shipments.load(rows, { amend: true, propose: true });
    assert.deepEqual(counts(report), { new: 1, proposed: 1 });
    const coming = shipments.follow({ start: (await ledger.status()).height + 1 });
    const draft = await ledger.proposal(report.proposals[0]);
    assert.deepEqual(draft.operation.revise[0].before, shipment);
    await ledger.propose(await draft.endorse(third.user));
    assert.deepEqual((await all(coming, 1))[0].content, rows[0]);
    const { complete } = await ledger.propose({ revise: [edits.set(await shipments.get("S-2"), { kg: 2 })] });
    assert.equal(complete, false);
    await shipments.cancel("S-1", { endorsers: [third.user] });
  });

  test("of a transaction that failed are no records", async () => {
    // Of two that pass the gateway before either is in a block, one fails.
    for (let round = 0, failed; !failed; round++) {
      assert.ok(round < 50, "none failed");
      const create = (kg) => ledger.revise([edits.create(LOT, { number: `D-${round}`, kg })]);
      failed = (await Promise.allSettled([1, 2].map(create))).find(({ reason }) => reason instanceof Failed)?.reason;
      if (!failed) continue;
      assert.deepEqual([failed.errors[0].code, failed.errors[0].index], ["record-exists", 0]);
      const [{ transactions }] = await all(ledger.blocks({ start: failed.height }), 1);
      assert.deepEqual(transactions.find(({ id }) => id === failed.transaction).records, []);
    }
  });

  test("are proven, or their absence", async () => {
    await (await ledger.revise([edits.create(LOT, { number: "E-1", kg: 5 })])).receipt();
    const [proof, none] = [await lots.prove("E-1"), await lots.prove("E-2")];
    const proven = await proof.verify();
    assert.deepEqual(proven.record, await lots.get("E-1"));
    assert.match(explain(proven, "").summary, /lot-\d+ E-1 of Org01 was at revision 1/);
    assert.deepEqual(await verifyRecord(none.text, none.genesis), await none.verify());
    assert.match(explain(await none.verify(), "").summary, /these organisations had no lot-\d+ E-2\./);
    await assert.rejects(verifyRecord(proof.text.replace("E-1", "E-2"), proof.genesis), BadProof);
    await assert.rejects(verify(proof.text, proof.genesis), /check it with verify_record, or verifyRecord/);
    proof.text = none.text;
    await assert.rejects(proof.verify(), /it is about lot-\d+ E-2@Org01, .* not about lot-\d+ E-1$/);
  });

  test("are proven if their key is a mail address", async () => {
    const number = "ben@farm.example";
    await (await ledger.revise([edits.create(LOT, { number, kg: 5 })])).receipt();
    assert.equal((await (await lots.prove(number)).verify()).record.key, number);

    // The verifier cannot know whether farm.example has become a member.
    await assert.rejects((await lots.prove("eva@farm.example")).verify(), /write eva@farm\.example@OWNER/);
    assert.equal((await (await lots.prove("eva@farm.example@Org01")).verify()).record, null);
  });

  test("are private to their holders", async () => {
    const own = ledger.records(SHIPMENT, { privateTo: ["Org03"] });
    const start = (await ledger.status()).height + 1;
    const rows = [
      { number: "P-1", kg: 1 },
      { number: "P-2", kg: 2 },
    ];
    let progress;
    const report = await own.load(rows, { onProgress: (so) => (progress = so) });
    assert.deepEqual([counts(report), counts(progress), progress.transactions.length], [{ new: 2 }, { new: 2 }, 2]);
    // A holder's node has told of the commits, and the status may come from another that is behind.
    const awaited = new Set(report.transactions);
    const records = [];
    for await (const { transactions } of ledger.blocks({ start })) {
      records.push(...transactions.flatMap((one) => one.records));
      for (const { id } of transactions) awaited.delete(id);
      if (awaited.size === 0) break;
    }
    assert.deepEqual(
      records.toSorted((one, other) => one.kg - other.kg),
      rows,
    );
    const sheet = [rows[0], { number: "P-2", kg: 77 }];
    assert.doesNotMatch((await refusalOf(own.load(sheet))).text, /77|P-2/);
    const endorsers = [third.user];
    assert.deepEqual(counts(await own.load(sheet, { amend: true, endorsers })), { changed: 1, unchanged: 1 });

    const first = await own.get("P-1");
    await assert.rejects(Draft.sign(ledger.user, { revise: [edits.cancel(first)] }), /the record is private/);
    await assert.rejects(own.cancel({ ...first, holders: undefined }), /other holders/);
    await own.set(first, { kg: 3 }, { endorsers });
    await assert.rejects(own.set(first, { kg: 4 }, { endorsers }), refusals.StaleRevision);
    await assert.rejects(own.cancel(first, { endorsers }), refusals.StaleRevision);
    await own.cancel("P-1", { endorsers });
    await catchUp(third);
    const history = await all(third.records(SHIPMENT, { privateTo: ["Org01"] }).history("P-1"));
    assert.deepEqual(
      history.map(({ content, cancelled }) => [content.kg, cancelled]),
      [
        [1, false],
        [3, false],
        [3, true],
      ],
    );
    assert.deepEqual((await shipments.get("P-1")).holders, ["Org01", "Org03"]);
    const where = [["number", "eq", "P-2"]];
    const listed = await all(shipments.list({ where }));
    assert.deepEqual(
      listed.map(({ content, holders }) => [content.kg, holders]),
      [[77, ["Org01", "Org03"]]],
    );
    assert.deepEqual(await all(shipments.list({ where, private: false })), []);
  });

  test("that are private are out of reach with publicOnly", async () => {
    const own = ledger.records(LOT, { privateTo: ["Org03"] });
    await own.load([{ number: "S-1", kg: 27 }]);
    const open = ledger.records(LOT, { publicOnly: true });
    await assert.rejects(open.get("S-1"), refusals.NotFound);
    await assert.rejects(all(open.history("S-1")), refusals.NotFound);
    await assert.rejects(open.cancel("S-1"), refusals.NotFound);
    await assert.rejects(open.cancel(await own.get("S-1")), /publicOnly/);
    assert.throws(() => open.follow({ private: true }), /publicOnly/);
  });

  test("that are private are not replaced by their summary", async () => {
    const own = ledger.records(LOT, { privateTo: ["Org03"] });
    await own.load([{ number: "S-2", kg: 27 }]);
    const open = ledger.records(LOT, { publicOnly: true });
    const summary = [{ number: "S-2", kg: 0 }];
    const isHeld = ({ faults }) => faults[0].kind === "held-privately";
    await assert.rejects(open.load(summary, { amend: true }), isHeld);
    assert.deepEqual(counts(await open.load(summary, { amend: true, force: true })), { new: 1 });
    assert.equal((await own.get("S-2")).content.kg, 27);
  });

  test("that are private are not published after a failover", async (t) => {
    const rows = [{ number: "S-3", kg: 27 }];
    await ledger.records(LOT, { privateTo: ["Org03"] }).load(rows);
    const roaming = new Ledger({ ...ledger.user, nodes: [...ledger.user.nodes].reverse() });
    t.after(() => roaming.close());
    assert.deepEqual(counts(await roaming.records(LOT).load(rows)), { unchanged: 1 });
  });

  test("of a private type go to the holders that they name", async () => {
    const type = `invoice-${Date.now()}`;
    const keyed = { key: ["number"], private: { holders: ["Org01", "/to"] } };
    await admin.records(type).define({ schema, keyed }, { endorsers: [second.user, third.user] });
    const invoices = ledger.records(type);
    const rows = ["Org03", "Org03", "Org02"].map((to, kg) => ({ number: `I-${kg}`, to, kg }));
    assert.equal((await invoices.load(rows)).transactions.length, 2);
    assert.doesNotMatch((await refusalOf(invoices.load([{ ...rows[0], kg: 77 }]))).text, /77|I-0/);
    const [one, other] = await all(invoices.list());
    assert.deepEqual((await ledger.transaction(other.private_id)).records, rows.slice(0, 2));
    assert.deepEqual((await (await ledger.disclose(other.private_id, ["kg"])).verify()).fields, { kg: 1 });

    const draft = await ledger.draftEdits(
      [edits.set(one, { kg: 5 }), edits.cancel(other), edits.create(LOT, { number: "F-1" })],
      { publicOnly: true },
    );
    assert.deepEqual([draft.audience[0].holders, draft.contents[0].record.kg], [["Org01", "Org03"], 5]);
    await (await (await ledger.send(draft)).committed()).receipt();
    const { record } = await (await invoices.prove("I-0", { disclose: ["kg"] })).verify();
    assert.deepEqual(record.content, { number: "I-0", kg: 5 });
    const [event] = await all(second.records(type).follow({ start: 1 }), 1);
    assert.deepEqual(event.content, rows[2]);
  });
});
