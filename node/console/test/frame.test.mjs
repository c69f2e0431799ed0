// The menu and the rest of the frame around the screens.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Ledger } from "minidlt";

import { violations } from "./axe.mjs";
import { faultsOf, launch, open, shut, skip } from "./browser.mjs";
import { beside, fresh, setRecordType } from "./people.mjs";

const focused = (page) => page.evaluate(() => document.activeElement.getAttribute("aria-label"));

async function commitRecord() {
  const ledger = await Ledger.open(beside("trader"));
  await (await (await ledger.submit({ later: true })).committed()).receipt();
  await ledger.close();
}

describe("the frame", { skip }, () => {
  let browser;
  before(async () => (browser = await launch()));
  after(() => browser?.close());

  test("leads everywhere on a phone, and says where one is", async () => {
    const page = await open(browser, beside("admin"), "overview", { viewport: { width: 390, height: 800 } });
    const menu = page.getByRole("button", { name: "Menu, current page:" });
    assert.match(await menu.innerText(), /Overview/);
    assert.equal(await page.getByRole("link", { name: "Contracts" }).isVisible(), false);
    await menu.click();
    assert.deepEqual(await violations(page), []);
    await page.keyboard.press("Escape");
    await page.getByRole("link", { name: "Contracts" }).waitFor({ state: "hidden" });
    await menu.click();
    await page.getByRole("link", { name: "Contracts" }).click();
    await page.getByRole("heading", { name: "Contracts" }).waitFor();
    await page.getByRole("link", { name: "Contracts" }).waitFor({ state: "hidden" });
    assert.match(await menu.innerText(), /Contracts/);
    await page.evaluate(() => (location.hash = "#/nodes"));
    await page.getByRole("button", { name: "Menu, current page: Members" }).waitFor();
    await shut(page);
  });

  test("moves the focus and the title along, and has a way past the menu", async () => {
    const page = await open(browser, beside("admin"), "overview");
    await page.getByRole("heading", { name: "Overview" }).waitFor();
    await page.keyboard.press("Tab");
    await page.keyboard.press("Enter");
    assert.equal(await focused(page), "Overview");
    await page.getByRole("link", { name: "Policies" }).click();
    await page.waitForFunction(() => document.title === "Policies · minidlt");
    assert.equal(await focused(page), "Policies");
    await shut(page);
  });

  test("hides from a trader what is for admins", async () => {
    const page = await open(browser, beside("trader"), "operation");
    await page.getByText("You do not have access to this page.").waitFor();
    assert.equal(await page.getByRole("link", { name: "Maintenance" }).count(), 0);
    assert.equal(await page.getByRole("link", { name: "Submit" }).count(), 1);
    assert.deepEqual(faultsOf(page), []);
    await shut(page);
  });

  test("reads without the genesis, which can be large", async () => {
    const page = await open(browser, beside("admin"), "overview");
    let goOn;
    const held = new Promise((resolve) => (goOn = resolve));
    await page.route("**/v1/genesis", async (route) => {
      await held;
      await route.continue();
    });
    await page.reload();
    await page.getByText(/^The network is running/).waitFor();
    await page.getByRole("link", { name: "Policies" }).click();
    await page.getByText("Loading").waitFor();
    goOn();
    await page.getByRole("heading", { name: "Policies", exact: true }).waitFor();
    await shut(page);
  });

  test("leaves the node's connections to other windows while nobody sees it", async () => {
    const page = await open(browser, beside("admin"), "policies");
    const isProposals = (request) => new URL(request.url()).pathname === "/v1/proposals";
    const show = (isSeen) =>
      page.evaluate((isSeen) => {
        Object.defineProperty(document, "hidden", { configurable: true, value: !isSeen });
        document.dispatchEvent(new Event("visibilitychange"));
      }, isSeen);
    // There is no news, for however long the page waits for it.
    await page.route("**/v1/proposals?changes=*", () => undefined);
    const asked = page.waitForRequest("**/v1/proposals?changes=*");
    await page.reload();
    const waiting = await asked;
    await page.clock.install();
    const ended = page.waitForEvent("requestfailed", (request) => request === waiting);
    await show(false);
    await ended;
    const next = page.waitForRequest(isProposals);
    // Longer than the pause after an error.
    assert.equal(await Promise.race([next, page.clock.runFor(20_000)]), undefined);
    await show(true);
    await next;
    assert.deepEqual(faultsOf(page), []);
    await shut(page);
  });

  test("misses no change while it waits for the node's height", async () => {
    const page = await open(browser, beside("admin"), "home");
    await page.getByRole("heading", { name: "Home" }).waitFor();
    const name = fresh("late");
    let changes;
    await page.route("**/v1/status", async (route) => {
      // The record moves the change out of the blocks that the feed replays.
      await (changes ??= setRecordType({ name, schema: {} }).then(commitRecord));
      await route.continue();
    });
    await page.reload();
    await page.getByRole("navigation").getByRole("link", { name }).waitFor();
    await shut(page);
  });

  test("stays when a screen fails", async () => {
    const page = await open(browser, beside("admin"), "overview");
    await page.route("**/v1/activity", (route) => route.fulfill({ json: { every_s: 30, samples: [null] } }));
    await page.reload();
    await page.getByText("This page cannot be shown").waitFor();
    await page.getByRole("link", { name: "Policies" }).click();
    await page.getByRole("heading", { name: "Policies", exact: true }).waitFor();
    assert.equal(await page.locator("main").count(), 1);
    await shut(page);
  });
});
