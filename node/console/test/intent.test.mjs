// The console pays, agrees to pay and publishes only what a person has seen and stated.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Ledger, readUser } from "minidlt";

import { BOOK, DEAL, LOAN, billIn, tradeIn } from "../../clients/typescript/test/intent-types.mjs";
import { keyOf, launch, skip } from "./browser.mjs";
import { beside, directory, fresh, look, pagesOf, part, setRecordType, sign, spread } from "./people.mjs";

const [CASH, BILL, TRADE, DEALS, LOANS] = ["cash", "bill", "trade", "deal", "loan"].map(fresh);
const SUBMIT = "Sign and submit";
const ONLY_CHANGE = "Only change the record";

const button = (within, name) => within.getByRole("button", { name, exact: true });
const payments = (page) => part(page.getByRole("dialog"), "What you pay and receive");
const bill = (id) => ({ id, debtor: "Org01", creditor: "Org03", amount: 80, status: "billed" });
const deal = (id, price = "271828") => ({ id, price, status: "open" });

describe("what a person means", { skip }, () => {
  let browser, people, ours, theirs;

  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    ours = await Ledger.open(directory);
    theirs = await Ledger.open(beside("admin-Org03"));

    const admin = await Ledger.open(beside("admin"));
    await admin.book(CASH).define(BOOK, { endorsers: [await readUser(beside("admin-Org02")), theirs.user] });
    await admin.close();
    const types = { [BILL]: billIn(CASH), [TRADE]: tradeIn(CASH), [DEALS]: DEAL, [LOANS]: LOAN };
    for (const [name, type] of Object.entries(types)) await setRecordType({ name, ...type });
    await spread(ours, "admin-Org03");
  });

  after(async () => {
    await people.leave().finally(() => Promise.all([ours.close(), theirs.close(), browser.close()]));
  });

  async function receive(type, ...rows) {
    await theirs.records(type).load(rows);
    await spread(theirs, "trader");
  }

  async function hasAgreed(name) {
    return (await ours.records(BILL).get(name)).consent.parties.includes("Org01");
  }

  async function drop(type, ...lines) {
    const page = await people.reset("trader", "submit");
    await page.reload();
    await page.getByRole("combobox", { name: "Record type" }).selectOption(type);
    const file = { name: "rows.csv", mimeType: "text/csv", buffer: Buffer.from(lines.join("\n")) };
    await page.locator(".drop input").setInputFiles(file);
    return page;
  }

  async function submitSheet(page, summary) {
    await button(page, SUBMIT).click();
    await sign(page, "trader", SUBMIT);
    await part(page, "Progress").getByText(summary).waitFor();
  }

  /** With a key at hand, only an open question can keep the dialog from signing. */
  async function assertAsks(dialog) {
    const key = dialog.locator("input[type=file]");
    if ((await key.count()) > 0) await key.setInputFiles(await keyOf(directory));
    await key.waitFor({ state: "detached" });
    assert.equal(await button(dialog, SUBMIT).isDisabled(), true);
  }

  test("on a record's page, a dispute does not agree to pay, and an approval need not", async () => {
    await receive(BILL, bill("B-1"), bill("B-2"));

    const page = await people.show("trader", `record/${BILL}/B-1@Org03`);
    await button(page, "Dispute").click();
    await page.getByRole("radio", { name: ONLY_CHANGE, checked: true }).waitFor();
    await sign(page, "trader");
    assert.equal(await hasAgreed("B-1"), false);

    await people.show("trader", `record/${BILL}/B-2@Org03`);
    await button(page, "Approve").click();
    await page.getByRole("radio", { name: "Agree to pay", checked: true }).waitFor();
    await payments(page)
      .getByRole("row", { name: /^Org01 pays EUR .* 80.00$/ })
      .waitFor();
    await look(page, "intent-choice");
    await page.getByLabel(ONLY_CHANGE).check();
    await payments(page).waitFor({ state: "detached" });
    await sign(page, "trader");
    assert.equal(await hasAgreed("B-2"), false);
  });

  test("a payer's remark is signed only after a choice", async () => {
    await receive(BILL, bill("B-3"));

    const page = await people.show("trader", `submit/${BILL}/amend/B-3@Org03`);
    await page.locator('[name="/remark"]').fill("late");
    await button(page, "Check and sign").click();
    await page.getByLabel(ONLY_CHANGE).waitFor();
    await assertAsks(page.getByRole("dialog"));
    await page.getByLabel(ONLY_CHANGE).check();
    await page.getByRole("dialog").getByText("All members can read it.").waitFor();
    await sign(page, "trader", SUBMIT);
    const address = await page.getByRole("link", { name: "See who is missing" }).getAttribute("href");
    const proposal = await ours.proposal(address.split("/").at(-1));
    await (await ours.send(proposal, { endorsers: [theirs.user] })).committed();

    assert.equal((await ours.records(BILL).get("B-3")).content.remark, "late");
    assert.equal(await hasAgreed("B-3"), false);
  });

  test("the inbox agrees to pay for the revisions that it showed, and lists the others", async () => {
    await receive(BILL, bill("B-4"), bill("B-5"));

    const page = await people.show("trader", "inbox");
    for (const name of ["B-4", "B-5"]) await part(page, `Next steps: ${BILL}`).getByLabel(`Tick ${name}@Org03`).check();
    await button(page, "Approve 2").click();
    await payments(page)
      .getByRole("row", { name: /160.00$/ })
      .waitFor();
    await ours.records(BILL).set("B-5", { remark: "wait" }, { noConsent: true, endorsers: [theirs.user] });
    await sign(page, "trader", SUBMIT);

    await page.getByText("1 record approved.").waitFor();
    await page.getByText("1 record skipped: B-5@Org03").waitFor();
    assert.deepEqual([await hasAgreed("B-4"), await hasAgreed("B-5")], [true, false]);
  });

  test("a step reaches the record that was shown, and not its namesake", async () => {
    const hidden = ours.records(DEALS, { privateTo: ["Org02"] });
    const open = ours.records(DEALS, { publicOnly: true });
    await hidden.load([deal("D-1"), deal("D-2")]);
    await open.load([deal("D-1", "1"), deal("D-2", "2")], { force: true });
    const statusesOf = (name) => Promise.all([hidden, open].map(async (one) => (await one.get(name)).content.status));

    const page = await people.show("trader", `record/${DEALS}/D-1@Org01`);
    await button(page, "Close").click();
    await sign(page, "trader");
    assert.deepEqual(await statusesOf("D-1"), ["open", "closed"]);

    await people.show("trader", "inbox");
    await part(page, `Next steps: ${DEALS}`)
      .getByRole("listitem")
      .filter({ hasText: "private" })
      .getByLabel("Tick D-2@Org01")
      .check();
    await button(page, "Close 1").click();
    await page.getByRole("dialog").getByText("Only Org01 and Org02 can read it.").waitFor();
    await sign(page, "trader", SUBMIT);
    await page.getByText("1 record closed.").waitFor();
    assert.deepEqual(await statusesOf("D-2"), ["closed", "open"]);
  });

  test("rows that may be private are published only when the person says so", async () => {
    await ours.records(DEALS, { privateTo: ["Org02"] }).load([deal("H-1")]);
    const page = await drop(DEALS, "id,price", "N-1,1", "H-1,271828");

    const publicOnly = page.getByLabel("Public only");
    await page.getByText(/it would be public/).waitFor();
    assert.equal(await publicOnly.isChecked(), false);
    assert.equal(await page.getByLabel("Allow rows").count(), 0);
    await publicOnly.check();
    await page.getByRole("status").getByText("1 new", { exact: true }).waitFor();
    assert.equal(await button(page, SUBMIT).isDisabled(), true);
    await look(page, "intent-publication");

    await page.getByLabel("Also publish 1 row with the key of a private record").check();
    await submitSheet(page, "2 created.");
    assert.equal((await ours.records(DEALS, { publicOnly: true }).get("H-1")).holders, undefined);
  });

  test("allowing earlier revisions publishes nothing", async () => {
    await ours.records(DEALS, { privateTo: ["Org02"] }).load([deal("H-2")]);
    await ours.records(DEALS, { publicOnly: true }).load([deal("E-1", "1")]);
    await ours.records(DEALS, { publicOnly: true }).set("E-1", { price: "2" });
    const page = await drop(DEALS, "id,price,status", "E-1,1,open", "H-2,271828,open", "H-3,314159,open");

    await page.getByLabel("Allow rows").check();
    await page
      .getByText(/it would be public/)
      .nth(1)
      .waitFor();
    assert.equal(await page.getByLabel("Public only").isChecked(), false);
    assert.equal(await button(page, SUBMIT).isDisabled(), true);
  });

  test("terms that a row does not state are shown before they are accepted", async () => {
    await receive(TRADE, { id: "T-1", debtor: "Org01", creditor: "Org03", amount: 80, fee: "high" });
    const page = await drop(TRADE, "id,debtor,creditor,amount", "T-1,Org01,Org03,80");

    await page.getByText(/to accept fee "high"/).waitFor();
    await page.getByLabel("Consent: accept the terms").check();
    await button(page, SUBMIT).click();
    await part(page, "Terms that you accept").getByText('T-1: accepts fee "high"').waitFor();
    await sign(page, "trader", SUBMIT);
    await part(page, "Progress").getByText("1 matched.").waitFor();
  });

  test("a sheet without a type must be confirmed where a type is private", async () => {
    const page = await drop("", "Loan no.,Borrower", "L-1,Org02");
    await button(page, SUBMIT).click();

    const dialog = page.getByRole("dialog");
    await dialog.getByText("To keep it private, cancel").waitFor();
    await assertAsks(dialog);
    await button(dialog, "Cancel").click();

    await drop("", "loan,borrower", "L-1,Org02");
    await button(page, SUBMIT).click();
    await dialog.getByLabel("Publish it to all members").check();
    await sign(page, "trader", SUBMIT);
    await part(page, "Progress")
      .getByText(/1 (of 1 )?(record )?.*committed/)
      .waitFor();
  });
});
