// Statements in a running network: a member makes them in the console, and an auditor checks them on the page for that.

import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { Ledger, verifyStatement } from "minidlt";

import { wholePage } from "../../clients/typescript/page/build.mjs";
import { launch, skip } from "./browser.mjs";
import { beside, directory, fresh, look, pagesOf, part, setRecordType, sign, spread } from "./people.mjs";

const [TRADE, LOT] = [fresh("trade"), fresh("lot")];
const schema = { type: "object", properties: { price: { type: "number" } } };
const file = (name, text) => ({ name, mimeType: "", buffer: Buffer.from(text) });
const committed = async (submitting) => (await submitting).committed();

async function download(button) {
  const [saved] = await Promise.all([button.page().waitForEvent("download"), button.click()]);
  return file(saved.suggestedFilename(), await readFile(await saved.path()));
}

describe("statements", { skip }, () => {
  let browser, people, ledger, folder;
  before(async () => {
    [browser, ledger, folder] = await Promise.all([
      launch(),
      Ledger.open(directory),
      mkdtemp(join(tmpdir(), "minidlt-")),
    ]);
    people = pagesOf(browser);
    await Promise.all([
      setRecordType({ name: TRADE, schema }),
      setRecordType({ name: LOT, schema, keyed: { key: ["number"] } }),
    ]);
  });
  after(async () => {
    await people.leave().finally(() => Promise.all([ledger.close(), browser.close(), rm(folder, { recursive: true })]));
  });

  async function openDialog(screen) {
    const page = await people.show("trader", screen);
    await page.getByRole("button", { name: "Statement" }).click();
    return page.getByRole("dialog");
  }

  /** Goes from a transaction to the page of a record that it revised. */
  async function openProofs(transaction, key) {
    const page = await people.show("trader", `transaction/${transaction}`);
    await page.getByRole("navigation", { name: "Pages of records" }).getByRole("link", { name: key }).click();
    await page.getByRole("button", { name: "Prove" }).click();
    return page.getByRole("dialog");
  }

  async function fetchFrom(dialog) {
    const saved = await download(dialog.getByRole("button", { name: "Download statement" }));
    await dialog.getByText(/The statement is valid.*none is missing/).waitFor();
    await look(dialog.page(), `statement-${saved.name.split(/\W/)[0]}`);
    await dialog.getByRole("button", { name: "Close" }).click();
    return saved;
  }

  test("a type gets a tally, which no later change takes away", async () => {
    const dialog = await openDialog(`record-types/${TRADE}`);
    await dialog.getByText("This type has no tally").waitFor();
    await dialog.getByRole("button", { name: "Close" }).click();
    const page = await people.show("admin", `record-types/${TRADE}`);
    await page.getByRole("button", { name: "Change" }).click();
    await page.getByLabel("Keep a tally").check();
    await page.getByRole("form").getByRole("button", { name: "Change" }).click();
    await page
      .getByRole("dialog")
      .getByRole("row", { name: /^Tally none The ledger counts/ })
      .waitFor();
    await sign(page, "admin");
    await people.signInInbox(`Change record type ${TRADE}: a tally`, "admin-Org02", "admin-Org03");
    await part(page, "Record type").getByText("The ledger has counted its records since").waitFor();

    const admin = await Ledger.open(beside("admin"));
    const { revision } = (await admin.entry("record-types", TRADE)).value;
    const set_record_type = { name: TRADE, revision, schema, indexes: ["price"] };
    const { id } = await admin.propose({ change: { set_record_type } });
    const proposal = await people.read("admin-Org02", new RegExp(`${TRADE}: other indexes$`));
    await proposal.getByRole("row", { name: /^Indexes/ }).waitFor();
    assert.doesNotMatch(await proposal.innerText(), /tally/i);
    await admin.withdraw(id);
    await admin.close();
  });

  test("that of a period has exact totals, a harmless export, and tells its documents", async () => {
    const attachments = (name) => [new File([`text of ${name}`], name)];
    const contents = [
      { price: 0.1, note: "=1+1", time: "noon" },
      { units: 2n ** 63n + 1n },
      { units: 1e21 },
      { units: -1e-7 },
    ];
    contents.push(...Array.from({ length: 250 }, () => ({})));
    await committed(ledger.send({ record: { type: TRADE, contents } }));
    const open = await committed(
      ledger.submit({ price: 0.2 }, { recordType: TRADE, attachments: attachments("open.txt"), publicOnly: true }),
    );
    const options = {
      recordType: TRADE,
      privateTo: ["Org03"],
      attachments: [...attachments("a.txt"), ...attachments("b.txt")],
    };
    const { id } = await committed(ledger.submit({ price: 4.35, note: "secret" }, options));
    const disclosure = await ledger.disclose(id, ["b.txt"]);

    const dialog = await openDialog(`ledger/recordType/${TRADE}`);
    await dialog.getByLabel("First day").fill("2020-01-01");
    await dialog.getByLabel("Last day").fill("2999-03-31");
    const asking = dialog.page().waitForRequest(/\/statement\?/);
    await dialog.getByRole("button", { name: "Download statement" }).click();
    assert.ok((await asking).url().includes(`since=${Date.parse("2020-01-01")}&until=${Date.parse("2999-04-01")}`));
    await dialog.getByRole("alert").getByText("nothing can be proven of the time after it").waitFor();
    await dialog.getByLabel("Last day").clear();
    await dialog.getByLabel("price").check();
    await dialog.getByLabel("Other fields").fill("a.txt");
    const statement = await fetchFrom(dialog);
    assert.ok(!statement.buffer.includes("secret"));

    await writeFile(join(folder, "verify.html"), wholePage());
    const page = await browser.newPage({ offline: true });
    await page.goto(pathToFileURL(join(folder, "verify.html")).href);
    const give = (...files) => page.getByLabel("Choose files").setInputFiles(files);
    const documents = ["open.txt", "a.txt", "b.txt"].map((name) => file(`my ${name}`, `text of ${name}`));
    await give(file("genesis.yaml", ledger.user.genesis), statement, ...documents, file("a.txt", "text of a.txT"));
    await page.getByText("1 of 1 proofs are valid. 2 of 4 other files").waitFor();
    await page.getByText(`my a.txt✓ This matches document a.txt of transaction ${id}`).waitFor();
    await page.getByText(`a.txt✗ This differs from the document of that name in transaction ${id}`).waitFor();
    assert.deepEqual(await page.getByRole("group", { name: "Totals" }).locator("tbody tr").allInnerTexts(), [
      "price\t4.65\t3\t253",
      "units\t1009223372036854775808.9999999\t3\t253",
    ]);
    await page.getByText("Showing the first 200 of 256.").waitFor();
    await look(page, "statement-page");
    const table = await download(page.getByRole("button", { name: "Export as CSV" }));
    const lines = table.buffer.toString().trimEnd().split("\n");
    assert.equal(lines.length, 1 + 256);
    assert.match(lines[0], /^\ufefftime,action,name,revision,note,price,content\.time,units,/);
    assert.match(lines[1], /Z,create,,,'=1\+1,0\.1,noon,,/);
    assert.match(lines[2], /,9223372036854775809,/);

    await page.reload();
    const proofs = [file("receipt.json", (await open.receipt()).text), file("disclosure.json", disclosure.text)];
    await give(file("genesis.yaml", ledger.user.genesis), ...proofs, ...documents);
    await page.getByText("2 of 2 proofs are valid. 2 of 3 other files").waitFor();
    await page.getByText("my a.txt✗ No valid proof").waitFor();
  });

  test("that of a record has all its revisions, also if another holder has one with its key", async () => {
    const contentsOf = async ({ buffer }) => {
      const contents = [];
      for await (const { records } of (await verifyStatement(buffer, ledger.user.genesis)).entries()) {
        contents.push(records[0].content);
      }
      return contents;
    };
    const lots = ledger.records(LOT);
    await lots.load([{ number: "L-1" }, { number: "L/2", price: 1 }]);
    await (await lots.set("L/2", { price: 2 })).receipt();
    const { value: first } = await lots.history("L/2").next();
    const dialog = await openProofs(first.transaction, "L/2");
    assert.deepEqual(await contentsOf(await fetchFrom(dialog)), [first.content, { number: "L/2", price: 2 }]);

    const partner = await Ledger.open(beside("admin-Org03"));
    const theirs = partner.records(LOT, { privateTo: ["Org01"] });
    await theirs.load([{ number: "P-1", price: 3, note: "secret" }]);
    const { id } = await theirs.set("P-1", { note: "more secret" });
    await spread(partner, "trader").finally(() => partner.close());
    await ledger.records(LOT, { privateTo: ["Org03"] }).load([{ number: "P-1", price: 4, _owner: "Org01" }]);
    await (await openProofs(id, "P-1")).getByLabel("price").check();
    assert.deepEqual(await contentsOf(await fetchFrom(dialog)), Array(2).fill({ number: "P-1", price: 3 }));
  });
});
