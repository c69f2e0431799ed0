// A table's numbers and totals, its columns on a phone, and a menu with more types than fit.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Ledger } from "minidlt";

import { faultsOf, launch, open, shut, skip } from "./browser.mjs";
import { TRADER, change, createNetwork, removeNetwork } from "./single-node.mjs";

// It needs the user that single-node.mjs names.
const { look, part, rendered } = await import("./people.mjs");

const money = { type: "number", "x-unit": "EUR" };
const properties = {
  number: { title: "Number", type: "string" },
  buyer: { title: "Buyer", type: "string" },
  year: { title: "Year", type: "integer" },
  silo: { title: "Silo", type: "integer", "x-number": "identifier" },
  quantity: { title: "Quantity", type: "integer" },
  price: { title: "Price", ...money },
  total: { title: "Total", ...money },
  status: { title: "Status", enum: ["issued", "approved"] },
};
const sale = { buyer: "Northern Mills", year: 2026, silo: 1200, quantity: 5000, price: 25, total: 125000 };
const sales = ["S-1", "S-2026-NORTH-0000002"].map((number) => ({ ...sale, number, status: "approved" }));

describe("the layout of tables and of the menu", { skip }, () => {
  let browser, page;
  before(async () => {
    await createNetwork();
    const schema = { properties, "x-order": Object.keys(properties) };
    await change({ set_record_type: { name: "sale", schema, keyed: { key: ["number"] } } });
    const ledger = await Ledger.open(TRADER);
    await ledger.records("sale").load(sales);
    await ledger.close();
    browser = await launch();
    page = await open(browser, TRADER, "records/sale");
    await page.getByRole("link", { name: "S-1" }).waitFor();
  });
  after(async () => {
    if (page) await shut(page);
    await Promise.all([browser?.close(), removeNetwork()]);
    assert.deepEqual(faultsOf(page), []);
  });

  test("a year is shown plainly, and a price has a total only on request", async () => {
    const totals = part(page, "Totals").getByRole("definition");
    await totals.first().waitFor();
    assert.deepEqual(await totals.allInnerTexts(), ["2", "10,000", "250,000.00 EUR"]);
    assert.match(await page.getByRole("row", { name: "S-1" }).innerText(), /2026\s+1200\s+5,000/);
    await page.getByText("More totals").click();
    await page.getByRole("checkbox", { name: "Price" }).check();
    await look(page, "more-totals");
    await page.reload();
    await totals.getByText("50.00 EUR", { exact: true }).waitFor();
  });

  test("a phone shows the key, the amount and the status without scrolling sideways", async () => {
    await page.setViewportSize({ width: 375, height: 700 });
    await rendered(page);
    const headings = part(page, "Records").locator("thead th");
    assert.deepEqual(await headings.allInnerTexts(), ["Number", "Total", "Status"]);
    const clipped = (frames) => frames.filter((frame) => frame.scrollWidth > frame.clientWidth).length;
    assert.equal(await page.locator("html, .table, th, td").evaluateAll(clipped), 0);
    await look(page, "phone");
  });

  test("the menu offers the types that do not fit", async () => {
    await page.setViewportSize({ width: 1280, height: 720 });
    await rendered(page);
    const types = page.getByRole("navigation").getByRole("group", { name: "Records" });
    assert.equal(await types.getByRole("button").count(), 0);
    const names = Array.from({ length: 12 }, (_, at) => `type-${at}`);
    await Promise.all(names.map((name) => change({ set_record_type: { name, schema: {} } })));
    const expand = types.getByRole("button", { name: "All 14 types" });
    await expand.waitFor();
    await look(page, "menu-collapsed");
    await expand.click();
    await types.getByRole("button", { name: "Fewer types" }).waitFor();
    assert.equal(await types.locator(".list").evaluate((list) => list.scrollHeight - list.clientHeight), 0);
    await look(page, "menu-expanded");
  });
});
