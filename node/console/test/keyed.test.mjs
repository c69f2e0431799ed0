// Keyed records in a running network: a sheet is loaded, corrected and loaded again, a step is signed in the inbox, and
// the ledger tells what became of each revision.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";

import { Failed, Ledger, edits } from "minidlt";
import { explain } from "minidlt/browser";

import { checkLoads, definitionOf } from "../../clients/typescript/test/core-vectors.mjs";
import { keyOf, launch, skip } from "./browser.mjs";
import { bundled } from "./bundled.mjs";
import { directory, fresh, look, pagesOf, part, setRecordType, sign, spread, unfold } from "./people.mjs";

const [LOT, SHIPMENT] = [fresh("lot"), fresh("shipment")];
const MARKUP = "<img src=x onerror=alert(1)>";

const lot = {
  name: LOT,
  schema: {
    $schema: "http://json-schema.org/draft-07/schema#",
    definitions: {
      numbered: { required: ["number"], properties: { number: { type: "string", title: "Lot no." } } },
      day: { type: "string", format: "date" },
    },
    allOf: [{ $ref: "#/definitions/numbered" }],
    required: ["kg", "picked"],
    properties: {
      kg: { type: "number", minimum: 0 },
      picked: { $ref: "#/definitions/day" },
      farm: { type: "object", properties: { town: { type: "string" }, field: { type: "string" } } },
    },
    "x-order": ["number", "kg", "picked", "farm"],
  },
  keyed: { key: ["number"], fixed: ["picked"] },
  indexes: ["kg"],
};

const shipment = {
  name: SHIPMENT,
  schema: {
    type: "object",
    properties: { number: { type: "string" }, status: { type: "string" }, lots: { type: "array" } },
  },
  keyed: {
    key: ["number"],
    common: true,
    cancel: { majority: "admin" },
    references: { lots: LOT },
    states: {
      field: "status",
      first: ["packed"],
      steps: [{ from: "packed", to: "received", policy: { organisation: "Org02", role: "admin" }, fields: ["note"] }],
    },
  },
  indexes: ["status"],
};

const sheet = (name, lines) => ({ name, mimeType: "text/csv", buffer: Buffer.from(lines.join("\n")) });
const lots = (count) =>
  Array.from({ length: count }, (_, at) => `L-${String(at + 1).padStart(4, "0")},${439 + at},2/1/2024,Ely,north,x`);
const HEADING = "Lot no.,Weight,PICKED,farm.town,farm.field,Remark";

