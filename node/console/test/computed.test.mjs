// Computed fields in the library, in forms and in sheets. The network has the types of the manual's example.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Ledger } from "minidlt";

import { launch, skip } from "./browser.mjs";
import { directory, pagesOf, sign } from "./people.mjs";

describe("computed fields", { skip }, () => {
  let browser, people, ledger, permits;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    ledger = await Ledger.open(directory);
    permits = ledger.records("permit");
  });
  after(async () => {
    await people.leave().finally(() => Promise.all([ledger.close(), browser.close()]));
  });

  const feeOf = async (key) => (await permits.get(key)).content.fee;
  const fill = (page, name, text) => page.getByRole("form").locator(`[name="/${name}"]`).fill(text);
  const drop = (page, text) =>
    page.locator(".drop input").setInputFiles({ name: "rows.csv", mimeType: "", buffer: Buffer.from(text) });
  const review = async (page, button, shown) => {
    await page.getByRole("button", { name: button }).click();
    await page.getByRole("dialog").filter({ hasText: shown }).waitFor();
  };
  const agree = (page) => sign(page, "trader", "Sign and submit");

  test("the library fills records with and without a key", async () => {
    await (await ledger.submit({ kg: 1 }, { recordType: "reading", publicOnly: true })).committed();
    await (await ledger.submit({ kg: 1 }, { recordType: "reading", privateTo: ["Org02"] })).committed();
    const all = [];
    for await (const done of ledger.submitAll([{ kg: 2 }, { kg: 3 }], { recordType: "reading", publicOnly: true }))
      all.push(done);
    assert.equal(all.length, 2);
    await assert.rejects(ledger.submit({ kg: 2, grams: 5 }, { recordType: "reading", publicOnly: true }), /is 2,000/);
    await permits.set("P-1", { area: 5 });
    assert.equal(await feeOf("P-1"), "15.00");
  });

  test("an amendment shows the new fee before it is signed", async () => {
    const page = await people.show("trader", "submit/permit/amend/P-1");
    await fill(page, "area", "9");
    await review(page, "Check and sign", "27.00");
    await agree(page);
    await page.waitForURL(({ hash }) => hash.startsWith("#/record/"));
    assert.equal(await feeOf("P-1"), "27.00");
  });

  test("a sheet without a key shows its values", async () => {
    const page = await people.show("trader", "submit/reading");
    await drop(page, "kg\n0.75\n0.5\n");
    await review(page, "Sign and submit", "750");
    await agree(page);
    await page.getByRole("button", { name: "Submit more" }).click();
  });

  test("a fee that changes after the review is not signed", async () => {
    const page = await people.show("trader", "submit/permit");
    await drop(page, "number,zone,area,issued\nP-9,centre,11,2028-01-31\n");
    await review(page, "Sign and submit", "33.00");
    await ledger.records("tariff").set("centre", { rate: "4" });
    await agree(page);
    await page.getByText(/fee is 33; .* is 44/).waitFor();
    await assert.rejects(feeOf("P-9"));
  });
});
