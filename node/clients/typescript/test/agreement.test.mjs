// Proposals between organisations, in the running network of the user whose directory TEST_USER names.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";

import { BadRows, IncompleteLoad, Ledger, changesOf, edits, refusals, verifyNote } from "minidlt";

import { Float } from "../dist/encoding/values.js";

const directory = process.env.TEST_USER;
if (!directory) throw new Error("TEST_USER must name the directory of a user, such as network/users/trader");

const [ORDER, HANDOVER] = ["order", "handover"].map((name) => `${name}-${Date.now()}`);
const DAY_MS = 86_400_000;
const pdf = (text) => new File([text], "order.pdf");
const textOf = (bytes) => new TextDecoder().decode(bytes);

/** Waits until a user's node has these proposals in a folder, and returns them. */
async function found(ledger, folder, ...ids) {
  for (let page, end = Date.now() + 60_000; Date.now() < end;) {
    page = await ledger.proposalPage({ folder, changes: page?.changes });
    const those = ids.map((id) => page.proposals.find((one) => one.id === id));
    if (those.every(Boolean)) return those;
  }
  assert.fail(`${ids} did not come to ${folder}`);
}

const outcomes = async (ledger, ...ids) => (await found(ledger, "ended", ...ids)).map(({ ended }) => ended.outcome);