describe("keyed records", { skip }, () => {
  let browser, people, ledger;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    ledger = await Ledger.open(directory);
    await setRecordType(lot);
    await setRecordType(shipment);
  });
  after(async () => {
    await people.leave().finally(() => Promise.all([ledger.close(), browser.close()]));
  });

  /** Drops a file onto the screen for submissions. */
  async function drop(type, file) {
    const page = await people.show("trader", "submit");
    await page.getByRole("combobox", { name: "Record type" }).selectOption(type);
    await page.locator(".drop input").setInputFiles(file);
    return page;
  }

  async function map(page, fields) {
    await page.getByLabel("Column mapping").fill(fields);
    await page.getByLabel("Date order").fill("dmy");
    await page.getByRole("button", { name: "Read it again" }).click();
  }

  /** Signs what the dialog shows, and waits for this summary. */
  async function agree(page, summary) {
    const dialog = page.getByRole("dialog");
    const button = dialog.getByRole("button", { name: "Sign and submit" });
    await button.waitFor();
    const key = dialog.locator("input[type=file]");
    if ((await key.count()) > 0) await key.setInputFiles(await keyOf(directory));
    await button.click();
    await part(page, "Progress").getByText(summary).waitFor();
  }

  const submit = (page) => page.getByRole("button", { name: "Sign and submit" });
  const others = (page) => page.getByRole("button", { name: "Submit more" }).click();

  test("the console's code previews and loads the shared vectors", async () => {
    Object.assign(globalThis, { addEventListener: () => undefined, removeEventListener: () => undefined });
    const { Load, changesOf, compare } = await bundled(`
      export { changesOf } from "./formats/keys.js";
      export { Load } from "./screens/submit/load.js";
      export { compare } from "./screens/submit/sheet.js";
    `);
    const name = fresh("vector");
    const type = { name, ...definitionOf(name) };
    await setRecordType(type);
    await checkLoads(ledger, name, async (given, { fields, amend, propose, per }) => {
      const sheet = { type, terms: {}, options: { columns: fields?.map((field) => ({ path: [field] })) } };
      const rows = given.map(({ _revision, _owner, ...value }) => ({ value, _revision, _owner }));
      const { verdicts } = await compare(ledger, sheet, rows);
      // Where the clients need an option, the console asks the person.
      const errors = verdicts.flatMap(({ refusal, status, waits_for }, at) => {
        const kind =
          refusal?.kind ??
          (status === "changed" && !amend ? "record-exists" : waits_for && !propose && "policy-not-met");
        return kind ? [[at, kind]] : [];
      });
      if (errors.length > 0) return { errors };
      const agreed = verdicts.filter(({ edit }) => edit);
      for (const { edit, changes } of agreed.filter(({ current }) => current)) {
        assert.deepEqual(new Set(changesOf(edit.before, edit.content)), new Set(changes));
      }
      const load = new Load(ledger, sheet, agreed, 0, { per });
      await load.done;
      assert.ifError(load.error);
      for (const { edit, status } of verdicts) if (!edit) load.report[status]++;
      return load.report;
    });
  });

  test("a sheet is loaded again: only what is new, and what differs if the person says so", async () => {
    const page = await drop(LOT, sheet("week1.csv", [HEADING, ...lots(300)]));
    await page.getByText("use “Date order” dmy").first().waitFor();
    await map(page, "Weight=kg, Remark=");
    await page.getByRole("button", { name: "300 new" }).waitFor();
    await submit(page).click();
    await page.getByRole("heading", { name: `Create 300 records of type ${LOT}` }).waitFor();
    await agree(page, "300 created.");
    await others(page);

    const next = [HEADING, ...lots(310), lots(1)[0]];
    next[42] = next[42].replace(",480,", ",510,");
    next[7] = next[7].replace("2/1/2024", "3/1/2024");
    await drop(LOT, sheet("week2.csv", next));
    await map(page, "Weight=kg, Remark=");
    await page.getByText("10 new, 1 changed, 298 unchanged").waitFor();
    const rows = part(page, "Records");
    await rows.getByText("kg: 480 → 510").waitFor();
    await look(page, "sheet");
    await rows.getByLabel("picked, line 8").fill("2024-01-02");
    await rows.getByLabel("picked, line 8").blur();
    await rows.getByRole("row", { name: "line 2 has the same key" }).getByRole("button", { name: "Skip" }).click();
    await page.getByText("10 new, 1 changed, 299 unchanged").waitFor();
    assert.ok(await submit(page).isDisabled());
    await page.getByLabel("Amend 1 record").check();
    await submit(page).click();
    await page
      .getByRole("dialog")
      .getByRole("row", { name: /^kg .*480 .*510$/ })
      .waitFor();
    await look(page, "consent");
    await agree(page, "10 created, 1 amended, 299 skipped.");
    await look(page, "loaded");
    await others(page);
    const { revision, content } = await ledger.records(LOT).get("L-0042");
    const farm = { field: "north", town: "Ely" };
    assert.deepEqual([revision, content], [2, { number: "L-0042", kg: 510, picked: "2024-01-02", farm }]);
  });

  test("a sheet with some of the fields keeps the others, and undoes nothing that came after it was seen", async () => {
    const records = ledger.records(LOT);
    const page = await drop(LOT, sheet("towns.csv", ["number,farm.town", `L-0005,${MARKUP}`]));
    await page.getByLabel("Amend 1 record").check();
    await submit(page).click();
    await page.getByRole("heading", { name: `L-0005: farm.town "Ely" → "${MARKUP}"` }).waitFor();
    await page.getByRole("dialog").getByText(MARKUP, { exact: true }).waitFor();
    await records.set("L-0005", { farm: { town: "Ely", field: "south" } });
    await agree(page, "Some records changed after you reviewed them");
    await page.getByRole("button", { name: "Compare again" }).click();
    await page.getByLabel("Amend 1 record").check();
    await submit(page).click();
    await agree(page, "1 amended.");
    await others(page);
    const { revision, content } = await records.get("L-0005");
    assert.deepEqual([revision, content.kg, content.farm], [3, 443, { town: MARKUP, field: "south" }]);
  });

  test("a step asks for its fields, and is signed by another person in the inbox", async () => {
    await ledger.records(SHIPMENT).load([{ number: "S-1", status: "packed", lots: ["L-0041", "L-0042"] }]);
    const page = await people.show("trader", `record/${SHIPMENT}/S-1`);
    await page.getByRole("button", { name: "Propose as received" }).click();
    await page.getByRole("form").getByLabel("note").fill("wet");
    await look(page, "step");
    await page.getByRole("button", { name: "Check and sign" }).click();
    await sign(page, "trader");
    const title = new RegExp(`[Mm]ark ${SHIPMENT} S-1.* as received: .*note none → "wet"`);
    const inbox = (await people.read("admin-Org02", title)).page();
    await inbox
      .getByRole("article", { name: title })
      .getByRole("row", { name: /^status .*packed .*received$/ })
      .waitFor();
    await inbox.getByRole("button", { name: "Read and sign" }).click();
    await inbox.getByRole("dialog", { name: title }).waitFor();
    await sign(inbox, "admin-Org02");
    await inbox.getByText("Everybody has signed, and it was committed").waitFor();
  });

  test("the ledger shows each revision, which are superseded, and what failed", async () => {
    const records = ledger.records(LOT);
    await records.cancel("L-0300");
    const amended = await records.get("L-0042");
    const first = await records.get("L-0001");
    const page = await people.show("trader", `transaction/${first.transaction}`);
    await page.getByRole("heading", { name: `Create 300 records of type ${LOT}` }).waitFor();
    const receipt = part(page, "Receipt");
    await receipt.getByText("This receipt is valid").waitFor();
    await receipt.getByText("3 of its 300 revisions are superseded.").waitFor();
    await receipt.getByText("L-0300@Org01 is superseded by revision 2, which cancels it.").waitFor();
    await look(page, "superseded");
    await receipt.getByRole("listitem").filter({ hasText: "L-0042" }).getByRole("link").click();
    await part(page, "History").getByRole("link", { name: "Revision 2" }).click();
    await page.getByRole("heading", { name: `Create 10 records and amend 1 record of type ${LOT}` }).waitFor();
    assert.ok(page.url().endsWith(amended.transaction));
    assert.equal(await page.getByText("superseded").count(), 0);

    // Of two at once, the later one is refused at the gateway only if the other is committed by then.
    let failed;
    for (let round = 0; failed === undefined; round++) {
      assert.ok(round < 20, "none was committed as failed");
      const create = (kg) => ledger.revise([edits.create(LOT, { number: `R-${round}`, kg, picked: "2024-01-02" })]);
      const outcomes = await Promise.allSettled([create(1), create(2)]);
      failed = outcomes.find(({ reason }) => reason instanceof Failed)?.reason;
    }
    await people.show("trader", `transaction/${failed.transaction}`);
    await part(page, "What it would have done").waitFor();
    await look(page, "failed");
    await people.show("trader", "ledger/operation/revise");
    await page
      .getByRole("row", { name: new RegExp(`failed .* Create ${LOT} R-`) })
      .first()
      .waitFor();
    await page.getByRole("row", { name: `Cancel ${LOT} L-0300` }).waitFor();

    const search = async (text) => {
      await people.show("trader", "ledger");
      await page.getByRole("search").getByRole("textbox").fill(text);
      await page.getByRole("search").getByRole("textbox").press("Enter");
    };
    const rows = page.locator("table.ledger tbody tr");
    await search("number = L-0300");
    await rows
      .filter({ hasText: "superseded" })
      .filter({ hasText: `Create ${LOT} L-0300` })
      .waitFor();
    assert.equal(await rows.count(), 2);
    await search("number = L-0042");
    await rows
      .filter({ hasText: "superseded" })
      .filter({ hasText: `Create ${LOT} L-0042` })
      .waitFor();
    await look(page, "search");
    await page.getByRole("button", { name: "Export" }).click();
    const saved = page.waitForEvent("download");
    await page.getByRole("dialog").getByRole("button", { name: "Download" }).click();
    const lines = (await readFile(await (await saved).path(), "utf8")).trim().split("\n").slice(1);
    assert.deepEqual(
      lines.map((line) => new RegExp(`,${LOT},ok,.*,(510|480),L-0042`).exec(line)?.[1]),
      ["510", "480"],
    );
  });

  test("private keyed records are loaded, and told as far as one may see them", async () => {
    const load = async (kg) => {
      const page = await people.show("trader", "submit");
      await unfold(page, "Readers");
      await page.getByLabel("Who gets the records").selectOption("some");
      await page.getByLabel("Org03").check();
      return drop(LOT, sheet("private.csv", ["number,kg,picked", `P-1,${kg},2024-01-02`]));
    };
    const page = await load(5);
    await submit(page).click();
    await page.getByRole("dialog").getByText("Only Org01 and Org03 can read it.").waitFor();
    await agree(page, "1 created.");
    await unfold(page, "1 transaction");
    const first = await page.getByRole("list", { name: "Transactions" }).getByRole("link").innerText();
    await others(page);
    await load(6);
    await page.getByLabel("Amend 1 record").check();
    await submit(page).click();
    await agree(page, "1 amended.");
    await others(page);

    await spread(ledger, "admin-Org02");
    const outsider = await people.show("admin-Org02", `transaction/${first}`);
    await part(outsider, "Receipt")
      .getByText(`Revision 1 of this private ${LOT} is superseded by revision 2.`)
      .waitFor();
    await people.show("admin-Org02", "ledger/operation/private");
    await outsider
      .getByText(`Create the secret that hides the keys of private ${LOT} records of Org01 and Org03`)
      .waitFor();
    await people.show("trader", `transaction/${first}`);
    const disclosure = part(page, "Prove selected fields");
    await disclosure.getByRole("checkbox").first().check();
    await disclosure.getByRole("button", { name: "Download proof" }).click();
    await disclosure.getByText("This revision is superseded.").waitFor();
    const { summary } = explain(await (await ledger.disclose(first, ["number"])).verify(), "the network");
    assert.match(summary, /This is revision 1\. Only a proof or a statement/);
    await part(page, "Receipt").getByRole("listitem").filter({ hasText: "P-1" }).getByRole("link").click();
    await part(page, "History").getByRole("link", { name: "Revision 2" }).click();
    await page.getByRole("heading", { name: `Amend a private ${LOT} of Org01 and Org03: revision 2` }).waitFor();
    await page.getByText("and all its revisions from all holders.").waitFor();
    await page.getByText("This receipt is valid").waitFor();
  });

  test("a private type sends each row to its parties, which can change", async () => {
    const name = fresh("invoice");
    const [text, holders] = [{ type: "string" }, ["Org01", "/buyer"]];
    const schema = { type: "object", properties: { number: text, buyer: text, amount: { type: "number" } } };
    await setRecordType({ name, schema, keyed: { key: ["number"], private: { holders } } });
    const page = await drop(
      name,
      sheet("invoices.csv", ["number,buyer,amount", "INV-1,Org03,5", "INV-2,Org03,7", "INV-3,Org01,30"]),
    );
    const dialog = page.getByRole("dialog");
    await submit(page).click();
    await dialog.getByText("2 records (INV-1@Org01, INV-2@Org01): Only Org01 and Org03 can read it.").waitFor();
    await dialog.getByText("1 record (INV-3@Org01): Only Org01 can read it.").waitFor();
    await agree(page, "3 created.");
    await others(page);

    await people.show("trader", `records/${name}`);
    await part(page, "Totals").getByText("42", { exact: true }).waitFor();
    await page.getByRole("link", { name: "INV-2" }).click();
    await page.getByText("Only Org01 and Org03 can read it.").waitFor();
    await part(page, "History").getByRole("link", { name: "Revision 1" }).click();
    await page.getByRole("heading", { name: `Create 2 private records of type ${name} for Org01 and Org03` }).waitFor();
    await part(page, "Visible to holders only").getByText("INV-2").waitFor();

    await page.goBack();
    await page.getByRole("link", { name: "Amend" }).click();
    await page.getByRole("combobox", { name: "buyer" }).selectOption("Org01");
    await page.getByRole("button", { name: "Check and sign" }).click();
    await dialog.getByText("Org03 leaves, and still sees this revision.").waitFor();
    await sign(page, "trader", "Sign and submit");
    await page.getByText("Only Org01 can read it.").waitFor();

    await ledger.records(name).set("INV-2", { amount: 100 });
    await spread(ledger, "admin-Org03");
    const former = await people.show("admin-Org03", `records/${name}`);
    await part(former, "Totals").getByText("12", { exact: true }).waitFor();
    await part(former, "Totals").getByText("include 1 superseded record").waitFor();
    await former.getByRole("link", { name: "INV-2" }).click();
    await former.getByText("It is superseded by revision 3.").waitFor();
    assert.equal(await former.getByRole("link", { name: "Amend" }).count(), 0);
  });

  test("a type is told in words, and its form loses nothing of it", async () => {
    const page = await people.show("admin", `record-types/${LOT}`);
    const type = page.getByRole("region", { name: "Record type", exact: true });
    await type.getByRole("row", { name: /^picked .*a date, as 2024-01-31/ }).waitFor();
    assert.match(await type.getByRole("row").nth(1).innerText(), /^number/);
    await type.getByText("Each organisation has its own keys.").waitFor();

    await people.show("admin", `record-types/${SHIPMENT}`);
    await type.getByText("packed → received, which may also change note").waitFor();
    await type.getByText(`lots refers to records of type ${LOT}`).waitFor();
    await look(page, "type");
    const dialog = page.getByRole("dialog");
    await page.getByRole("button", { name: "Suspend" }).click();
    await dialog.getByRole("heading", { name: `Suspend record type ${SHIPMENT}`, exact: true }).waitFor();
    await dialog.getByRole("button", { name: "Cancel" }).click();
    await page.getByRole("button", { name: "Change" }).click();
    await page.getByRole("button", { name: "Add a field" }).click();
    await page.getByLabel("Field name").last().fill("carrier");
    await look(page, "form");
    await page.getByRole("form").getByRole("button", { name: "Change" }).click();
    await sign(page, "admin");
    const { id, operation } = (await ledger.proposals()).find(({ operation }) => operation?.change);
    const { keyed, indexes, schema, revision } = operation.change.set_record_type;
    assert.deepEqual([keyed, indexes, schema["x-order"].at(-1)], [shipment.keyed, shipment.indexes, "carrier"]);

    const admin = await Ledger.open(join(directory, "../admin"));
    await admin.withdraw(id);
    const looser = {
      ...shipment,
      revision,
      indexes: undefined,
      keyed: { ...keyed, cancel: undefined, states: undefined },
    };
    const made = await admin.propose({ change: { set_record_type: looser } });
    const title = `Change record type ${SHIPMENT}: other signers, other states and other indexes`;
    const inbox = (await people.read("admin-Org02", title)).page();
    await inbox
      .getByRole("article", { name: title })
      .getByRole("row", { name: /^States .*packed → received.* none$/ })
      .waitFor();
    await look(inbox, "type-change");
    await admin.withdraw(made.id);
    await admin.close();
  });
});
