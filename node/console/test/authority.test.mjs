// A dated book with an authority: what signers, readers and an auditor see of it.

import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { Draft, Ledger, readUser } from "minidlt";

import { wholePage } from "../../clients/typescript/page/build.mjs";
import { launch, skip } from "./browser.mjs";
import { beside, fresh, look, pagesOf, part, setRecordType, sign, spread } from "./people.mjs";

const [BOOK, MEASURE, CHARGE] = ["clearing", "measure", "charge"].map(fresh);
const EUROS = { book: BOOK, asset: "EUR", amount: "/amount" };
const FIRM = "admin-Org02";

const button = (within, name) => within.getByRole("button", { name, exact: true });
const link = (within, name) => within.getByRole("link", { name, exact: true });
const row = (within, name) => within.getByRole("row", { name, exact: true });

function typeOf(name, fields, moves) {
  const properties = Object.fromEntries(["id", "amount", ...fields].map((field) => [field, { type: "string" }]));
  return { name, schema: { type: "object", properties }, keyed: { key: ["id"], moves } };
}

describe("a book with an authority", { skip }, () => {
  let browser, pages, admin, firm, folder;

  before(async () => {
    browser = await launch();
    pages = pagesOf(browser);
    admin = await Ledger.open(beside("admin"));
    firm = await Ledger.open(beside(FIRM));
    folder = await mkdtemp(join(tmpdir(), "minidlt-"));
  });

  after(() =>
    pages
      .leave()
      .finally(() => Promise.all([browser.close(), admin.close(), firm.close(), rm(folder, { recursive: true })])),
  );

  /** Returns the dialog that signs these rows. */
  async function load(user, type, ...lines) {
    const page = await pages.show(user, `submit/${type}`);
    await page.getByRole("form", { name: "New record" }).waitFor();
    const sheet = { name: "rows.csv", mimeType: "text/csv", buffer: Buffer.from(lines.join("\n")) };
    await page.locator(".drop input").setInputFiles(sheet);
    await button(page, "Sign and submit").click();
    return page.getByRole("dialog");
  }

  /** Downloads the proof of the statement that is shown, and returns what the auditor's page says of it. */
  async function audit(page) {
    await button(page, "Proof").click();
    const [proof] = await Promise.all([page.waitForEvent("download"), button(page, "Download statement").click()]);
    await button(page.getByRole("dialog"), "Close").click();
    const [html, genesis, file] = ["verify.html", "genesis.yaml", "proof"].map((name) => join(folder, name));
    await Promise.all([writeFile(html, wholePage()), writeFile(genesis, admin.user.genesis), proof.saveAs(file)]);
    const auditor = await browser.newPage({ offline: true });
    await auditor.goto(pathToFileURL(html).href);
    await auditor.getByLabel("Choose files").setInputFiles([genesis, file]);
    return auditor
      .locator("#results .good")
      .innerText()
      .finally(() => auditor.close());
  }

  test("shows its options to those who approve it", async () => {
    const authority = { organisation: "Org01", role: "submitter" };
    const set_book = { name: BOOK, decimals: 2, spend: "submitter", authority, dated: true };
    const draft = await Draft.sign(admin.user, { change: { set_book } });
    await admin.propose(await draft.endorse(await readUser(beside("admin-Org03"))));
    const proposal = await pages.read(FIRM, `Create book ${BOOK}`);
    await proposal.getByText("take from them without their owners’ consent").waitFor();
    await row(proposal, /^Authority/)
      .getByText("a submitter of Org01")
      .waitFor();
    await row(proposal, "Value dates yes").waitFor();
    await button(proposal, "Read and sign").click();
    await sign(proposal.page(), FIRM);
    await proposal.page().getByText("Everybody has signed, and it was committed").waitFor();
    await spread(firm, "admin");

    const measures = [
      { ...EUROS, to: "/firm", control: "limit", when: "self.kind == 'limit'" },
      { book: BOOK, amount: 1, to: "/firm", control: "freeze", when: "self.kind == 'freeze'" },
      { ...EUROS, from: "/firm", to: "Org01", forced: true, when: "self.kind == 'levy'" },
    ];
    await setRecordType(typeOf(MEASURE, ["kind", "firm"], measures));
    await setRecordType(
      typeOf(CHARGE, ["day"], [{ ...EUROS, from: "Org02", to: "Org03", date: "/day", signed: true }]),
    );
    const page = await pages.show(FIRM, `record-types/${MEASURE}`);
    const type = part(page, "Record type");
    await type.getByText("Adds /amount of EUR to the credit limit of /firm").waitFor();
    await type.getByText(`Freezes the account /firm in book ${BOOK}, only if self.kind == 'freeze'`).waitFor();
    await type.getByText("authority signs instead of the payer").waitFor();
    await pages.show(FIRM, `record-types/${CHARGE}`);
    await type.getByText(/with value date \/day.*A negative amount swaps payer and receiver/).waitFor();
  });

  test("tells signers of the authority, and of what a record imposes", async () => {
    const centre = await Ledger.open(beside("trader"));
    const limit = { id: "M-1", kind: "limit", firm: "Org02", amount: "5000" };
    await centre
      .records(MEASURE)
      .load([limit])
      .finally(() => centre.close());
    await spread(admin, FIRM);
    const charges = ["C-1,700,2023-11-20", "C-2,49.50,2023-11-05", "C-3,100,2023-12-02"];
    const paying = await load(FIRM, CHARGE, "id,amount,day", ...charges);
    await paying.getByText(`Book ${BOOK} has an authority (Org01)`).waitFor();
    await sign(paying.page(), FIRM, /^Sign/);
    await part(paying.page(), "Progress").getByText("3 created.").waitFor();
    await spread(firm, "trader");

    const measures = ["M-2,limit,Org03,10", "M-3,freeze,Org02,", "M-4,levy,Org03,9.50", "M-5,freeze,Org04,"];
    const imposing = await load("trader", MEASURE, "id,kind,firm,amount", ...measures);
    await row(imposing, `Org03 gets more credit EUR ${BOOK} now 10.00`).waitFor();
    await row(imposing, `Org02 is frozen all ${BOOK} now –`).waitFor();
    await row(imposing, `Org03 is forced to pay EUR ${BOOK} now 9.50`).waitFor();
    await look(imposing.page(), "authority-signing");
    await sign(imposing.page(), "trader", /^Sign/);
    await part(imposing.page(), "Progress").getByText("4 created.").waitFor();

    const page = await pages.show("trader", `record/${MEASURE}/M-3%40Org01`);
    await button(page, "Cancel record").click();
    await row(page.getByRole("dialog"), `Org02 has a freeze lifted all ${BOOK} now –`).waitFor();
    await page.keyboard.press("Escape");
  });

  test("shows debts, limits, freezes and forced moves", async () => {
    const page = await pages.show(FIRM, `balances/${BOOK}`);
    await row(page, "Org02 frozen EUR -849.50 0.00 5,000.00 4,150.50").waitFor();
    assert.equal(await button(page, "Close a period").count(), 0);
    await look(page, "authority-holdings");
    await link(row(page, /^Org04 frozen/), "no assets").click();
    await row(page, /M-5 1 1$/).waitFor();
    await pages.show(FIRM, `balances/${BOOK}/Org03/EUR`);
    await row(page, /M-4 forced Org01 -9.50 0.00 840.00$/).waitFor();
    await link(page, "Credit limit").click();
    await row(page, /M-2 10.00 10.00$/).waitFor();
    assert.match(await audit(page), /had a credit limit of 10 of EUR.*\tchange\tlimit\t/s);
  });

  test("is closed by the authority, which makes a proof final", async () => {
    const page = await pages.show("trader", `balances/${BOOK}`);
    await page.getByLabel("Value date").fill("2023-11-30");
    await link(row(page, "Org02 EUR -749.50"), "EUR").click();
    await row(page, /2023-11-05 \S+ C-2 Org03 -49.50 /).waitFor();
    await page.getByText("By value date 2023-11-30: not final").waitFor();
    assert.match(await audit(page), /Not final: /);

    await button(page, "Close a period").click();
    await page.getByLabel("Last day to close").fill("2023-11-30");
    await button(page, "Check and sign").click();
    await row(page.getByRole("dialog"), "Closed through 2023-11-30").waitFor();
    await sign(page, "trader");
    await page.getByText("The book is closed through 2023-11-30.").waitFor();
    await page.getByText("By value date 2023-11-30: final").waitFor();
    await look(page, "authority-statement");
    assert.match(await audit(page), /Org02 had -749.5 of EUR.*Final: 2023-11-30 is closed.*value_date.*2023-11-05/s);
  });
});
