// Documents in a running network: attached on the screen for submissions, and downloaded by another member.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";

import { Ledger } from "minidlt";

import { violations } from "./axe.mjs";
import { keyOf, launch, skip } from "./browser.mjs";
import { confirmPublic, directory, fresh, pagesOf, part, setRecordType, unfold } from "./people.mjs";

const LOT = fresh("lot");
const file = (name, text) => ({ name, mimeType: "", buffer: Buffer.from(text) });

describe("documents", { skip }, () => {
  let browser, people, ledger;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    ledger = await Ledger.open(directory);
    await setRecordType({ name: LOT, schema: { type: "object" }, keyed: { key: ["number"] } });
  });
  after(async () => {
    await people.leave().finally(() => Promise.all([ledger.close(), browser.close()]));
  });

  /** Submits a record with a document that has its name as its text. Returns the id of the transaction. */
  async function submit(type, record, name, { amend = false } = {}) {
    const start = (await ledger.status()).height + 1;
    const page = await people.show("trader", "submit");
    await page.getByRole("combobox", { name: "Record type" }).selectOption(type);
    await unfold(page, "Readers");
    await page.getByLabel("Documents for all members").setInputFiles(file(name, name));
    await page.locator(".drop input").setInputFiles(file("record.json", JSON.stringify(record)));
    if (amend) await page.getByLabel("Amend 1 record").check();
    await page.getByRole("button", { name: "Sign and submit" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText(`permanently, for all members: ${name}`).waitFor();
    const key = dialog.locator("input[type=file]");
    if ((await key.count()) > 0) await key.setInputFiles(await keyOf(directory));
    await confirmPublic(dialog);
    await dialog.getByRole("button", { name: "Sign and submit" }).click();
    await page.getByRole("button", { name: "Submit more" }).click();
    for await (const { transactions } of ledger.blocks({ start })) if (transactions[0]) return transactions[0].id;
  }

  async function download(screen, name) {
    const page = await people.show("admin-Org03", screen);
    const button = part(page, "Documents").getByRole("listitem").filter({ hasText: name }).getByRole("button");
    const [saved] = await Promise.all([page.waitForEvent("download"), button.click()]);
    assert.deepEqual(await violations(page), []);
    return readFile(await saved.path(), "utf8");
  }

  test("that of a plain record goes to another member", async () => {
    const id = await submit("", { passed: true }, "report.txt");
    assert.equal(await download(`transaction/${id}`, "report.txt"), "report.txt");
  });

  test("an amendment shows its own, and its record those of all revisions", async () => {
    await submit(LOT, { number: "L-1", kg: 500 }, "origin.txt");
    const id = await submit(LOT, { number: "L-1", kg: 480 }, "weighing.txt", { amend: true });
    assert.equal(await download(`transaction/${id}`, "weighing.txt"), "weighing.txt");
    for (const name of ["origin.txt", "weighing.txt"]) assert.equal(await download(`record/${LOT}/L-1`, name), name);
  });
});
