// A private book with an authority, in the running network of the user whose directory TEST_USER names.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";

import { Ledger, edits } from "minidlt";

const directory = process.env.TEST_USER;
if (!directory) throw new Error("TEST_USER must name the directory of a user, such as network/users/trader");

const [BOOK, MEASURE, CHARGE] = ["clearing", "measure", "charge"].map((name) => `${name}-${Date.now()}`);
const AUTHORITY = { organisation: "Org01", role: "submitter" };
const EUROS = { book: BOOK, asset: "EUR", amount: "/amount" };
const NOVEMBER = "2023-11-30";

const names = ["trader", "admin", "admin-Org02", "admin-Org03"];
const ledgers = await Promise.all(names.map((name) => Ledger.open(join(directory, "..", name))));
const [centre, admin, firm, third] = ledgers;
const endorsers = [firm.user, third.user];

function define(type, parties, moves, more) {
  const keyed = { key: ["id"], private: { holders: ["Org01", ...parties] }, moves, ...more };
  return admin.records(type).define({ schema: {}, keyed }, { endorsers });
}

async function catchUp() {
  const heights = await Promise.all(ledgers.map(async (ledger) => (await ledger.status()).height));
  await Promise.all(ledgers.map((ledger) => ledger.blocks({ start: Math.max(...heights) }).next()));
}

async function charge(author, id, from, to, amount, day = NOVEMBER) {
  await catchUp();
  await author.records(CHARGE).load([{ id, from, to, amount, day, status: "agreed" }]);
  await catchUp();
}

async function prove(question) {
  return (await centre.balanceProof(BOOK, { account: "Org02", asset: "EUR", ...question })).summary;
}

before(async () => {
  await admin.book(BOOK).define({ decimals: 2, keeper: "Org01", authority: AUTHORITY, dated: true }, { endorsers });
  const measures = [
    { ...EUROS, to: "/firm", control: "limit", when: "self.kind == 'limit'", date: null },
    { book: BOOK, amount: 1, to: "/firm", control: "freeze", when: "self.kind == 'freeze'" },
  ];
  await define(MEASURE, ["/firm"], measures);
  const move = { ...EUROS, from: "/from", to: "/to", date: "/day", signed: true, forced: false };
  const steps = [{ from: "agreed", to: "settled", policy: AUTHORITY }];
  const states = { field: "status", first: ["agreed"], posted: ["settled"], steps };
  await define(CHARGE, ["/from", "/to"], [move], { states });
});

after(() => Promise.all(ledgers.map((ledger) => ledger.close())));

test("a ring is settled, a month is closed, and a debtor is frozen", async () => {
  const book = centre.book(BOOK);
  const charges = centre.records(CHARGE);
  const measures = centre.records(MEASURE);

  const credit = [{ id: "M-1", kind: "limit", firm: "Org02", amount: 50 }];
  const { payments, authorityActs } = await measures.preview(credit);
  assert.deepEqual([payments, authorityActs.map(({ kind }) => kind)], [[], ["raise-limit"]]);

  // No charge is covered alone.
  await measures.load(credit);
  await charge(firm, "C-1", "Org02", "Org03", "120.5");
  await charge(third, "C-2", "Org03", "Org01", "100");
  await charge(centre, "C-3", "Org02", "Org01", "-100");
  const { stepped, errors } = await charges.step("settled");
  assert.deepEqual([stepped, errors], [3, []]);
  const { balance, limit, available } = await book.balance("Org02", "EUR");
  assert.deepEqual([balance, limit, available], ["-20.5", "50", "29.5"]);
  assert.equal((await book.movements("Org02", "EUR", { control: "limit" })).closing.balance, "50");

  assert.equal((await book.balance("Org02", "EUR", { valueDate: "2023-11-29" })).balance, "0");
  assert.equal((await prove({ valueDate: NOVEMBER })).final, false);
  await assert.rejects(firm.book(BOOK).close(NOVEMBER), /authority/);
  await (await book.close(NOVEMBER)).receipt();
  const month = { since: "2023-11-01", valueDate: NOVEMBER };
  const statement = await book.movements("Org02", "EUR", month);
  assert.deepEqual([statement.final, (await statement.movements.next()).value.date], [true, NOVEMBER]);
  const proven = await prove(month);
  assert.deepEqual([proven.final, proven.closed_by.through, proven.closing.balance], [true, NOVEMBER, "-20.5"]);

  await charge(firm, "C-4", "Org02", "Org03", "1", "2023-12-01");
  await (await centre.revise([edits.create(MEASURE, { id: "M-2", kind: "freeze", firm: "Org02" })])).receipt();
  assert.equal((await book.balance("Org02", "EUR")).frozen, true);
  assert.match((await prove({ control: "freeze" })).says, /Org02 was frozen/);
  assert.match((await charges.step("settled", { strict: false })).errors[0].detail, /is frozen/);
  await measures.cancel("M-2");
  assert.equal((await charges.step("settled")).stepped, 1);

  // A book can be set again as it is listed.
  const closed = (await admin.entries("books")).find(({ name }) => name === BOOK);
  const authority = { organisation: "Org01", role: "admin" };
  await admin.book(BOOK).define({ ...closed, authority }, { endorsers: [centre.user, ...endorsers] });
  await assert.rejects(book.close("2023-12-31"), /authority/);
});
