// Checks every screen by the rules of WCAG, and that it fits the window.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Ledger } from "minidlt";

import { violations } from "./axe.mjs";
import { launch, skip, unlessLong } from "./browser.mjs";
import { beside, pagesOf, rendered } from "./people.mjs";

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
const WIDTHS = [1280, 390];
const VARIANTS = ["light", "dark"].flatMap((colorScheme) => WIDTHS.map((width) => ({ colorScheme, width })));

describe("every screen is accessible", { skip }, () => {
  let browser, people;
  const names = {};
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    const ledger = await Ledger.open(beside("admin"));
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
  after(() => people.leave().finally(() => browser.close()));

  for (const [at, screen] of SCREENS.entries()) {
    test(screen, async () => {
      const page = await people.show(
        "admin",
        screen.replace(/[A-Z]+$/, (name) => names[name]),
      );
      await page.locator("main h1").first().waitFor();
      await page.waitForFunction(() => !document.querySelector(".loading"));
      for (const width of WIDTHS) {
        await page.setViewportSize({ width, height: 850 });
        await rendered(page);
        const over = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
        assert.ok(over <= 0, `it is ${over} px wider than ${width} px`);
        // The screens share their styles, so outside the long run they take turns with the variants.
        const variants = unlessLong ? [VARIANTS[at % VARIANTS.length]] : VARIANTS;
        for (const { colorScheme } of variants.filter((variant) => variant.width === width)) {
          await page.emulateMedia({ colorScheme });
          assert.deepEqual(await violations(page), [], `${colorScheme}, ${width} px`);
        }
      }
    });
  }
});