describe("proposals", () => {
  let ledger, admin, second, third;

  before(async () => {
    const names = ["trader", "admin", "admin-Org02", "admin-Org03"];
    [ledger, admin, second, third] = await Promise.all(names.map((name) => Ledger.open(join(directory, "..", name))));
    const type = { schema: { required: ["to"] }, policy: { organisation_in: "/to", role: "submitter" } };
    const endorsers = [second.user, third.user];
    await admin.records(ORDER).define(type, { endorsers });
    await admin.records(HANDOVER).define({ ...type, keyed: { key: ["number"] } }, { endorsers });
  });
  after(() => Promise.all([ledger, admin, second, third].map((one) => one.close())));

  test("of a private record with a file are declined, replaced and signed", async () => {
    const how = { recordType: ORDER, privateTo: ["Org03"] };
    const order = { to: "Org03", price: 10, kg: new Float(5) };
    const first = await ledger.propose(await ledger.draft(order, { ...how, attachments: [pdf("ten")] }));
    assert.deepEqual([first.waits_for, first.expires - first.created], ["a submitter of Org03", 14 * DAY_MS]);
    await found(third, "asks_you", first.id);
    const before = await third.proposal(first.id);
    assert.deepEqual(before.record, { ...order, kg: 5 });
    assert.equal(textOf(await third.proposalAttachment(before, "order.pdf")), "ten");
    await assert.rejects(second.proposal(first.id), refusals.NotFound);

    await third.remark(first.id, "Zu früh?");
    await assert.rejects(third.remark(first.id, "x".repeat(1001)), refusals.BadNote);
    await assert.rejects(admin.decline(first.id, "not asked"), refusals.BadNote);
    await third.decline(first.id, "too dear");
    assert.deepEqual(await outcomes(ledger, first.id), ["declined"]);
    const { notes } = (await ledger.wholeProposal(first.id, { ended: true })).proposal;
    assert.deepEqual(
      notes.map(({ note }) => note.text),
      ["Zu früh?", "too dear"],
    );
    const { public_key } = (await ledger.entries("users")).find(({ name }) => name === "admin-Org03");
    for (const note of notes) await verifyNote(note, first.id, public_key, ledger.user.genesis);

    const draft = await ledger.draft({ ...order, price: 9 }, { ...how, attachments: [pdf("nine")] });
    await ledger.propose(draft, { replaces: first.id, reason: "cheaper" });
    const [{ replaces }] = await found(third, "asks_you", draft.id);
    const corrected = await third.proposal(draft.id);
    const changes = changesOf(await third.proposal(replaces, { ended: true }), corrected);
    assert.deepEqual(
      changes.map(({ field, from, to }) => [field, from.bytes ?? from, to.bytes ?? to]),
      [
        ["price", 10, 9],
        ["order.pdf", 3, 4],
      ],
    );
    await third.propose(await corrected.endorse(third.user));
    assert.deepEqual(await outcomes(third, draft.id), ["committed"]);
    assert.equal(textOf(await third.attachment(draft.id, "order.pdf")), "nine");
    await assert.rejects(ledger.send(before, { endorsers: [third.user] }), refusals.SignatureWithdrawn);
    await assert.rejects(ledger.withdraw(draft), /too late/);
  });

  test("are not replaced by what would be refused", async () => {
    const order = (...contents) => ({ record: { type: ORDER, contents } });
    const { id, created, expires } = await ledger.propose(order({ to: "Org02" }), { lifetimeMs: 90 * DAY_MS });
    assert.equal(expires - created, 90 * DAY_MS);
    await assert.rejects(ledger.propose(order({}), { replaces: id }), refusals.RecordDoesNotFit);
    await assert.rejects(ledger.propose(order({ to: "Org01" }), { replaces: id }), /nobody else must sign/);
    await found(ledger, "yours", id);
    const copy = await ledger.proposal(id);
    await ledger.withdraw(id);
    await assert.rejects(ledger.send(copy), refusals.SignatureWithdrawn);
  });

  test("are made for each set of parties, and signed or declined in one step", async () => {
    const rows = ["Org02", "Org03", "Org01", "Org02", "Org01", "Org03"].map((to, at) => ({ to, at }));
    assert.deepEqual(await ledger.parties(ORDER, rows), [
      { rows: [0, 3], waitsFor: "a submitter of Org02" },
      { rows: [1, 5], waitsFor: "a submitter of Org03" },
      { rows: [2, 4], waitsFor: "" },
    ]);
    await assert.rejects(ledger.proposeAll(ORDER, [...rows, {}], { publicOnly: true }), BadRows);
    const made = await ledger.proposeAll(ORDER, rows, { publicOnly: true });
    assert.deepEqual(
      made.map(({ rows, error }) => error ?? rows),
      [[0, 3], [1, 5], [2], [4]],
    );
    assert.deepEqual((await ledger.transaction(made[3].id)).records, [rows[4]]);

    const each = await ledger.proposeAll(ORDER, [rows[0], rows[3]], { per: "row", publicOnly: true });
    const held = await ledger.proposeAll(ORDER, [rows[0], rows[3]], { privateTo: ["Org02"] });
    const [signed, declined] = [
      [made[0], each[0], held[0]],
      [each[1], held[1]],
    ].map((some) => some.map(({ id }) => id));
    await found(second, "asks_you", ...signed, ...declined);
    const progress = [];
    const signing = second.signAll(["0".repeat(64), ...signed], { onProgress: (done) => progress.push(done) });
    const { results } = await signing.catch((error) => error);
    assert.deepEqual(
      results.map(({ proposal, error }) => error?.name ?? proposal.complete),
      ["NotFound", true, true, true],
    );
    assert.deepEqual(progress, [1, 2, 3, 4]);
    await second.declineAll(declined, "not ordered");
    assert.deepEqual(await outcomes(ledger, ...signed, ...declined), [
      ...signed.map(() => "committed"),
      ...declined.map(() => "declined"),
    ]);
    await found(ledger, "yours", made[1].id);
  });

  test("of records with a key are made for each row, replaced, and private", async () => {
    const handovers = ledger.records(HANDOVER, { publicOnly: true });
    const rows = ["H-1", "H-2"].map((number) => ({ number, to: "Org03" }));
    await assert.rejects(handovers.load(rows), /it needs a submitter of Org03; give propose/);
    const { proposals } = await handovers.load(rows, { propose: true, per: "row" });
    assert.equal(proposals.length, 2);
    const again = { propose: true, replaces: proposals[0] };
    await assert.rejects(handovers.load(rows, { ...again, per: "row" }), /make 2 proposals/);
    await handovers.load([{ ...rows[0], kg: 1 }], again);
    assert.deepEqual(await outcomes(third, proposals[0]), ["replaced"]);

    const how = { propose: true, attachments: [pdf("signed")] };
    const report = await ledger.records(HANDOVER, { privateTo: ["Org03"] }).load([{ number: "P-1", to: "Org03" }], how);
    await found(third, "asks_you", ...report.proposals);
    await third.signAll(report.proposals);
    assert.deepEqual(await outcomes(third, ...report.proposals), ["committed"]);
    const { transaction } = await third.records(HANDOVER, { privateTo: ["Org01"] }).get("P-1");
    assert.equal(textOf(await third.attachment(transaction, "order.pdf")), "signed");
  });

  test("are replaced by their corrections", async () => {
    const row = { number: "C-1", to: "Org03" };
    const load = async (kg) =>
      (await ledger.records(HANDOVER, { publicOnly: true }).load([{ ...row, kg }], { propose: true })).proposals;
    const earlier = [...(await load(9000)), ...(await load(900))];
    await ledger.propose({ revise: [edits.create(HANDOVER, { ...row, kg: 90 })] }, { publicOnly: true });
    assert.deepEqual(await outcomes(ledger, ...earlier), ["replaced", "replaced"]);
  });

  test("that were declined are an error, or repeated", async () => {
    const handovers = ledger.records(HANDOVER, { publicOnly: true });
    const rows = [{ number: "D-1", to: "Org03" }];
    const { proposals } = await handovers.load(rows, { propose: true });
    await found(third, "asks_you", ...proposals);
    await third.declineAll(proposals, "not ordered");
    assert.deepEqual(await outcomes(ledger, ...proposals), ["declined"]);
    await assert.rejects(handovers.load([...rows, { number: "D-2", to: "Org03" }], { propose: true }), (error) => {
      assert.ok(error instanceof IncompleteLoad, error);
      assert.deepEqual([error.report.declined, error.report.proposed], [1, 1]);
      return true;
    });
    assert.equal((await handovers.load(rows, { propose: true, repeatDeclined: true })).proposed, 1);
  });
});
