// A week in the food chain, from the link that the demo prints. No browser has a certificate.

import assert from "node:assert/strict";
import { test } from "node:test";

import { launch, skip } from "./browser.mjs";
import { drop, linkOf, sheetOf, startDemo, stopDemo } from "./demo.mjs";
import {
  button,
  device,
  heading,
  invite,
  isIn,
  join,
  persistentDevice,
  closeDevices,
  restartBrowser,
  signDialog,
} from "./devices.mjs";
import { look, part } from "./people.mjs";

const SAMPLES = `Sample no.,Lot,Taken on,Moisture (%)
M-1,L-0040,2026-08-08,13.5
M-2,L-0042,2026-08-08,17.25
M-3,L-0042,2026-08-09,17
`;

const link = (within, name) => within.getByRole("link", { name, exact: true });
const choose = (page, entry) => page.getByRole("navigation").getByRole("link", { name: entry }).first().click();
const verdict = (page, words) => page.getByRole("group", { name: "Comparison" }).filter({ hasText: words }).waitFor();
const total = (page, figure) =>
  part(page, "Totals").getByRole("definition").getByText(figure, { exact: true }).waitFor();

async function search(page, text) {
  await page.getByRole("searchbox").fill(text);
  await page.keyboard.press("Enter");
}

test("people work on the food chain without a certificate or a terminal", { skip }, async (t) => {
  const browser = await launch();
  t.after(() => closeDevices().finally(() => Promise.all([browser.close(), stopDemo()])));
  const farmer = await device(browser, await startDemo());
  const [miller, baker, grocer] = await Promise.all(
    ["miller", "baker", "grocer"].map(async (name) => device(browser, await linkOf(name))),
  );

  // The farm's admin invites a clerk, who enters a lot.
  await part(farmer, "Recent changes").getByRole("listitem").first().waitFor();
  await look(farmer, "story-home");
  let clerk = await persistentDevice(await invite(farmer, "clerk"));
  await join(farmer, clerk, "clerk");
  await choose(clerk, "Lot");
  await total(clerk, "26");
  await link(clerk, "New record").click();
  const lot = { Number: "L-0100", Product: "oats", "Weight (kg)": "350", "Made on": "2026-09-01" };
  for (const [title, text] of Object.entries(lot)) await clerk.getByLabel(title, { exact: true }).fill(text);
  await button(clerk, "Check and sign").click();
  await signDialog(clerk);
  await clerk.getByText("1 created.").waitFor();

  // The next morning, the clerk loads the week's sheet, and then once more.
  clerk = await restartBrowser(clerk);
  await button(clerk, "Sign in with a passkey").click();
  await isIn(clerk, "clerk");
  await choose(clerk, "Lot");
  await link(clerk, "Load a sheet").click();
  const week = await sheetOf("farm-lots-week-2.csv");
  await drop(clerk, "week-2.csv", week);
  await verdict(clerk, /^10 new0 changed20 unchanged/);
  await button(clerk, "Sign and submit").click();
  await signDialog(clerk);
  await clerk.getByText("10 created, 20 skipped.").waitFor();
  await button(clerk, "Submit more").click();
  await drop(clerk, "week-2.csv", week);
  await verdict(clerk, /^0 new0 changed30 unchanged/);

  // A weight was wrong.
  await search(clerk, "L-0042");
  await link(clerk, "Amend").click();
  await clerk.getByLabel("Weight (kg)").fill("510");
  await button(clerk, "Check and sign").click();
  await clerk.getByRole("dialog").waitFor();
  await look(clerk, "story-amend-consent");
  await signDialog(clerk);
  await part(clerk, "History").getByText("Revision 2, signed by clerk@Farm").waitFor();

  // The mill receives the shipment.
  await link(part(miller, "Waiting for you"), "Shipment S-1").waitFor();
  await look(miller, "story-miller-home");
  await link(part(miller, "Waiting for you"), "Shipment S-1").click();
  await button(miller, "Mark as received").click();
  await signDialog(miller);
  await part(miller, "History").getByText("Revision 2, signed by miller@Mill").waitFor();

  // The lot is spoilt, and the clerk follows it to the shop.
  const went = part(clerk, "Where it went");
  await went.getByText("received").waitFor();
  assert.deepEqual(await went.getByRole("term").allInnerTexts(), ["Mill", "Bakery", "Shop"]);
  await look(clerk, "story-recall");
  await link(went.getByRole("definition").last(), "S-5").click();
  await link(part(clerk, "Fields"), "B-1").waitFor();

  // How much wheat has the farm made?
  await choose(clerk, "Lot");
  await clerk.getByRole("search", { name: "Filters" }).getByRole("button", { name: "Owner" }).click();
  await clerk.getByRole("form", { name: "Filter: Owner" }).getByRole("combobox").selectOption("Farm");
  await button(clerk, "Apply").click();
  await clerk.getByLabel("Group totals").selectOption("By Product");
  const wheat = [...week.matchAll(/,wheat,(\d+)/g)].reduce((sum, [, kg]) => sum + Number(kg), 510 - 480);
  await part(clerk, "Totals")
    .getByRole("row", { name: `wheat 23 ${wheat.toLocaleString("en")}` })
    .waitFor();
  await look(clerk, "story-totals");

  // The farm proposes a type for its samples. Two others agree, and the clerk loads them.
  await choose(farmer, "Record types");
  await button(farmer, "Create a record type").click();
  await drop(farmer, "samples.csv", SAMPLES);
  await farmer.getByText("samples.csv matches this type").waitFor();
  await farmer.getByLabel("Menu label").fill("Sample");
  await farmer.getByRole("form").getByRole("button", { name: "Create", exact: true }).click();
  await signDialog(farmer);
  for (const admin of [baker, grocer]) {
    await part(admin, "Waiting for you").getByRole("link", { name: "Create record type" }).click();
    await button(admin, "Read and sign").click();
    await signDialog(admin);
  }
  await choose(clerk, "Sample");
  await heading(clerk, "Sample").waitFor();
  await link(clerk, "Load a sheet").click();
  await drop(clerk, "samples.csv", SAMPLES);
  await verdict(clerk, /^3 new/);
  await button(clerk, "Sign and submit").click();
  await signDialog(clerk);
  await clerk.getByText("3 created.").waitFor();
  await choose(clerk, "Home");
  await part(clerk, "Recent changes").getByText("M-1").waitFor();
  await look(clerk, "story-end");
});
