// The table of a record type in a running network: filters, totals, workbooks, and the menu that leads there.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { inflateRawSync } from "node:zlib";

import { Ledger } from "minidlt";

import { faultsOf, launch, open, shut, skip, unlessLong } from "./browser.mjs";
import { beside, directory, fresh, look, pagesOf, part, setRecordType } from "./people.mjs";

const [CRATE, ODD, WEIGHING] = [fresh("crate"), fresh("odd"), fresh("weighing")];
const SALE = fresh("sale");
const MARKUP = "<img src=x onerror=alert(1)>";

const text = { type: "string" };
const TYPES = [
  {
    name: CRATE,
    schema: {
      title: `Fruit ${CRATE}`,
      properties: {
        number: { ...text, title: "Crate no." },
        fruit: { ...text, title: "Fruit" },
        kg: { type: "number", title: "Weight" },
        picked: { ...text, format: "date", title: "Picked" },
        grade: { enum: ["A", "B"], title: "Grade" },
        from: { type: "array", items: text, title: "Filled from" },
      },
      "x-order": ["number", "picked", "kg", "fruit", "grade", "from"],
    },
    keyed: { key: ["number"], references: { from: CRATE } },
  },
  {
    name: ODD,
    schema: {
      properties: {
        id: { type: "integer" },
        note: { type: ["string", "null"], title: "Same" },
        count: { type: "number", title: "Same" },
        day: { ...text, format: "date", title: "ID" },
        at: { ...text, format: "date-time" },
        tags: { type: "array", items: text },
        place: { type: "object", properties: { zip: text, open: { type: "boolean" } } },
        any: {},
      },
    },
    keyed: { key: ["id"] },
  },
  {
    name: SALE,
    schema: { properties: { id: text, sold: { ...text, format: "date-time" }, price: { ...text, format: "decimal" } } },
    keyed: { key: ["id"], fixed: ["sold"] },
  },
  { name: WEIGHING, schema: { properties: { scale: text, grams: { type: "integer" } } } },
];

// As floats, their weights do not add up to 132.
const crates = Array.from({ length: 120 }, (_, at) => ({
  number: `C-${100 + at}`,
  fruit: at === 1 ? MARKUP : ["apple", "pineapple", "pear"][at % 3],
  kg: at % 2 === 0 ? 0.1 : 2.1,
  picked: at < 40 ? "2026-01-31" : "2026-03-01",
  grade: at < 100 ? "A" : "B",
  ...(at === 2 && { from: ["C-100"] }),
}));

const notes = ["=1+1", "007", " x ", '"a"', "null", null, "", "a\r\nb\u0007_x0007_", "<&>😀\uffff", "true", "[1]", "1"];
const odds = [
  ...notes.map((note) => ({ note, any: note, unnamed: note })),
  ...["1,5", "TRUE", "2024-01-31", [1], { a: 1 }].map((any) => ({ any, unnamed: any })),
  ...[2n ** 63n + 1n, 2n ** 63n + 2n, 0.1, -1e-7].map((count) => ({ count, any: count })),
  ...[[], ["a", "b"], ["a, b"], ["[", ""], ["null"]].map((tags) => ({ tags, any: tags })),
  { day: "2024-02-29", at: "2024-02-29T23:30:00.50+01:00", place: { zip: "01", open: false }, any: true, more: "7" },
  { day: "1900-01-05", more: 7 },
].map((content, id) => ({ id, ...content }));

const rowsOf = (page) => part(page, "Records").locator("tbody tr");
const cellsOf = (row) => row.locator("th, td").allInnerTexts();

/** Waits until the totals have these figures. */
const totalsAre = (page, ...figures) =>
  page.waitForFunction(
    (wanted) =>
      [...document.querySelectorAll(".totals[aria-busy=false] dd")].map((one) => one.innerText).join(" ") === wanted,
    figures.join(" "),
  );

async function filter(page, title, fill) {
  await page.getByRole("search", { name: "Filters" }).getByRole("button", { name: title }).click();
  const form = page.getByRole("form", { name: `Filter: ${title}` });
  await fill(form);
  await form.getByRole("button", { name: "Apply" }).click();
}

