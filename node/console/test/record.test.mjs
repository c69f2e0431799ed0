// Home, the search and the pages of records, in the network of the food chain, with a user `auditor` besides.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";

import { Ledger, edits, verifyRecord } from "minidlt";

import { launch, skip, unlessLong } from "./browser.mjs";
import { beside, fresh, look, pagesOf, part, sign, spread } from "./people.mjs";

const MARKUP = "<img src=x onerror=alert(1)>";
const lot = (number, more) => ({ number, product: "oats", kg: 500, made: "2026-08-03", ...more });
const shipment = (number, from, to, lots) => ({ number, from, to, lots, dispatched: "2026-08-07", status: "packed" });
const button = (page, name) => page.getByRole("button", { name, exact: true });
const heading = (page, name) => page.getByRole("heading", { name, exact: true }).waitFor();

/** The rows of one of the example's sheets. */
async function sheet(name) {
  const text = await readFile(new URL(`../../samples/food/${name}.csv`, import.meta.url), "utf8");
  const [fields, ...lines] = text
    .trim()
    .split("\n")
    .map((line) => line.split(","));
  const read = (field, cell) =>
    field === "kg" ? Number(cell) : /^(lots|made_from)$/.test(field) ? cell.split(";") : cell;
  return lines.map((cells) => Object.fromEntries(fields.map((field, at) => [field, read(field, cells[at])])));
}

