// The client pays, agrees to pay and publishes only what a program states. It runs in the network of the user whose
// directory TEST_USER names.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";

import { IncompleteRun, Ledger, edits } from "minidlt";

import { BOOK, DEAL, LOAN, billIn, tradeIn } from "./intent-types.mjs";

const directory = process.env.TEST_USER;
if (!directory) throw new Error("TEST_USER must name the directory of a user, such as network/users/trader");

const names = ["trader", "admin", "admin-Org02", "admin-Org03"];
const ledgers = await Promise.all(names.map((name) => Ledger.open(join(directory, "..", name))));
const [ours, admin, second, theirs] = ledgers;
const endorsers = [second.user, theirs.user];
const book = `cash-${Date.now()}`;

async function catchUp() {
  const heights = await Promise.all(ledgers.map(async (ledger) => (await ledger.status()).height));
  await Promise.all(ledgers.map((ledger) => ledger.blocks({ start: Math.max(...heights) }).next()));
}

async function define(definition, name = `type-${Date.now()}`) {
  await admin.records(name).define(definition, { endorsers });
  await catchUp();
  return name;
}

async function load(records, ...rows) {
  await records.load(rows);
  await catchUp();
}

function warningsIn(context) {
  const { mock } = context.mock.method(process, "emitWarning", () => undefined);
  return () => mock.calls.map((call) => call.arguments[0]);
}

const kindsOf = ({ errors }) => errors.map(({ name, kind }) => [name, kind]);
const hasAgreed = async (records, name) => (await records.get(name)).consent.parties.includes("Org01");

before(() => admin.book(book).define(BOOK, { endorsers }));
after(() => Promise.all(ledgers.map((ledger) => ledger.close())));

describe("a type with private and public records", () => {
  const deal = (id) => ({ id, price: "271828", status: "open" });
  let type, deals, hidden;

  before(async () => {
    type = await define(DEAL);
    deals = ours.records(type);
    hidden = ours.records(type, { privateTo: ["Org02"] });
    // The client has seen the type without private records.
    await ours.revise([edits.create(type, deal("D-0"))]);
    await load(hidden, deal("D-1"), deal("D-2"), deal("D-3"));
  });

  test("an edit publishes a private record only with publicOnly and force", async () => {
    const revise = [edits.create(type, deal("D-1"))];
    const ways = [
      (options) => ours.revise(revise, options),
      (options) => ours.send({ revise }, options),
      (options) => ours.propose({ revise }, options),
      (options) => ours.draftEdits(revise, options),
    ];
    for (const way of ways) {
      for (const options of [{}, { force: true }, { publicOnly: true }]) {
        await assert.rejects(way(options), { kind: "held-privately" });
      }
    }

    await ours.revise(revise, { publicOnly: true, force: true });
    await assert.rejects(deals.set("D-1", { price: "1" }), { kind: "held-privately" });
    await deals.set("D-1", { price: "1" }, { publicOnly: true });
    assert.equal((await hidden.get("D-1")).content.price, "271828");
  });

  test("an exported private row is not published", async () => {
    const row = { ...deal("X-1"), _holders: ["Org02", "Org03"] };
    await assert.rejects(theirs.records(type).load([row]), { name: "BadRows" });
    await assert.rejects(theirs.submit(row), /export of a private record/);
  });

  test("without a node of its organisation, a row must be stated to be public", async (context) => {
    const away = new Ledger({ ...ours.user, nodes: ours.user.nodes.slice(1) });
    context.after(() => away.close());

    await assert.rejects(away.revise([edits.create(type, deal("D-8"))]), { kind: "may-be-private" });
    await assert.rejects(away.records(type).load([deal("D-9")]), { kind: "may-be-private" });
    assert.equal((await away.records(type).load([deal("D-9")], { publicOnly: true })).new, 1);
  });

  test("a bare key means the own private record before another's public one", async () => {
    await load(theirs.records(type), deal("D-2"));

    assert.deepEqual((await deals.get("D-2")).holders, ["Org01", "Org02"]);
    assert.equal((await deals.history("D-2").next()).value.owner, "Org01");
    assert.equal((await deals.get("D-2@Org03")).owner, "Org03");
    assert.equal((await ours.records(type, { publicOnly: true }).get("D-2")).owner, "Org03");
  });

  test("a step takes only the records with these holders, or the public ones", async () => {
    const ownersOf = async (options) => {
      const { records } = await deals.step("closed", { keys: ["D-2"], check: true, ...options });
      return records.map(({ name }) => name);
    };
    assert.deepEqual(await ownersOf({ privateTo: ["Org02"] }), ["D-2@Org01"]);
    assert.deepEqual(await ownersOf({ publicOnly: true }), ["D-2@Org03"]);
    await assert.rejects(hidden.step("closed", { privateTo: ["Org03"] }), /privateTo differs/);
  });

  test("a step skips what has changed since its review, and says so", async (context) => {
    const warnings = warningsIn(context);
    await load(ours.records(type, { publicOnly: true }), deal("R-1"), deal("R-2"), deal("R-3"));
    const { records } = await deals.step("closed", { keys: ["R-1", "R-2"], check: true });
    const reviewed = [...records, await hidden.get("D-3")];
    await deals.set("R-2", { price: "4000" }, { publicOnly: true });

    assert.equal((await deals.step("closed", { reviewed, check: true })).errors.length, 1);
    assert.equal((await deals.step("closed", { keys: [] })).stepped, 0);
    assert.deepEqual(warnings(), []);

    const { report, message } = await deals.step("closed", { reviewed }).catch((error) => error);
    assert.deepEqual([report.stepped, kindsOf(report)], [2, [["R-2@Org01", "stale-revision"]]]);
    assert.match(message, /skips 1 record \(stale-revision\)/);

    const error = await deals.step("closed", { keys: ["R-3", "R-4"], strict: true }).catch((error) => error);
    assert.ok(error instanceof IncompleteRun, error);
    assert.deepEqual([error.report.stepped, kindsOf(error.report)], [1, [["R-4", "not-found"]]]);
  });
});

