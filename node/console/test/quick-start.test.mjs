// The first link that a new user opens.

import assert from "node:assert/strict";
import { test } from "node:test";

import { launch, skip } from "./browser.mjs";
import { startDemo, stopDemo } from "./demo.mjs";
import { button, closeDevices, device } from "./devices.mjs";
import { assertInSight, look, part, tabTo } from "./people.mjs";

test("the demo's link shows the trades, the nodes and their blocks", { skip }, async (t) => {
  const browser = await launch();
  t.after(() => closeDevices().finally(() => Promise.all([browser.close(), stopDemo()])));
  const page = await device(browser, await startDemo(null));
  await button(page, "Not now").click();

  const nodes = page.getByRole("list", { name: "Nodes" }).getByRole("listitem");
  await nodes
    .filter({ hasText: /block \d+$/ })
    .nth(3)
    .waitFor();
  await part(page, "Totals").getByRole("definition").getByText("560", { exact: true }).waitFor();
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 720 });
    await assertInSight(nodes.last());
    await assertInSight(part(page, "Records").locator("tbody tr").first());
  }
  await look(page, "quick-start");

  // The trader only submits records.
  assert.equal(await page.getByRole("link", { name: "Policies" }).count(), 0);
  await tabTo(page.getByRole("button", { name: "Network" }));
  await page.keyboard.press("Enter");
  await page.getByRole("link", { name: "Policies" }).waitFor();
});