async function download(page, button) {
  const [file] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: button }).click()]);
  return { name: file.suggestedFilename(), mimeType: "application/zip", buffer: await readFile(await file.path()) };
}

/** The sheet is the last file of the archive, and its bytes follow its name. */
function sheetOf({ buffer }) {
  const name = "xl/worksheets/sheet1.xml";
  return inflateRawSync(buffer.subarray(buffer.indexOf(name) + name.length)).toString();
}

describe("the table of a record type", { skip }, () => {
  let browser, people, ledger;
  before(async () => {
    [browser, ledger] = await Promise.all([launch(), Ledger.open(directory)]);
    people = pagesOf(browser);
    await Promise.all(TYPES.map(setRecordType));
    await Promise.all([ledger.records(CRATE).load(crates), ledger.records(ODD).load(odds)]);
  });
  after(async () => {
    await people.leave().finally(() => Promise.all([ledger.close(), browser.close()]));
  });

  const show = (...path) => people.show("trader", ["records", ...path].join("/"));

  async function weigh(length) {
    const contents = Array.from({ length }, (_, at) => ({ scale: "north", grams: at % 2 }));
    await (await ledger.send({ record: { type: WEIGHING, contents } })).committed();
  }

  async function drop(type, file) {
    const page = await people.show("trader", "submit");
    await page.reload();
    await page.getByRole("combobox", { name: "Record type" }).selectOption(type);
    await page.locator(".drop input").setInputFiles(file);
    return page;
  }

  test("is in the menu, has the schema's titles and order, and exact totals", async () => {
    const page = await people.show("trader", "ledger");
    const entry = page.getByRole("navigation").getByRole("link", { name: `Fruit ${CRATE}` });
    await entry.click();
    await totalsAre(page, "120", "132.0");
    assert.equal(await entry.getAttribute("aria-current"), "page");
    const headings = part(page, "Records").getByRole("columnheader");
    const titles = ["Crate no.", "Picked", "Weight", "Fruit", "Grade", "Filled from", "Owner"];
    assert.deepEqual(await headings.allInnerTexts(), titles);
    assert.deepEqual(await cellsOf(rowsOf(page).nth(1)), ["C-101", "Jan 31, 2026", "2.1", MARKUP, "A", "–", "Org01"]);
    const address = `#/record/${CRATE}/C-100%40Org01`;
    assert.equal(await rowsOf(page).nth(2).getByRole("link", { name: "C-100" }).getAttribute("href"), address);
    assert.equal(await rowsOf(page).count(), 50);
    await page.getByRole("button", { name: "Show more" }).click();
    await rowsOf(page).nth(99).waitFor();
    await rowsOf(page).first().getByText("apple").click();
    await page.waitForURL((url) => url.hash === address);
    await show(ODD);
    await totalsAre(page, odds.length, "18,446,744,073,709,551,619.0999999");
  });

  test("sorts the whole selection, also what was not shown yet", async () => {
    const page = await show(CRATE);
    await totalsAre(page, "120", "132.0");
    const heading = part(page, "Records").getByRole("columnheader", { name: "Grade" });
    await heading.getByRole("button").click();
    await page.getByText("Sorted by Grade, ascending.", { exact: true }).waitFor();
    await page.keyboard.press("Enter");
    await rowsOf(page).first().getByText("C-200").waitFor();
    assert.equal(await heading.getAttribute("aria-sort"), "descending");
    assert.match(page.url(), /sort\/grade\/order\/descending$/);
    await page.getByRole("button", { name: "Show more" }).click();
    await rowsOf(page).nth(99).waitFor();
  });

  test("has a filter that fits each field, and keeps them in the address", async () => {
    const page = await show(CRATE);
    await filter(page, "Fruit", (form) => form.getByLabel("Text").fill("APPLE"));
    await totalsAre(page, "79", "85.9");
    await filter(page, "Fruit", async (form) => {
      await form.getByRole("combobox").selectOption("begins with");
      await form.getByLabel("Text").fill("p");
    });
    await filter(page, "Weight", (form) => form.getByLabel("From").fill(".5"));
    await filter(page, "Picked", (form) => form.getByLabel("From").fill("2026-02-01"));
    await filter(page, "Grade", (form) => form.getByRole("combobox").selectOption("B"));
    await totalsAre(page, "7", "14.7");
    assert.match(await page.evaluate(() => document.activeElement.innerText), /^Grade B/);
    await page.goBack();
    await totalsAre(page, "27", "56.7");
    await page.reload();
    await totalsAre(page, "27", "56.7");
    await page.getByRole("button", { name: "Clear all" }).click();
    await filter(page, "Filled from", (form) => form.getByRole("textbox").fill("C-100@Org01"));
    await totalsAre(page, "1", "0.1");
    await filter(page, "Owner", (form) => form.getByRole("combobox").selectOption("Org02"));
    await page.getByText("No records match these filters.").waitFor();
  });

  test("shows the state at a date", async () => {
    const day = (days) => new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10);
    const page = await show(CRATE, "day", day(2));
    await totalsAre(page, "120", "132.0");
    await filter(page, "As of", (form) => form.getByLabel("at the end of").fill(day(-2)));
    await totalsAre(page, "0", "0");
  });

  test("adds up by month and by a field, with a chart", async () => {
    const page = await show(CRATE);
    await page.getByLabel("Group totals").selectOption("By month: Picked");
    const groups = page.getByRole("group", { name: /^Totals by/ });
    await groups.waitFor();
    const lines = async () => Promise.all((await groups.getByRole("row").all()).slice(1).map(cellsOf));
    const months = [
      ["Mar 2026", "80", "88.0"],
      ["Jan 2026", "40", "44.0"],
      ["Total", "120", "132.0"],
    ];
    assert.deepEqual(await lines(), months);
    const bars = page.getByRole("img", { name: "Chart: Weight by month" }).locator("i");
    const heights = await bars.evaluateAll((all) => all.map((bar) => bar.getBoundingClientRect().height));
    assert.deepEqual(
      heights.map((height) => Math.round((10 * height) / heights[0])),
      [10, 0, 20],
    );
    await look(page, "table");
    await groups.getByRole("button", { name: "Jan 2026" }).click();
    await totalsAre(page, "40", "44.0");
    await page.getByLabel("Group totals").selectOption("By Fruit");
    await groups.getByRole("button", { name: "Records" }).click();
    await page.getByRole("img", { name: "Chart: Records by Fruit" }).waitFor();
    assert.deepEqual((await lines()).at(-2), [MARKUP, "1", "2.1"]);
    await people.assertAccessible("trader", `records/${CRATE}/by/fruit`);
  });

  test("counts times on the reader's clock, and decimal texts by value", async () => {
    const sales = [
      { id: "A", sold: "2026-03-31T22:30:00Z", price: "100.00" },
      { id: "B", sold: "2026-04-01T03:00:00+09:00", price: "25.10" },
      { id: "C", sold: "2026-04-30T21:59:59.9999Z", price: "9.00" },
    ];
    await ledger.records(SALE).load(sales);
    await ledger
      .records(SALE)
      .load([{ id: "C", sold: "2026-04-30T23:59:59.9999+02:00", price: "9.50" }], { amend: true });
    const page = await open(browser, directory, `records/${SALE}/by/sold`, { timezoneId: "Europe/Berlin" });
    await totalsAre(page, "3", "134.60");
    const groups = page.getByRole("group", { name: /^Totals by/ });
    assert.deepEqual(await cellsOf(groups.getByRole("row", { name: "Apr 2026" })), ["Apr 2026", "2", "109.50"]);
    await groups.getByRole("button", { name: "Apr 2026" }).click();
    await totalsAre(page, "2", "109.50");
    await filter(page, "price", (form) => form.getByLabel("From").fill("20"));
    await totalsAre(page, "1", "100.00");
    assert.match(await rowsOf(page).innerText(), /Apr 1, 2026/);
    await shut(page);
  });

  test("exports workbooks that load unchanged, and has a template", async () => {
    const cases = [
      // A date and a number are such, and a formula is text.
      [CRATE, ["where", "grade", "eq", "A"], 100, /<c s="3"><v>46053<\/v><\/c><c[^>]*><v>0.1<\/v>/],
      [ODD, [], odds.length, /t="inlineStr"><is><t [^>]*>=1\+1</],
    ];
    for (const [type, filters, count, cells] of cases) {
      const page = await show(type, ...filters);
      const file = await download(page, "Export");
      await page.getByText(`${type}.xlsx has ${count} records.`).waitFor();
      assert.match(sheetOf(file), cells);
      await look(page, "export");
      await drop(type, file);
      await page
        .getByText(new RegExp(`\\b${count} unchanged`))
        .first()
        .waitFor();
    }
    const sheet = sheetOf(await download(await show(CRATE), "Template"));
    const headings = [...sheet.matchAll(/<t [^>]*>([^<]*)/g)].map(([, heading]) => heading);
    assert.deepEqual(headings, ["Crate no.", "Picked", "Weight", "Fruit", "Grade", "Filled from"]);
    assert.match(sheet, /sqref="E2:E1048576"><formula1>"A,B"</);
  });

  test("goes on after empty pages, and shows no total that lacks some", async () => {
    const page = await show(ODD);
    const list = `**/v1/records/${CRATE}?*`;
    let empties = 3;
    await page.route(list, async (route) => {
      const url = new URL(route.request().url());
      if (empties-- > 0)
        return route.fulfill({ json: { height: (await ledger.status()).height, records: [], next: "x" } });
      const after = url.searchParams.get("after");
      if (after !== null && after !== "x") return route.fulfill({ status: 500, json: { title: "The disk failed." } });
      url.searchParams.delete("after");
      url.searchParams.set("limit", "60");
      return route.continue({ url: url.href });
    });
    await show(CRATE);
    await part(page, "Totals").getByText("Could not calculate totals. The disk failed.").waitFor();
    assert.equal(await rowsOf(page).count(), 50);
    assert.equal(await part(page, "Totals").locator("dd").count(), 0);
    await page.unroute(list);
    await page.getByRole("button", { name: "Try again" }).click();
    await totalsAre(page, "120", "132.0");
  });

  test("follows commits by itself if it is short, and else offers them", async () => {
    const page = await show(CRATE, "where", "grade", "eq", "B");
    await totalsAre(page, "20", "22.0");
    await ledger.records(CRATE).set("C-219", { kg: 3.1 });
    await totalsAre(page, "20", "23.0");
    await show(CRATE);
    await totalsAre(page, "120", "133.0");
    await ledger.records(CRATE).cancel("C-101");
    const offer = page.getByRole("button", { name: "Show the latest changes" });
    await offer.waitFor();
    assert.equal((await cellsOf(rowsOf(page).nth(1)))[0], "C-101");
    await offer.click();
    await totalsAre(page, "119", "130.9");
  });

  test("shows cancelled records on request, and neither adds them up nor exports them", async () => {
    const short = [["where", "number", "begins", "C-10"], "9", "8.9"];
    for (const [filters, ...figures] of [[[], "119", "130.9"], short]) {
      const page = await show(CRATE, ...filters);
      await page.getByLabel("Show cancelled").check();
      await rowsOf(page).filter({ hasText: "C-101 cancelled" }).waitFor();
      await totalsAre(page, ...figures);
      await look(page, "table-cancelled");
      await download(page, "Export");
      await page.getByText(`has ${figures[0]} records.`).waitFor();
      await page.keyboard.press("Escape");
    }
  });

  test("without a key has the newest first, and private ones for their holders", async () => {
    await weigh(60);
    const secret = await ledger.submit({ scale: "south", grams: 7 }, { recordType: WEIGHING, privateTo: ["Org03"] });
    await secret.committed();
    const page = await show(WEIGHING);
    await totalsAre(page, "61", "37");
    assert.deepEqual((await cellsOf(rowsOf(page).first())).slice(1), ["7", "south", "Org01"]);
    assert.equal(await rowsOf(page).first().getByRole("link").getAttribute("href"), `#/transaction/${secret.id}`);

    await page.getByRole("button", { name: "Export" }).click();
    await page.getByText("Some of these records are private.").waitFor();
    assert.doesNotMatch(sheetOf(await download(page, "Leave out private records")), /south/);
    await page.getByText(`${WEIGHING}.xlsx has 60 records.`).waitFor();
    await page.getByRole("dialog").getByRole("button", { name: "Close" }).click();
    await page.locator("dialog[aria-labelledby=export]").waitFor({ state: "detached" });

    await page.getByRole("button", { name: "Export" }).click();
    const exported = await download(page, "Include private records");
    assert.match(sheetOf(exported), /south/);
    const loading = await drop(WEIGHING, exported);
    await loading.getByText("it is an export of a private record").first().waitFor();
    await loading.getByRole("button", { name: "Discard" }).click();

    // So answers a node that has too many transactions to look through.
    const json = { type: "urn:minidlt:problem:not-indexed", title: "Not indexed", status: 409 };
    const refusal = { status: 409, contentType: "application/problem+json", body: JSON.stringify(json) };
    await page.route(/\/v1\/transactions\?.*where=/, (route) => route.fulfill(refusal));
    await show(WEIGHING, "where", "grams", "ge", "2");
    await totalsAre(page, "1", "7");

    const other = await people.show("admin-Org02", `records/${WEIGHING}/where/scale/eq/south`);
    await other.getByText("No records match these filters.").waitFor();
  });

  test("asks before it adds up many records", { skip: unlessLong }, async () => {
    await Promise.all(Array.from({ length: 22 }, () => weigh(1000)));
    const page = await people.reset("trader", `records/${WEIGHING}`);
    await page.getByText(/^At least 2\d,000 records/).waitFor();
    assert.equal(await part(page, "Totals").locator("dd").count(), 0);
    await page.getByRole("button", { name: "Calculate totals" }).click();
    await totalsAre(page, "22,061", "11,037");
  });

  test("says what its totals leave out, and does not deny a type that it could not fetch", async () => {
    const name = fresh("tank");
    await setRecordType({ name, schema: {}, keyed: { key: ["id"] } });
    await ledger.records(name).load([5, "7", null].map((litres, id) => ({ id, litres })));
    const { revision } = (await ledger.entries("record-types")).find((type) => type.name === name);
    await setRecordType({
      name,
      revision,
      schema: { properties: { litres: { type: "number" } } },
      keyed: { key: ["id"] },
    });
    const page = await open(browser, directory, `records/${name}`);
    await totalsAre(page, "3", "5");
    assert.match(await part(page, "Totals").innerText(), /exclude 1 value that is not a number/);

    await page.route(`**/v1/record-types/${name}`, (route) =>
      route.fulfill({ status: 400, json: { title: "It failed." } }),
    );
    await page.reload();
    await page.getByRole("main").getByRole("button", { name: "Try again" }).waitFor();
    await shut(page);
  });

  test("is found in a menu of many types, which leaves the other entries in sight", async () => {
    const page = await open(browser, beside("admin"), "records/none");
    const names = Array.from({ length: unlessLong ? 30 : 200 }, (_, at) => `type-${120 + at}`);
    await page.route("**/v1/record-types", (route) =>
      route.fulfill({ json: { record_types: names.map((name) => ({ name, revision: 0 })) } }),
    );
    await page.route("**/v1/record-types/*", (route) => {
      const title = `Form ${route.request().url().split("-").at(-1)}`;
      return route.fulfill({ json: { value: { revision: 0, schema: { title } } } });
    });
    await page.reload();
    await page.getByText("There is no record type “none”.").waitFor();
    const { y, height } = await page.getByRole("link", { name: "Your key" }).boundingBox();
    assert.ok(y + height <= page.viewportSize().height, `it ends at ${y + height}`);
    await look(page, "menu");
    await page.getByLabel("Find a record type").fill("form 137");
    assert.deepEqual(await page.getByRole("group", { name: "Records" }).getByRole("link").allInnerTexts(), [
      "Form 137",
    ]);
    assert.deepEqual(faultsOf(page), []);
    await shut(page);
  });
});
