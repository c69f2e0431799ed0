// Forms in a running network, with the food chain's records: new ones, amendments, and the verdict on a sheet.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";

import { Ledger } from "minidlt";

import { launch, open, shut, skip } from "./browser.mjs";
import { directory, fresh, look, pagesOf, part, setRecordType, sign, unfold } from "./people.mjs";

const FOOD = new URL("../../samples/food/", import.meta.url);
const [LOT, SHIPMENT, SAMPLE] = [fresh("lot"), fresh("shipment"), fresh("sample")];
const MARKUP = "<img src=x onerror=alert(1)>";
const text = (title, more) => ({ title, type: "string", ...more });

const lot = {
  name: LOT,
  schema: {
    title: "Lot",
    properties: {
      number: text("Number", { description: "As on the label" }),
      product: text("Product"),
      kg: { title: "Weight (kg)", type: "number", exclusiveMinimum: 0 },
      made: text("Made on", { format: "date" }),
      made_from: { title: "Made from", type: "array", items: { type: "string" } },
      remark: text("Remark"),
    },
    required: ["number", "product", "kg", "made"],
  },
  keyed: { key: ["number"], fixed: ["product"], references: { made_from: LOT } },
};

const sender = { organisation_in: "/from", role: "submitter" };
const shipment = {
  name: SHIPMENT,
  schema: JSON.parse(await readFile(new URL("shipment.schema.json", FOOD), "utf8")),
  policy: sender,
  keyed: {
    key: ["number"],
    amend: { all: [sender, { organisation_in: "/to", role: "admin" }] },
    references: { lots: LOT },
    states: { field: "status", first: ["packed"], steps: [{ from: "packed", to: "received" }] },
  },
};

const sample = {
  name: SAMPLE,
  schema: {
    properties: {
      number: { title: "Number", type: "integer" },
      taken: text("Taken", { format: "date-time" }),
      passed: { title: "Passed", type: "boolean" },
      repeats: { title: "Repeats", type: "integer" },
      lab: { title: "Laboratory", properties: { town: text("Town") }, required: ["town"] },
    },
  },
  keyed: { key: ["number"], references: { repeats: SAMPLE } },
};

const file = (name, content) => ({ name, mimeType: "", buffer: Buffer.from(content) });

