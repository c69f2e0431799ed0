// A clerk's day in `minidlt demo --example clearing`, on a laptop and on a phone.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { launch, openByLink, shut, skip } from "./browser.mjs";
import { startDemo, stopDemo, userOf } from "./demo.mjs";
import { assertNoErrors, button, goTo, signDialog } from "./devices.mjs";
import { assertInSight, look, part, tabTo } from "./people.mjs";

async function assertInSightEverywhere(page, ...locators) {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 720 });
    for (const locator of locators) await assertInSight(locator);
  }
}

async function activate(locator, key = "Enter") {
  await tabTo(locator);
  await locator.page().keyboard.press(key);
}

describe("a clerk", { skip }, () => {
  let browser, alder, birch;
  before(async () => {
    [browser] = await Promise.all([launch(), startDemo("clearing")]);
    alder = await openByLink(browser, userOf("alder"), "home");
    birch = await openByLink(browser, userOf("birch"), "home");
  });
  after(async () => {
    await Promise.all([alder, birch].filter(Boolean).map(shut));
    await Promise.all([browser?.close(), stopDemo()]);
    [alder, birch].forEach((page) => assertNoErrors(page));
  });

  test("bills a charge, whose due date appears while it is typed", async () => {
    await part(birch, "What Birch has and owes").getByRole("link", { name: "Birch is owed 449.50 EUR" }).waitFor();
    await goTo(birch, "submit/charge");
    const input = (name) => birch.locator(`[name="/${name}"]`);
    await input("day").fill("2025-12-31");
    await birch.waitForFunction(() => document.querySelector('[name="/due"]').value === "2026-01-31");
    await input("day").fill("2026-01-31");
    await birch.waitForFunction(() => document.querySelector('[name="/due"]').value === "2026-02-28");

    await input("number").fill("B-77");
    await input("debtor").selectOption("Alder");
    await input("amount").fill("1250");
    await button(birch, "Check and sign").click();
    await signDialog(birch);
    await birch.getByText("1 created.").waitFor();
  });

  test("sees what is owed, what waits, and when it is due", async () => {
    const waiting = part(alder, "Waiting for you").getByRole("listitem");
    await assertInSightEverywhere(
      alder,
      alder.getByRole("link", { name: "Alder owes 749.50 EUR" }),
      waiting.getByText("1,250.00 EUR"),
      waiting.getByText("Feb 28, 2026"),
      waiting.getByText("to approve"),
    );
    await look(alder, "clerk-home");
  });

  test("approves it by keyboard, and the browser stores nothing of it", async () => {
    await activate(part(alder, "Waiting for you").getByRole("link", { name: "Charge B-77" }));
    await assertInSightEverywhere(alder, alder.locator(".figures"), button(alder, "Approve"));
    await look(alder, "clerk-record");
    await activate(button(alder, "Approve"));

    const dialog = alder.getByRole("dialog");
    await dialog.getByRole("heading", { name: "Approve charge B-77 from Birch: 1,250.00 EUR" }).waitFor();
    const stored = [];
    await alder.route("**/v1/transactions*", async (route) => {
      stored.push(await alder.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }])));
      await route.continue();
    });
    await activate(dialog.getByRole("button", { name: "Sign", exact: true, disabled: false }));
    await part(alder, "History").getByText("Approved", { exact: true }).waitFor();
    await alder.unroute("**/v1/transactions*");
    assert.match(stored.join(), /Amend a private charge/);
    assert.doesNotMatch(stored.join(), /B-77|1,250/);

    await goTo(alder, "home");
    await part(alder, "Agreed, but not in your balance yet").getByText("1,250.00 EUR").waitFor();
    await goTo(birch, "home");
    await part(birch, "Recent changes").getByText("Charge B-77 was approved").waitFor();
  });

  test("reads why a settled charge cannot be cancelled, without its rule", async () => {
    await goTo(alder, "record/charge/A-1");
    const actions = alder.getByRole("group", { name: "Final actions" });
    await actions.getByText("You cannot cancel it now: A settled charge stays as it is").waitFor();
    assert.doesNotMatch(await actions.innerText(), /oldSelf/);
  });

  test("has seven columns, and chooses others", async () => {
    await goTo(alder, "records/charge");
    const table = part(alder, "Records");
    await assertInSightEverywhere(alder, table.getByRole("link", { name: "B-1" }));
    const headings = () => table.locator("thead th").allInnerTexts();
    assert.deepEqual(await headings(), ["Number", "Creditor", "Debtor", "Amount", "Value date", "Due", "Status"]);

    await activate(table.locator("summary"));
    await activate(table.getByRole("checkbox", { name: "Value date" }), "Space");
    await activate(table.getByRole("checkbox", { name: "Text" }), "Space");
    await look(alder, "clerk-columns");
    await alder.reload();
    await table.getByRole("cell", { name: "Timber" }).waitFor();
    assert.deepEqual(await headings(), ["Number", "Creditor", "Debtor", "Amount", "Due", "Text", "Status"]);
  });

  test("counts November by value date, or by time of booking", async () => {
    await goTo(birch, "balances/clearing/Birch/EUR");
    const statement = part(birch, "Statement");
    const closing = (figure) => statement.getByRole("definition").last().getByText(figure, { exact: true });
    await assertInSightEverywhere(birch, closing("449.50 EUR"));

    await birch.getByLabel("From value date").fill("2025-11-01");
    await birch.getByLabel("Through value date").fill("2025-11-30");
    await closing("749.50 EUR").waitFor();
    await statement.getByText("Nothing is reserved today.").waitFor();
    const days = await statement.locator("[data-column='Value date']").allInnerTexts();
    assert.deepEqual(days, days.toSorted());
    await look(birch, "clerk-statement");

    await button(statement, "Proof").click();
    const [file] = await Promise.all([
      birch.waitForEvent("download"),
      button(birch, "Download printable file").click(),
    ]);
    const page = Buffer.concat(await (await file.createReadStream()).toArray()).toString();
    assert.match(page, /Closing balance 749.50 EUR.*by value date.*number: B-1/s);
    await birch.keyboard.press("Escape");

    await activate(button(birch, "Count by time of booking instead"));
    await statement.getByText("By time of booking, through 2025-11-30.").waitFor();
    await closing("0.00 EUR").waitFor();
  });
});
