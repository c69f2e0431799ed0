// Record types are made from sample sheets in a running network, and the sheets are then loaded as they are.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";

import { Ledger, readUser } from "minidlt";

import { launch, skip } from "./browser.mjs";
import { beside, directory, fresh, look, pagesOf, setRecordType, sign } from "./people.mjs";

const WORKBOOK = new URL("../../import/src/table/samples/trades.xlsx", import.meta.url);
const LOT = fresh("lot");
/** The ledger has these lots once, whatever other tests have made. */
const lotAt = (at) => `${LOT}-${at % 3}`;

const COLUMNS = {
  "Note no.": [(at) => `00${123 + at}`, "text"],
  Sent: [(at) => `${10 + (at % 18)}.08.2026`, "date"],
  Receiver: [(at) => `Org0${2 + (at % 2)}`, "organisation"],
  Lots: [(at) => `${lotAt(at)};${lotAt(at + 1)}`, "references"],
  "Weight (kg)": [(at) => 400 + at, "number"],
  Pallets: [(at) => 1 + (at % 4), "integer"],
  Grade: [(at) => ["feed", "bread"][at % 2], "choice"],
  Cooled: [(at) => ["TRUE", "FALSE"][at % 2], "boolean"],
  // Nobody can tell the day from the month.
  Due: [(at) => `${1 + (at % 9)}/9/2026`, "text"],
  Driver: [(at) => (at < 4 ? ["Ott", "Berg"][at % 2] : ""), "text"],
};
const rowAt = (at) => Object.values(COLUMNS).map(([cell]) => cell(at));
const lines = [Object.keys(COLUMNS), ...Array.from({ length: 24 }, (_, at) => rowAt(at))];
const file = (name, content) => ({ name, mimeType: "", buffer: Buffer.from(content) });