describe("forms", { skip }, () => {
  let browser, people, ledger, lots;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    ledger = await Ledger.open(directory);
    await setRecordType(lot);
    await Promise.all([shipment, sample].map(setRecordType));
    lots = ledger.records(LOT);
  });
  after(async () => {
    await people.leave().finally(() => Promise.all([ledger.close(), browser.close()]));
  });

  const input = (page, name) => page.getByRole("form").getByLabel(name, { exact: true });
  const check = (page) => page.getByRole("button", { name: "Check and sign" }).click();
  const agree = (page) => sign(page, "trader", "Sign and submit");
  const arrived = (page, type, key) =>
    page.waitForURL(({ hash }) => hash.startsWith(`#/record/${type}/${key}%40Org01`));
  /** Waits until this stands at a field, for screen readers too. */
  const faultAt = async (field, words) => {
    const id = await field.page().locator("form .small", { hasText: words }).first().getAttribute("id");
    assert.equal(await field.getAttribute("aria-describedby"), id);
  };

  test("the verdict on a sheet is plain, also when it is loaded twice", async () => {
    const page = await people.show("trader", `submit/${LOT}`);
    const week = await readFile(new URL("farm-lots.csv", FOOD), "utf8");
    const drop = async (content, verdict) => {
      await page.locator(".drop input").setInputFiles(file("lots.csv", content));
      await page.getByRole("group", { name: "Comparison" }).filter({ hasText: verdict }).waitFor();
    };
    await drop(week, /^20 new0 changed0 unchanged0 refused$/);
    await page.getByRole("button", { name: "Sign and submit" }).click();
    await agree(page);
    await page.getByRole("button", { name: "Submit more" }).click();
    await drop(week, /^0 new0 changed20 unchanged0 refused$/);
    await page.getByText("There is nothing to sign.").waitFor();

    const rows = ["L-0042,wheat,510,2026-08-06,", "L-0043,wheat,500,2026-08-06,", "L-0070,rye,-5,2026-08-07,"];
    const more = ["L-0071,flour,5,2026-08-07,L-9", "L-0072,flour,700,2026-08-07,L-0040;L-0041"];
    await drop(
      ["number,product,kg,made,made_from", ...rows, ...more].join("\n"),
      /^1 new1 changed1 unchanged2 refused$/,
    );
    const changes = await page.getByRole("list", { name: "Changes" }).getByRole("listitem").allInnerTexts();
    assert.deepEqual(changes, ["Weight (kg): 480 → 510", "Made on: Aug 5, 2026 → Aug 6, 2026"]);
    await page.getByText("Weight (kg): Must be more than 0.").waitFor();
    await page.getByText(`There is no ${LOT} L-9@Org01.`).waitFor();
    await page.emulateMedia({ colorScheme: "dark" });
    await look(page, "sheet-verdict-dark");
    await page.emulateMedia({ colorScheme: "light" });
    await page.getByRole("button", { name: "1 new" }).click();
    assert.match(await part(page, "Records").locator("tbody").innerText(), /L-0072/);
  });

  test("a record takes two clicks, and its references are chosen by typing", async () => {
    await people.show("trader", "inbox");
    const page = await people.show("trader", `submit/${LOT}`);
    await input(page, "Number").and(page.locator(":focus")).waitFor();
    for (const text of ["F-1", "flour", "720", "08102026"]) {
      await page.keyboard.type(text);
      await page.keyboard.press("Tab");
    }
    await input(page, "Made from 1").focus();
    await page.keyboard.type("l-004");
    await page.getByText("Keep typing to narrow the list.").first().waitFor();
    const second = page.getByRole("listbox").getByRole("option").nth(1);
    await second.filter({ hasText: "L-0041 of Org01 rye · Weight (kg) 440 · Aug 5, 2026" }).waitFor();
    await look(page, "reference");
    for (const key of ["ArrowDown", "ArrowDown", "Enter"]) await page.keyboard.press(key);
    await input(page, "Made from 2").fill("L-005");
    await page.getByRole("option", { name: "L-0050" }).waitFor();
    await page.keyboard.press("Enter");
    await check(page);
    await page.getByRole("dialog").getByText("Weight (kg)").waitFor();
    await look(page, "new-consent");
    await agree(page);
    const link = page.getByRole("link", { name: `Open ${LOT} F-1` });
    assert.equal(await link.getAttribute("href"), `#/record/${LOT}/F-1%40Org01`);
    const expected = { number: "F-1", product: "flour", kg: 720, made: "2026-08-10", made_from: ["L-0041", "L-0050"] };
    assert.deepEqual((await lots.get("F-1")).content, expected);
  });

  test("errors appear at their fields, and a suspicious key must be confirmed", async () => {
    await people.show("trader", "inbox");
    const page = await people.show("trader", `submit/${LOT}`);
    await input(page, "Number").fill("L-0042");
    await input(page, "Weight (kg)").fill("-1");
    await check(page);
    await faultAt(input(page, "Weight (kg)"), "Must be more than 0.");
    await faultAt(input(page, "Product").and(page.locator(":focus")), "Fill this in.");
    await look(page, "faults");
    await input(page, "Product").fill("rye");
    await input(page, "Weight (kg)").fill("1");
    await input(page, "Made on").pressSequentially("08");
    await check(page);
    await faultAt(input(page, "Made on"), "This is not complete.");
    await input(page, "Made on").fill("2026-08-10");
    await check(page);
    await faultAt(input(page, "Number"), "A record with this key already exists.");
    await input(page, "Number").fill("F-2");
    await input(page, "Made from 1").fill("L-9");
    await page.keyboard.press("Escape");
    await check(page);
    await faultAt(page.getByRole("group", { name: "Made from" }), `There is no ${LOT} L-9@Org01.`);

    await lots.load([{ number: "7", product: "rye", kg: 5, made: "2026-08-10" }]);
    await input(page, "Number").fill("007");
    await input(page, "Made from 1").fill("7");
    await page.keyboard.press("Escape");
    await check(page);
    await page.getByLabel("The key is correct").check();
    await check(page);
    await agree(page);
    await page.getByRole("button", { name: "Submit more" }).click();
    assert.equal((await lots.get("007")).content.kg, 1);
  });

  test("times have the browser's zone, groups are whole, and numbers are found by their first digits", async () => {
    await ledger.records(SAMPLE).load([12, 13, 125, 1200].map((number) => ({ number })));
    const page = await open(browser, directory, `submit/${SAMPLE}`, { timezoneId: "Europe/Oslo" });
    await input(page, "Number").fill("7");
    await input(page, "Taken (optional)").fill("2026-08-10T09:30");
    await input(page, "Passed (optional)").selectOption("No");
    await input(page, "Repeats (optional)").fill("12");
    const offers = page.getByRole("listbox").locator("strong");
    await offers.first().waitFor();
    assert.deepEqual(await offers.allInnerTexts(), ["12", "125", "1200"]);
    await offers.nth(1).click();
    await page.getByRole("group", { name: "Laboratory" }).getByLabel("Town").fill("Ely");
    await look(page, "kinds");
    await check(page);
    await agree(page);
    await page.getByText("1 created.").waitFor();
    const expected = {
      number: 7,
      taken: "2026-08-10T09:30:00+02:00",
      passed: false,
      repeats: 125,
      lab: { town: "Ely" },
    };
    assert.deepEqual((await ledger.records(SAMPLE).get("7")).content, expected);
    await shut(page);
  });

  test("an amendment keeps what is not touched, and undoes nothing that came meanwhile", async () => {
    await lots.set("L-0042", { remark: "", [MARKUP]: { seal: 2n ** 63n } });
    const page = await people.show("trader", `submit/${LOT}/amend/L-0042%40Org01`);
    for (const name of ["Number (fixed)", "Product (fixed)"]) assert.ok(!(await input(page, name).isEditable()));
    await input(page, "Weight (kg)").fill("510");
    await part(page, "What changes").getByText("Weight (kg): 480 → 510").waitFor();
    await check(page);
    await page.getByRole("dialog").waitFor();
    await lots.set("L-0042", { made: "2026-08-04" });
    await agree(page);
    await page.getByText("Made on: Aug 5, 2026 → Aug 4, 2026").waitFor();
    await look(page, "overtaken");
    const { revision, content } = await lots.get("L-0042");
    assert.deepEqual([revision, content.kg], [3, 480]);
    await check(page);
    await agree(page);
    await arrived(page, LOT, "L-0042");
    assert.deepEqual((await lots.get("L-0042")).content, { ...content, kg: 510 });
  });

  test("a document is added, and a private record is amended", async () => {
    const page = await people.show("trader", `submit/${LOT}/amend/L-0040`);
    await unfold(page, "Documents");
    await page.getByLabel("Documents for all members").setInputFiles(file("origin.txt", "Ely"));
    await check(page);
    await agree(page);
    await arrived(page, LOT, "L-0040");
    assert.equal((await lots.get("L-0040")).documents[0].name, "origin.txt");

    const secret = ledger.records(LOT, { privateTo: ["Org03"] });
    await secret.load([{ number: "P-1", product: "spelt", kg: 5, made: "2026-08-01" }]);
    await people.show("trader", `submit/${LOT}/amend/P-1/Org01,Org03`);
    await input(page, "Weight (kg)").fill("6");
    await check(page);
    await page.getByRole("dialog").getByText("Only Org01 and Org03 can read it.").waitFor();
    await agree(page);
    await arrived(page, LOT, "P-1");
    assert.equal((await secret.get("P-1")).content.kg, 6);
  });

  test("organisations and states are choices, and what others must sign is proposed", async () => {
    const page = await people.show("trader", `submit/${SHIPMENT}`);
    await input(page, "To").selectOption("Org02");
    await input(page, "Number").fill("S-1");
    await input(page, "Dispatched").fill("2026-08-07");
    await check(page);
    await faultAt(page.getByRole("group", { name: "Lots" }), "Must have at least 1 item.");
    await input(page, "Lots 1").fill("L-0042");
    await page.getByRole("option", { name: "L-0042" }).click();
    await check(page);
    await agree(page);
    await page.getByText("1 created.").waitFor();
    const { from, status } = (await ledger.records(SHIPMENT).get("S-1")).content;
    assert.deepEqual([from, status], ["Org01", "packed"]);

    const propose = async (change) => {
      await people.show("trader", "inbox");
      await people.show("trader", `submit/${SHIPMENT}/amend/S-1`);
      await change();
      await check(page);
      await agree(page);
      const id = (await page.getByRole("link", { name: "See who is missing" }).getAttribute("href")).split("/").at(-1);
      const { operation } = await ledger.proposal(id);
      await ledger.withdraw(id);
      return operation.revise[0];
    };
    const later = await propose(() => input(page, "Dispatched").fill("2026-08-08"));
    assert.deepEqual([later.replaces, later.content.dispatched], [1, "2026-08-08"]);
    const attached = await propose(async () => {
      await unfold(page, "Documents");
      await page.getByLabel("Documents for all members").setInputFiles(file("note.txt", "2 pallets"));
    });
    assert.equal(attached.documents[0].name, "note.txt");
  });
});