describe("a payer", () => {
  const bill = (id) => ({ id, debtor: "Org01", creditor: "Org03", amount: 80, status: "billed" });

  test("disputes and comments without agreeing to pay", async () => {
    const type = await define(billIn(book));
    const bills = ours.records(type);
    const endorsers = [theirs.user];
    await load(theirs.records(type), ...["B-1", "B-2", "B-3", "B-4"].map(bill));

    await bills.set("B-1", { status: "disputed" });
    assert.equal(await hasAgreed(bills, "B-1"), false);

    await assert.rejects(bills.set("B-2", { remark: "late" }), { kind: "consent-required" });
    await assert.rejects(bills.set("B-2", { remark: "late" }, { consent: true, noConsent: true }), /either/);
    const draft = await bills.draft("B-2", { remark: "late" }, { noConsent: true });
    assert.deepEqual(await ours.payments(draft), []);
    await assert.rejects(ours.send(draft, { noConsent: true }), /not yet signed/);
    await bills.set("B-2", { remark: "late" }, { noConsent: true, endorsers });
    assert.equal(await hasAgreed(bills, "B-2"), false);
    await bills.set("B-2", { remark: "fine" }, { consent: true, endorsers });
    assert.equal(await hasAgreed(bills, "B-2"), true);

    await bills.load([{ ...bill("B-3"), remark: "late", _owner: "Org03" }], {
      amend: true,
      noConsent: true,
      endorsers,
    });
    assert.equal(await hasAgreed(bills, "B-3"), false);
    await bills.step("approved", { keys: ["B-4"], noConsent: true, strict: true });
    assert.equal(await hasAgreed(bills, "B-4"), false);
  });

  test("accepts terms that its row does not state only with consent", async () => {
    const type = await define(tradeIn(book));
    const row = { id: "T-1", debtor: "Org01", creditor: "Org03", amount: 80 };
    await load(theirs.records(type), { ...row, fee: "high" });

    const trades = ours.records(type);
    const fields = Object.keys(row);
    assert.deepEqual(kindsOf(await trades.preview([row], { fields })), [["T-1", "consent-required"]]);
    assert.match((await trades.preview([row], { fields, consent: true })).acceptedTerms[0], /fee "high"/);
    const { matched, acceptedTerms } = await trades.load([row], { fields, consent: true });
    assert.deepEqual([matched, acceptedTerms.length], [1, 1]);
  });

  test("upgrades only what was reviewed", async () => {
    const definition = billIn(book);
    const type = await define(definition);
    const bills = ours.records(type);
    await load(bills, ...["U-1", "U-2"].map((id) => ({ ...bill(id), creditor: "Org01/sales" })));
    await define({ ...definition, checks: [{ rule: "self.id != ''" }] }, type);

    const { records } = await bills.upgrade({ keys: ["U-1", "U-2"], check: true });
    await bills.set("U-2", { remark: "changed" });
    const error = await bills.upgrade({ reviewed: records }).catch((error) => error);
    assert.deepEqual([error.report.upgraded, kindsOf(error.report)], [1, [["U-2@Org01", "stale-revision"]]]);
  });
});

test("a record without a type needs an audience where a type is private", async (context) => {
  const type = await define(LOAN);
  const ledger = await Ledger.open(directory);
  context.after(() => ledger.close());
  const loan = { loan: "L-1", borrower: "Org02" };

  await assert.rejects(ledger.submit(loan), /publicOnly/);
  await assert.rejects(ledger.draft(loan), /publicOnly/);
  await assert.rejects(ledger.submitAll([loan]).next(), /publicOnly/);

  await (await ledger.submit(loan, { privateTo: ["Org02"] })).committed();
  await (await ledger.submit(loan, { publicOnly: true })).committed();
  await admin.records(type).define({ ...LOAN, standing: "suspended" }, { endorsers });
});