describe("a type from a sample sheet", { skip }, () => {
  let browser, people, ledger;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    ledger = await Ledger.open(directory);
    await setRecordType({ name: LOT, schema: { type: "object" }, keyed: { key: ["number"] } });
    await ledger.records(LOT).load([0, 1, 2].map((at) => ({ number: lotAt(at) })));
  });
  after(async () => {
    await people.leave().finally(() => Promise.all([ledger.close(), browser.close()]));
  });

  async function begin(sheet, name) {
    const page = await people.show("admin", "record-types");
    await page.getByRole("button", { name: "Create a record type" }).click();
    await page.locator(".drop input").setInputFiles(sheet);
    await page.getByText(`${sheet.name} matches this type`).waitFor();
    await page.getByLabel("Name", { exact: true }).fill(name);
    return page;
  }

  const valuesOf = (inputs) => inputs.evaluateAll((all) => all.map(({ value }) => value));

  /** Has the admin propose what the form says. Returns that, and its draft. */
  async function propose(page, action, name) {
    await page.getByRole("form").getByRole("button", { name: action, exact: true }).click();
    await sign(page, "admin");
    const { id, operation } = (await ledger.proposals()).find(({ operation }) => {
      return operation.change?.set_record_type?.name === name;
    });
    return [operation.change.set_record_type, await ledger.proposal(id)];
  }

  /** The other admins agree, and the trader loads the sheet. */
  async function load(draft, name, sheet, count) {
    const endorsers = await Promise.all(["admin-Org02", "admin-Org03"].map((name) => readUser(beside(name))));
    await ledger.propose(await draft.endorse(...endorsers));
    const page = await people.show("trader", `submit/${name}`);
    await page.getByRole("form", { name: "New record" }).waitFor();
    await page.locator(".drop input").setInputFiles(sheet);
    await page.getByRole("button", { name: `${count} new` }).waitFor();
    await page.getByRole("button", { name: "Sign and submit" }).click();
    await sign(page, "trader", "Sign and submit");
    await page.getByText(`${count} created.`).waitFor();
  }

  test("a CSV file proposes fields and key, must fit what is made of them, and then loads", async () => {
    const [name, sheet] = [fresh("delivery"), file("deliveries.csv", lines.map((line) => line.join()).join("\n"))];
    const page = await begin(sheet, name);
    assert.deepEqual(await valuesOf(page.getByLabel("Title", { exact: true })), Object.keys(COLUMNS));
    const kinds = Object.values(COLUMNS).map(([, kind]) => kind);
    assert.deepEqual(await valuesOf(page.getByLabel("Data type")), kinds);

    const field = (name) => page.getByRole("group", { name: `Field ${name}`, exact: true });
    const refused = async (words) => {
      await page.getByText(words).first().waitFor();
      assert.ok(await page.getByRole("button", { name: "Create", exact: true }).isDisabled());
    };
    await field("driver").getByLabel("required").check();
    await refused("line 6: Driver: Fill this in.");
    await look(page, "sample-refused");
    await field("driver").getByLabel("required").uncheck();
    await field("grade").getByLabel("Data type").selectOption("reference");
    await field("grade").getByLabel("Referenced type").selectOption(LOT);
    await refused(`Grade: ${LOT} feed does not exist or is ambiguous.`);
    await field("grade").getByLabel("Data type").selectOption("text");
    const key = page.getByRole("group", { name: "The key" });
    await key.getByLabel("Receiver").check();
    await key.getByLabel("Note no.").uncheck();
    await refused("line 4: line 2 has the same key.");
    await key.getByLabel("Note no.").check();
    await key.getByLabel("Receiver").uncheck();
    await page.getByRole("group", { name: "Fixed fields" }).getByLabel("Receiver").check();
    await field("lots").getByLabel("Field name").fill("goods");
    await page.getByLabel("Choose who signs an amendment").check();
    await page.getByText("deliveries.csv matches this type: 24 rows.").waitFor();
    await look(page, "sample");

    const [{ keyed, schema }, draft] = await propose(page, "Create", name);
    const amend = { organisation_in: "/receiver", role: "submitter" };
    assert.deepEqual(keyed, { key: ["note_no"], amend, fixed: ["receiver"], references: { goods: LOT } });
    assert.equal(schema["x-order"].join(), "note_no,sent,receiver,goods,weight_kg,pallets,grade,cooled,due,driver");
    await load(draft, name, sheet, 24);
    const { content } = await ledger.records(name).get("00123");
    assert.deepEqual([content.sent, content.goods, content.cooled], ["2026-08-10", [lotAt(0), lotAt(1)], true]);
  });

  test("so does a workbook, whose two rows make no choice", async () => {
    const [name, sheet] = [fresh("trade"), file("trades.xlsx", await readFile(WORKBOOK))];
    const page = await begin(sheet, name);
    const [{ keyed, schema }, draft] = await propose(page, "Create", name);
    assert.deepEqual(keyed.key, ["cusip"]);
    const { lot, day, open, price, qty } = schema.properties;
    const kinds = [lot.type, day.format, open.type, price.type, qty.type];
    assert.deepEqual(kinds, ["string", "date", "boolean", "number", "integer"]);
    assert.ok(Object.values(schema.properties).every((field) => !field.enum));
    await load(draft, name, sheet, 2);
  });

  test("a change loses nothing that the form cannot show", async () => {
    const lines = { type: "array", items: { properties: { lot: { type: "string" }, kg: { multipleOf: 0.5 } } } };
    const kg = { title: "Weight", description: "Net", type: "integer" };
    const properties = {
      no: { $ref: "#/$defs/no" },
      year: { type: "integer" },
      lines,
      kg,
      part_of: { type: "string" },
    };
    const name = fresh("order");
    const type = {
      name,
      schema: { $defs: { no: { type: "string" } }, properties, dependentRequired: { kg: ["lines"] } },
      keyed: {
        key: ["year", "no"],
        common: true,
        cancel: { majority: "admin" },
        fixed: ["lines.lot", "part_of"],
        references: { "lines.lot": LOT, part_of: name },
      },
      indexes: ["lines.kg"],
    };
    await setRecordType(type);
    const page = await people.show("admin", `record-types/${name}`);
    await page.getByRole("button", { name: "Change" }).click();
    await page.getByText("No changes yet").waitFor();
    await page.getByRole("group", { name: "Field kg" }).getByLabel("Data type").selectOption("number");
    await look(page, "type-changed");
    const [{ revision, ...changed }, draft] = await propose(page, "Change", name);
    const schema = { ...type.schema, properties: { ...properties, kg: { ...kg, type: "number" } } };
    assert.deepEqual(changed, { ...type, schema });
    assert.equal(revision, (await ledger.entry("record-types", name)).value.revision);
    const admin = await Ledger.open(beside("admin"));
    await admin.withdraw(draft.id).finally(() => admin.close());
  });
});
