// Amounts, lines and checks, in the private invoices of `minidlt demo --example invoices`.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { launch, skip } from "./browser.mjs";
import { drop, linkOf, startDemo, stopDemo } from "./demo.mjs";
import { button, closeDevices, device, goTo, isIn, signDialog } from "./devices.mjs";
import { look, part, rendered } from "./people.mjs";

const link = (within, name) => within.getByRole("link", { name, exact: true });
const input = (page, pointer) => page.locator(`[name="/${pointer}"]`);

async function fill(page, values) {
  for (const [pointer, text] of Object.entries(values)) {
    await input(page, pointer).fill(text);
  }
}

/** The rows of the first table of lines in this part of a page. */
async function linesIn(within) {
  const table = within.getByRole("table", { name: "Lines" }).first();
  await table.waitFor();
  return (await table.locator("tbody tr").allInnerTexts()).map((text) => text.trim().replace(/\s+/g, " "));
}

/** Asserts that nothing is clipped or scrolls sideways at 1280 pixels, and that the page is accessible. */
async function assertFits(page, name) {
  assert.equal(page.viewportSize().width, 1280);
  await look(page, `invoices-${name}`);
  await rendered(page);
  const frames = page.locator("html, main, dialog[open], .card, .table, .records, .proposed, th, td, dd");
  const overflowing = await frames.evaluateAll((all) =>
    all.filter((one) => one.scrollWidth > one.clientWidth + 1).map((one) => one.outerHTML.slice(0, 160)),
  );
  assert.deepEqual(overflowing, [], name);
  const squeezed = (all) => all.filter((one) => one.scrollHeight > one.clientHeight + 1).map((one) => one.textContent);
  assert.deepEqual(await page.locator(".proposed, .table:not(.records)").evaluateAll(squeezed), [], name);
}

async function assertRefusedAt(page, pointer, message) {
  await button(page, "Check and sign").click();
  await page.locator(".fault").filter({ hasText: message }).waitFor();
  assert.equal(await input(page, pointer).getAttribute("aria-invalid"), "true");
  assert.equal(await page.getByRole("dialog").getByRole("button", { name: /^Sign/ }).count(), 0);
}

