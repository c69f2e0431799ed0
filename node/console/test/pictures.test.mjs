// Takes the pictures of the manual in the food chain, and fails if it shows one that is not taken here. TEST_PICTURES is
// the directory to write to, such as node/docs/pictures.

import assert from "node:assert/strict";
import { readFile, readdir } from "node:fs/promises";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";

import { Ledger } from "minidlt";

import { launch, openByLink, shut, skip } from "./browser.mjs";
import { drop, sheetOf, startDemo, stopDemo, userOf } from "./demo.mjs";
import { assertNoErrors, button } from "./devices.mjs";
import { part } from "./people.mjs";

const output = process.env.TEST_PICTURES;
const manual = new URL("../../docs/", import.meta.url);

/** Adds to the demo's records a correction, a receipt, and what waits for the mill. */
async function seed() {
  const [farm, mill, bakery] = await Promise.all(
    ["farmer", "miller", "baker"].map((name) => Ledger.open(userOf(name))),
  );
  await farm.records("lot").set("L-0042", { kg: 510 });
  await mill.records("shipment").set("S-1", { status: "received" });
  await bakery.records("shipment").set("S-3", { status: "received" });
  const delays = [
    [farm, "S-2", "2026-08-08"],
    [bakery, "S-4", "2026-08-13"],
  ];
  for (const [ledger, key, dispatched] of delays)
    await ledger.propose(await ledger.records("shipment").draft(key, { dispatched }));
  await Promise.all([farm, mill, bakery].map((ledger) => ledger.close()));
}

describe("the pictures of the manual", { skip: skip || (!output && "TEST_PICTURES names no directory") }, () => {
  let browser;
  before(async () => {
    [browser] = await Promise.all([launch(), startDemo()]);
    await seed();
  });
  after(() => Promise.all([browser?.close(), stopDemo()]));

  const take = (name, user, screen, prepare, size) =>
    test(name, async () => {
      const page = await openByLink(browser, userOf(user), screen, { viewport: { width: 1200, height: 780, ...size } });
      await prepare(page);
      await page.waitForFunction(() => !document.querySelector(".loading"));
      await page.mouse.move(0, 0);
      await page.screenshot({ path: join(output, `${name}.png`) });
      assertNoErrors(page);
      await shut(page);
    });

  take("record", "farmer", "record/lot/L-0042", (page) => part(page, "Where it went").waitFor(), { height: 900 });
  take("table", "farmer", "records/lot/by/product", (page) => page.getByRole("img", { name: "Chart" }).waitFor());
  take("sheet", "farmer", "submit/lot", async (page) => {
    const lines = (await sheetOf("farm-lots-week-2.csv")).split("\n");
    const sheet = [lines[0], ...lines.slice(18, 24)].join("\n").replace(",510,", ",515,").replace(",430,", ",-430,");
    await drop(page, "week-2.csv", sheet);
    await button(page, "1 changed").waitFor();
  });
  take("inbox", "miller", "inbox", (page) => button(page, "Select all 2").click(), { width: 1400, height: 700 });

  test("are all that it shows", async () => {
    const pages = (await readdir(manual, { recursive: true })).filter((name) => name.endsWith(".md"));
    const texts = await Promise.all(pages.map((name) => readFile(new URL(name, manual), "utf8")));
    const shown = texts.flatMap((text) => [...text.matchAll(/\(\.\.\/pictures\/([^)]+)\)/g)].map(([, name]) => name));
    assert.deepEqual([...new Set(shown)].sort(), (await readdir(output)).sort());
  });
});
