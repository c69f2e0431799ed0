// Looks for what keeps people from using the console, on every screen, in light and dark: contrast, names, roles, order.
// Uses a running network as the user whose directory TEST_USER names, best an admin: network/users/admin.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Ledger } from "minidlt";

import { violations } from "./axe.mjs";
import { faultsOf, launch, shut, open, skip } from "./browser.mjs";
import { directory } from "./people.mjs";

const SCREENS = [
  "home",
  "search/org",
  "overview",
  "ledger",
  "ledger/1",
  "transaction/ID",
  "transaction/NOBODYS",
  "submit",
  "inbox",
  "users",
  "users/USER",
  "nodes",
  "nodes/NODE",
  "organisations",
  "organisations/ORGANISATION",
  "policies",
  "policies/users",
  "record-types",
  "contracts",
  "key",
  "operation",
];
const NOBODYS = "0".repeat(64);
const WIDTHS = { large: 1280, small: 390 };

describe("every screen is accessible", { skip }, () => {
  let browser;
  const names = {};
  before(async () => {
    browser = await launch();
    const ledger = await Ledger.open(directory);
    const { name, organisation } = ledger.user.identity;
    const { node } = await ledger.status();
    const { value: found } = await ledger.transactions({ newest: true }).next();
    names.USER = `${name}@${organisation}`;
    names.NODE = `${node.name}@${node.organisation}`;
    names.ORGANISATION = organisation;
    // One that is not there is shown, too.
    names.ID = found?.transaction.id ?? NOBODYS;
    names.NOBODYS = NOBODYS;
    await ledger.close();
  });
  after(() => browser?.close());

  for (const colorScheme of ["light", "dark"]) {
    for (const [size, width] of Object.entries(WIDTHS)) {
      test(`${colorScheme}, ${size}`, async (context) => {
        const options = { colorScheme, viewport: { width, height: 850 }, reducedMotion: "reduce" };
        const page = await open(browser, directory, "", options);
        for (const screen of SCREENS) {
          await context.test(screen, async () => {
            const address = screen.replace(/[A-Z]+$/, (name) => names[name]);
            await go(page, address);
            assert.deepEqual(await violations(page), []);
            assert.deepEqual(faultsOf(page), []);
            const over = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
            assert.ok(over <= 0, `it is ${over} px wider than the window`);
          });
        }
        await shut(page);
      });
    }
  }
});

/** Shows the screen of this address, with all that it fetches. */
async function go(page, address) {
  await page.evaluate(async (address) => {
    const drawn = new Promise((resolve) => {
      // The next frame shows the new screen.
      addEventListener("hashchange", () => requestAnimationFrame(() => requestAnimationFrame(resolve)), { once: true });
    });
    location.hash = `#/${address}`;
    await drawn;
  }, address);
  await page.locator("main h1").first().waitFor();
  await page.waitForFunction(() => !document.querySelector(".loading"));
}