describe("the pages of records", { skip }, () => {
  let browser, people, farm, mill, bakery;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    [farm, mill, bakery] = await Promise.all(["farmer", "miller", "baker"].map((name) => Ledger.open(beside(name))));
    for (const [name, ledger] of Object.entries({ farm, mill, bakery })) {
      await ledger.records("lot").load(await sheet(`${name}-lots`));
      await ledger.records("shipment").load(await sheet(`${name}-shipments`));
      await spread(ledger, "miller", "baker", "auditor");
    }
  });
  after(async () => {
    await people.leave().finally(() => Promise.all([farm, mill, bakery, browser].map((one) => one.close())));
  });

  async function search(name, text) {
    const page = await people.show(name, "search");
    await heading(page, "Search");
    await page.keyboard.press("/");
    await page.keyboard.insertText(text);
    await page.keyboard.press("Enter");
    return page;
  }

  test("a recall is followed from a key to its shops, by keyboard", async () => {
    const page = await search("auditor", "l-0042");
    await heading(page, "Lot L-0042");
    const went = part(page, "Where it went");
    await went.waitFor();
    assert.deepEqual(await went.getByRole("term").allInnerTexts(), ["Mill", "Bakery", "Shop"]);
    assert.match(await went.getByRole("definition").last().innerText(), /^Shipment S-5\s+packed\s*$/);
    assert.deepEqual(await page.getByRole("group", { name: "Actions" }).locator("a, button").allInnerTexts(), [
      "Prove",
    ]);
    await look(page, "record-lot");
    await page.getByRole("link", { name: "Lot, B-1, Bakery" }).press("Enter");
    await heading(page, "Lot B-1");
    await part(page, "Where it came from").getByRole("link", { name: "L-0037" }).waitFor();
    await page.emulateMedia({ colorScheme: "dark" });
    await look(page, "record-dark");
    await page.emulateMedia({ colorScheme: "light" });
    await page.goBack();
    await page.goBack();
    await part(page, "By value").getByRole("link", { name: "Shipment S-1" }).waitFor();
    await page.getByText(/^Searching/).waitFor({ state: "detached" });
    assert.match(page.url(), /#\/search\/l-0042$/);
    await look(page, "search-key");
    await people.show("auditor", "nowhere");
    await part(page, "Recent changes").getByRole("listitem").first().waitFor();
    assert.equal(await part(page, "Waiting for you").count(), 0);
    await look(page, "home-auditor");
  });

  test("a shipment waits at its receiver's home, and is received with one button", async () => {
    const number = fresh("S");
    const page = await people.show("baker", "");
    const waiting = part(page, "Waiting for you");
    await waiting.getByRole("link", { name: "Shipment S-3" }).waitFor();
    await mill.records("shipment").load([shipment(number, "Mill", "Bakery", ["F-3"])]);
    await waiting.getByRole("link", { name: number }).waitFor();
    assert.equal(await waiting.getByRole("link", { name: /^Shipment S-[1256]$/ }).count(), 0);
    await look(page, "home");
    await waiting.getByRole("link", { name: number }).click();
    await button(page, "Mark as received").waitFor();
    await look(page, "record-shipment");
    await button(page, "Mark as received").click();
    await sign(page, "baker");
    const last = part(page, "History").getByRole("listitem").filter({ hasText: "Marked as received" });
    assert.match(await last.innerText(), /Status\s+packed\s+→\s+received\s+Revision 2, signed by baker@Bakery/);
    assert.equal(await page.getByRole("button", { name: "received" }).count(), 0);

    await button(page, "Prove").click();
    await page.getByText(/This proof is valid.*was at revision 2/).waitFor();
    await look(page, "record-proof");
    const [saved] = await Promise.all([page.waitForEvent("download"), button(page, "Download proof").click()]);
    const { record } = await verifyRecord(await readFile(await saved.path(), "utf8"), mill.user.genesis);
    assert.deepEqual([record.key, record.content.status], [number, "received"]);
    await page.keyboard.press("Escape");
    await people.show("baker", "home");
    await part(page, "Recent changes")
      .getByRole("listitem")
      .filter({ hasText: new RegExp(`^Shipment ${number} was marked as received\\s*Status: packed → received`) })
      .waitFor();
    await waiting.getByRole("link", { name: "Shipment S-3" }).waitFor();
    assert.equal(await waiting.getByRole("link", { name: number }).count(), 0);
  });

  test("a step that was just taken is not shown on the next screen, however slow the node is", async () => {
    const number = fresh("S");
    await mill.records("shipment").load([shipment(number, "Mill", "Bakery", ["F-3"])]);
    const page = await people.show("baker", "inbox");
    await part(page, "Next steps").getByRole("link", { name: number }).waitFor();
    let answer;
    const answered = new Promise((resolve) => (answer = resolve));
    await page.route("**/v1/inbox?*", (route) => answered.then(() => route.continue()));
    const waiting = part(page, "Waiting for you");
    try {
      await bakery.records("shipment").set(number, { status: "received" });
      await people.show("baker", "home");
      await waiting.locator("ul").waitFor({ state: "attached" });
      assert.equal(await waiting.getByRole("link", { name: number }).count(), 0);
    } finally {
      answer();
      await page.unrouteAll({ behavior: "wait" });
    }
    await waiting.getByRole("link", { name: "Shipment S-3" }).waitFor();
  });

  for (const holders of [undefined, ["Mill", "Bakery"]]) {
    test(`what needs others becomes a proposal, of a ${holders ? "private" : "public"} record`, async () => {
      const number = fresh("S");
      const records = mill.records("shipment", holders && { privateTo: holders });
      const attachments = [new File(["dry"], "note.txt")];
      await records.load([shipment(number, "Mill", "Bakery", ["F-3"])], { attachments });
      const other = await people.show("baker", "home");
      const duty = part(other, "Waiting for you").getByRole("link", { name: `Shipment ${number}`, exact: true });
      await duty.waitFor();
      const page = await search("miller", number);
      await page.getByText("“received” needs a submitter of Bakery.").waitFor();
      await button(page, "Propose as received").click();
      await page.getByRole("dialog").getByText("so it becomes a proposal").waitFor();
      await sign(page, "miller");
      await page.getByText("is waiting for a submitter of Bakery").waitFor();
      await look(page, `record-proposed-${holders ? "private" : "public"}`);

      await part(other, "Waiting for you")
        .getByRole("link", { name: /^Mark .* as received/ })
        .click();
      await other.getByRole("navigation", { name: "Pages of records" }).getByRole("link", { name: number }).click();
      await other.getByRole("link", { name: "Open the proposal" }).click();
      await button(other, "Read and sign").click();
      await sign(other, "baker");
      await part(page, "History").getByText("signed by miller@Mill and baker@Bakery").waitFor();
      const download = part(page, "Documents").getByRole("button");
      const [saved] = await Promise.all([page.waitForEvent("download"), download.click()]);
      assert.equal(await readFile(await saved.path(), "utf8"), "dry");

      await button(page, "Cancel record").click();
      await sign(page, "miller");
      const [{ id }] = await mill.proposals({ folder: "yours" });
      await part(await people.show("baker", "home"), "Waiting for you")
        .getByRole("link", { name: /^Cancel / })
        .waitFor();
      await part(other, "Waiting for you").getByRole("link", { name: "Shipment S-3" }).waitFor();
      assert.equal(await duty.count(), 0);
      await bakery.decline(id, "We have it");
      await part(page, "Fields").getByRole("link", { name: "F-3" }).click();
      await heading(page, "Lot F-3");
      await people.show("miller", "home");
      await part(page, "Your proposals").getByRole("listitem").first().getByText("declined", { exact: true }).waitFor();
      await look(page, "home-proposals");
      if (!holders) return;
      const outsider = await people.show("auditor", `record/shipment/${number}@Mill/Bakery,Mill`);
      await outsider.getByText(/^Could not load the record/).waitFor();
    });
  }

  test("an amendment and a cancellation are in the history, and the ledger leads there", async () => {
    const number = `${fresh("L")}/${MARKUP}`;
    const lots = mill.records("lot");
    await lots.load([lot(number)]);
    await lots.set(number, { kg: 1480.5 });
    const page = await people.show("miller", "ledger");
    await page.getByRole("link", { name: "kg 500 → 1480.5" }).first().click();
    await heading(page, `Lot ${number}`);
    const amend = await page.getByRole("link", { name: "Amend" }).getAttribute("href");
    assert.equal(amend, `#/submit/lot/amend/${encodeURIComponent(`${number}@Mill`)}`);
    await button(page, "Cancel record").click();
    await sign(page, "miller");
    await part(page, "History").getByText("Cancelled").waitFor();
    assert.match(
      await part(page, "History").innerText(),
      /Cancelled.*Amended.*Weight \(kg\)\s+500\s+→\s+1,480.5.*Created/s,
    );
    assert.equal(await page.getByRole("link", { name: "Amend" }).count(), 0);
    await look(page, "record-cancelled");
  });

  test("a recall misses no owner, and says that private records are not followed", async () => {
    const [grain, bread] = [fresh("grain"), fresh("bread")];
    await mill.records("lot").load([lot(grain)]);
    await spread(mill, "baker");
    await bakery.records("lot").load([lot(bread, { product: "Farm", made_from: [grain] })]);
    await spread(bakery, "miller");
    const page = await people.show("miller", `record/lot/${grain}`);
    await part(page, "Where it went").waitFor();
    assert.deepEqual(await part(page, "Where it went").getByRole("term").allInnerTexts(), ["Farm", "Bakery"]);
    assert.match(await part(page, "Links").innerText(), /Private records are not followed/);
  });

  test("many linked records are grouped, also on a phone, and the words name all", async () => {
    const [root, last] = [fresh("G"), unlessLong ? 14 : 149];
    const numbers = Array.from({ length: last + 1 }, (_, at) => `${root}.${at}`);
    const made = numbers.map((number) => edits.create("lot", lot(number, { made_from: [root] })));
    await mill.revise([edits.create("lot", lot(root)), ...made]);
    const to = (at) => (at === last ? "Shop" : "Farm");
    const shipments = numbers.map((number, at) => shipment(number, "Mill", to(at), [number]));
    await mill.records("shipment").load(shipments, { publicOnly: true });
    const page = await people.show("miller", `record/lot/${root}`);
    await part(page, "Where it went").getByRole("definition").last().getByRole("link").first().waitFor();
    assert.deepEqual((await part(page, "Where it went").getByRole("term").allInnerTexts()).sort(), [
      "Farm",
      "Mill",
      "Shop",
    ]);
    await page.getByRole("button", { name: `Shipment, ${last} records, To: Farm` }).press("Enter");
    await part(page, "Records in the group").getByText(`1 to 10 of ${last}`).waitFor();
    await look(page, "record-many");
    const size = page.viewportSize();
    await page.setViewportSize({ width: 390, height: 800 });
    await page.getByText("Rows with more than 3 are").waitFor();
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
    await page.getByRole("link", { name: `Shipment, ${root}.${last}, To: Shop` }).click();
    await heading(page, `Shipment ${root}.${last}`);
    await page.setViewportSize(size);
  });

  test("the search finds beginnings of keys, values, names and ids", async () => {
    const page = await search("miller", "L-004");
    await part(page, "By key").getByRole("link", { name: "Lot L-0049" }).waitFor();
    await search("miller", "rye FLOUR");
    await part(page, "By value").getByRole("link", { name: "Lot F-2" }).waitFor();
    await search("miller", "bake");
    await part(page, "By name or id").getByRole("link", { name: "baker@Bakery" }).waitFor();
    await part(page, "By value").waitFor();
    await look(page, "search-name");
    await mill.setDisplayName("miller@Mill", "Night shift");
    await page.reload();
    await search("miller", "night shift");
    await page.waitForURL(/#\/users\/miller%40Mill$/);
    await mill.setDisplayName("miller@Mill", null);

    const { transaction, height } = await mill.records("lot").get("F-1");
    const { value: block } = await mill.blocks({ start: height }).next();
    const { id } = await mill.propose({ revise: [edits.cancel(await mill.records("lot").get("L-0050"))] });
    const places = {
      [transaction]: `transaction/${transaction}`,
      [block.hash]: `ledger/block/${height}`,
      [id]: `inbox/${id}`,
    };
    for (const [whole, place] of Object.entries(places)) {
      await search("miller", whole.slice(0, 12));
      await part(page, "By name or id").locator(`a[href="#/${place}"]`).waitFor();
      await search("miller", whole);
      await page.waitForURL(new RegExp(`#/${place}$`));
    }
    await mill.withdraw(id);
  });

  test("the search reads further on request", { skip: unlessLong }, async () => {
    const page = await people.show("miller", "search");
    // The last of 1,001 is beyond what the page reads at first.
    const [start, product, kg] = [fresh("Z"), fresh("spelt"), Date.now()];
    const filler = Array.from({ length: 1000 }, (_, at) => lot(`${start}.${at}`));
    await mill.records("lot").load([...filler, lot(`${start}.last`, { product, kg })]);
    const hit = part(page, "By value").getByRole("link", { name: `${start}.last` });
    await search("miller", String(kg));
    await hit.waitFor();
    await search("miller", product);
    await page.getByText(/^There may be more in .*the records of Lot \(1,000 read\)/).waitFor();
    assert.equal(await hit.count(), 0);
    await look(page, "search-further");
    await button(page, "Search further").click();
    await hit.waitFor();
  });
});
