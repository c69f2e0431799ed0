// Makes as many proposals for the admin as the argument says, and prints in milliseconds how long the inbox takes to open.
// TEST_USER names the trader of a network with one organisation.

import assert from "node:assert/strict";

import { Ledger } from "minidlt";

import { faultsOf, launch, open } from "./browser.mjs";
import { beside, directory } from "./people.mjs";

const count = Number(process.argv[2]);
const TRIES = 9;

const [admin, trader] = await Promise.all([Ledger.open(beside("admin")), Ledger.open(directory)]);
const type = {
  name: "handover",
  schema: {},
  policy: { organisation: admin.user.identity.organisation, role: "admin" },
};
await (await (await admin.send({ change: { set_record_type: type } })).committed()).receipt();
const records = Array.from({ length: count }, (_, lot) => ({ lot, kg: 400 + (lot % 90), to: "Retailer" }));
const onProgress = (done) => done % 1000 === 0 && console.error(`${done} of ${count} proposed`);
for (const { error } of await trader.proposeAll(type.name, records, { per: "row", onProgress })) assert.ifError(error);

async function median(measure) {
  const times = [];
  while (times.length < TRIES) times.push(await measure());
  return Math.round(times.sort((one, other) => one - other)[TRIES >> 1]);
}

const answerMs = await median(async () => {
  const began = performance.now();
  const { counts } = await admin.proposalPage({ folder: "asks_you", limit: 50 });
  assert.equal(counts.asks_you, count);
  return performance.now() - began;
});
console.log(`inbox_answer_ms ${answerMs}`);

/** Runs in the page: notes when the first picture with a proposal is drawn, counted from the navigation. */
function watch() {
  globalThis.shown = new Promise((resolve) => {
    const drawn = () => requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
    new MutationObserver(() => document.querySelector("[data-id]") && drawn()).observe(document, {
      childList: true,
      subtree: true,
    });
  });
}

const browser = await launch();
const page = await open(browser, beside("admin"), "inbox");
// From here on the page is the one that the node holds, and the browser keeps it as it would.
await page.context().unrouteAll({ behavior: "wait" });
await page.addInitScript(watch);
const address = page.url();
const shownMs = await median(async () => {
  await page.goto("about:blank");
  await page.goto(address);
  await page.locator("[data-id]").first().waitFor();
  return page.evaluate(() => globalThis.shown);
});
console.log(`inbox_shown_ms ${shownMs}`);
assert.deepEqual(faultsOf(page), []);
await Promise.all([browser.close(), admin.close(), trader.close()]);