test("a supplier and a buyer work on invoices in two currencies", { skip }, async (t) => {
  const browser = await launch();
  t.after(() => closeDevices().finally(() => Promise.all([browser.close(), stopDemo()])));
  const seller = await device(browser, await startDemo("invoices"));
  const buyer = await device(browser, await linkOf("buyer"));
  await Promise.all([isIn(seller, "seller"), isIn(buyer, "buyer")]);

  // Euros and yen have their own totals, charts and order.
  await goTo(seller, "records/invoice/by/status");
  for (const unit of ["EUR", "JPY"])
    await seller.getByRole("img", { name: `Chart: Total (${unit}) by Status` }).waitFor();
  const totals = await part(seller, "Totals").getByRole("definition").allInnerTexts();
  assert.deepEqual(totals, ["5", "13,894.10 EUR", "1,470,963 JPY", "1,250.00 EUR"]);
  const table = part(seller, "Records");
  await button(table, "Total").click();
  await table.locator("[aria-sort=ascending]").waitFor();
  assert.deepEqual(await table.locator("tbody th a").allInnerTexts(), ["INV-3", "INV-1", "INV-5", "INV-2", "INV-4"]);
  const cell = table.getByRole("cell", { name: "0.30 EUR", exact: true });
  assert.equal(await cell.evaluate((one) => getComputedStyle(one).textAlign), "right");
  await assertFits(seller, "table");

  // An export with one row for each line loads as unchanged.
  await button(seller, "Export Lines").click();
  const include = button(seller, "Include private records");
  const [file] = await Promise.all([seller.waitForEvent("download"), include.click()]);
  await button(seller.getByRole("dialog"), "Close").click();
  await link(seller, "Load a sheet").click();
  await drop(seller, file.suggestedFilename(), await readFile(await file.path()));
  await seller
    .getByRole("group", { name: "Comparison" })
    .filter({ hasText: /^0 new0 changed5 unchanged/ })
    .waitFor();
  await seller.getByRole("columnheader", { name: /Price/ }).waitFor();

  // A wide sheet scrolls, and the cells of a refused row are not cut.
  await goTo(seller, "records/invoice");
  await link(seller, "Load a sheet").click();
  await drop(seller, "wrong.csv", await readFile(new URL("../../samples/invoices/wrong-total.csv", import.meta.url)));
  const cells = seller.locator(".record-table input");
  await cells.first().waitFor();
  const cut = (all) => all.filter((one) => one.scrollWidth > one.clientWidth + 1).map((one) => one.value);
  assert.deepEqual(await cells.evaluateAll(cut), []);

  await goTo(seller, "records/invoice");
  await link(seller, "INV-1").click();
  const bought = ["1 Bearing 6204 100 2.50 EUR", "2 Drive shaft 8 101.125 EUR", "3 Freight 1 191.00 EUR"];
  assert.deepEqual(await linesIn(part(seller, "Fields")), bought);
  await part(seller, "History").getByText("1,250.00 EUR").waitFor();
  await assertFits(seller, "record");

  // The seller edits lines. A wrong total is refused before anything is signed.
  await goTo(seller, "records/invoice");
  await link(seller, "INV-5").click();
  await link(seller, "Amend").click();
  await button(seller, "Add to Lines").click();
  await fill(seller, { "lines/2/item": "Drive shaft", "lines/2/quantity": "8", "lines/2/price": "101.125" });
  await fill(seller, { "lines/0/price": "1000", total: "99999" });
  await assertRefusedAt(seller, "total", /The total must be the sum of the lines.*99,999.*12,972\.8/);
  await assertFits(seller, "form");
  await fill(seller, { total: "12972.80" });
  await button(seller, "Check and sign").click();
  const changes = ["1 changed Gearbox 12 1,040.00 EUR 1,000.00 EUR", "3 added Drive shaft 8 101.125 EUR"];
  assert.deepEqual(await linesIn(seller.getByRole("dialog")), changes);
  await seller.getByRole("heading", { name: "total 12,643.80 EUR → 12,972.80 EUR" }).waitFor();
  await assertFits(seller, "consent");
  await signDialog(seller);

  // The buyer sees the same changes before signing, and later in the history.
  await goTo(buyer, "inbox");
  await buyer.getByRole("row").filter({ hasText: "total 12,972.80 EUR" }).getByRole("link").first().click();
  const proposal = buyer.getByRole("article");
  await proposal.getByRole("row", { name: /^Total .*12,643.80 EUR .*12,972.80 EUR$/ }).waitFor();
  assert.deepEqual(await linesIn(proposal), changes);
  await assertFits(buyer, "proposal");
  await button(buyer, "Read and sign").click();
  await signDialog(buyer);
  await goTo(buyer, "records/invoice");
  await link(buyer, "INV-5").click();
  assert.deepEqual(await linesIn(part(buyer, "History")), changes);
  await assertFits(buyer, "history");

  // A step asks for its own fields, and has its own checks.
  await goTo(buyer, "records/invoice");
  await link(buyer, "INV-3").click();
  await button(buyer, "Mark as paid").click();
  await fill(buyer, { paid_on: "2025-04-01", paid: "0.29" });
  assert.equal(await input(buyer, "total").count(), 0);
  await assertRefusedAt(buyer, "paid", "An invoice must be paid in full");
  await assertFits(buyer, "step");
  await fill(buyer, { paid: "0.30" });
  await button(buyer, "Check and sign").click();
  await signDialog(buyer);
  await part(buyer, "History").getByText("0.30 EUR").waitFor();

  // The registry refuses a second financing of an invoice.
  const south = await device(browser, await linkOf("south"));
  await isIn(south, "south");
  await goTo(south, "record/financing/F-2@Supplier");
  await button(south, "Accept").click();
  await signDialog(south);
  await south.getByText(/failed in block \d+ and changed nothing: .*Registry, the keeper of its books/).waitFor();

  // A new check shows which open invoices would fail it.
  await goTo(seller, "record-types/invoice");
  await button(part(seller, "Record type"), "Change").click();
  await button(seller, "Add a check").click();
  await seller.getByRole("group", { name: "Check 5", exact: true }).getByLabel("Rule").fill("self.total < 1000000");
  const effect = part(seller, "Effect on open records");
  await effect.getByText(/1 of \d open records/).waitFor();
  await effect.getByRole("link", { name: "INV-4" }).waitFor();
  await assertFits(seller, "impact");
});
