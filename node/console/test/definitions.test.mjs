// One proposal with a book, types and a policy, as its signers see it.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Draft, Ledger, readUser } from "minidlt";

import { launch, skip } from "./browser.mjs";
import { beside, fresh, look, pagesOf, part, sign, spread } from "./people.mjs";

const [CASH, POINTS, TARIFF, BONUS, POLICY] = ["cash", "points", "tariff", "bonus", "spare"].map(fresh);
const SIGNER = "admin-Org02";
const issue = { organisation: "Org01", role: "submitter" };
const schema = { type: "object", properties: { id: { type: "string" }, fee: { type: "integer" }, tariff: {} } };
const tariff = { name: TARIFF, schema, keyed: { key: ["id"] } };
const bonus = {
  name: BONUS,
  schema,
  keyed: { key: ["id"], references: { tariff: TARIFF }, moves: [{ book: CASH, asset: "EUR", to: "Org01", amount: 1 }] },
  checks: [{ rule: "refs.tariff.fee > 0" }],
};

describe("a proposal of several definitions", { skip }, () => {
  let browser, pages, admin, trader, rival;

  async function draftOf(set_definitions) {
    const draft = await Draft.sign(admin.user, { change: { set_definitions } });
    return draft.endorse(await readUser(beside("admin-Org03")));
  }

  before(async () => {
    browser = await launch();
    pages = pagesOf(browser);
    admin = await Ledger.open(beside("admin"));
    trader = await Ledger.open(beside("trader"));
    const set_definitions = {
      books: [{ name: CASH, decimals: 0, issue }],
      record_types: [bonus, tariff],
      policies: [],
    };
    const endorsers = await Promise.all([SIGNER, "admin-Org03"].map((name) => readUser(beside(name))));
    await (await (await admin.send({ change: { set_definitions } }, { endorsers })).committed()).receipt();
    await trader.records(TARIFF).load([1, 9].map((fee) => ({ id: `T-${fee}`, fee })));
    await spread(trader, SIGNER);
    rival = await draftOf({
      record_types: [bonus, tariff].map((type) => ({ ...type, revision: 0, indexes: ["fee"] })),
    });
    await admin.propose(rival);
  });

  after(() => pages.leave().finally(() => Promise.all([browser.close(), admin.close(), trader.close()])));

  test("shows each part and the effect on open records, and is signed once", async () => {
    const draft = await draftOf({
      books: [{ name: POINTS, decimals: 3, issue }],
      record_types: [{ ...tariff, revision: 0, checks: [{ rule: "self.fee > 5" }] }],
      policies: [{ name: POLICY, policy: issue }],
    });
    await admin.propose(draft);
    const proposal = await pages.read(SIGNER, `Set book ${POINTS}, record type ${TARIFF} and policy ${POLICY}`);
    const page = proposal.page();
    const group = (name) => page.getByRole("group", { name });
    await group(`Create book ${POINTS}`).getByRole("row", { name: "Decimals 3" }).waitFor();
    await group(`Change record type ${TARIFF}`).getByRole("row", { name: "Checks none self.fee > 5" }).waitFor();
    await group(`Set policy ${POLICY}`).getByText("a submitter of Org01").waitFor();
    await proposal.getByText(`${BONUS}: this makes version 1, because its checks depend on ${TARIFF}`).waitFor();
    const effect = part(proposal, `Effect on open records of type ${TARIFF}`);
    await effect.getByText(/1 of 2 open records .* 2 open records keep their version/).waitFor();
    await effect.getByRole("link", { name: "T-1" }).waitFor();
    await look(page, "definitions");

    await proposal.getByRole("button", { name: "Read and sign" }).click();
    await sign(page, SIGNER);
    await page.getByText("Everybody has signed, and it was committed").waitFor();

    await pages.show(SIGNER, `record-types/${TARIFF}`);
    const history = part(page, "History");
    await history.getByText(`Create record type ${TARIFF}`).waitFor();
    await history
      .getByRole("cell", { name: `Change record type ${TARIFF}: other checks` })
      .getByRole("link")
      .click();
    await group(`Create book ${POINTS}`).waitFor();
  });

  test("says so when another change has overtaken it", async () => {
    const page = await pages.show(SIGNER, `inbox/${rival.id}`);
    await page.getByText(`${TARIFF} has revision 1 by now`).waitFor();
    assert.equal(await page.getByRole("button", { name: "Read and sign" }).count(), 0);
  });
});
