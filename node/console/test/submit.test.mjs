// Submits records in the console as the user whose directory TEST_USER names, such as network/users/trader. The admins of
// its network stand beside it.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { readFile } from "node:fs/promises";
import { after, afterEach, before, describe, test } from "node:test";

import { Ledger, parseKey, verify } from "minidlt";

import { violations } from "./axe.mjs";
import { faultsOf, keyOf, launch, shut, open, openBeside, skip, unlessLong } from "./browser.mjs";
import { confirmPublic, directory, part, setRecordType, sign as signAs, unfold } from "./people.mjs";

const WORKBOOK = new URL("../../import/src/table/samples/trades.xlsx", import.meta.url);
const HIDDEN = new URL("hidden.xlsx", WORKBOOK);
const TRADE = {
  type: "object",
  required: ["price", "qty"],
  additionalProperties: true,
  properties: {
    price: { type: "number", maximum: 40 },
    qty: { type: "integer", minimum: 60 },
    delivery: {
      type: "object",
      required: ["place"],
      properties: { place: { type: "string" }, gate: { type: "string" } },
    },
    marks: { type: "array", items: { type: "string" } },
    parts: { type: "array", items: { type: "object", properties: { weight: { type: "number" } } } },
  },
};

/** Drops a file somewhere on the page. Returns whether the page, and not the browser, decides what becomes of it. */
async function drop(page, name, content, place = ".drop") {
  const transfer = await page.evaluateHandle(
    ([name, base64]) => {
      const transfer = new DataTransfer();
      transfer.items.add(new File([Uint8Array.from(atob(base64), (one) => one.charCodeAt(0))], name));
      return transfer;
    },
    [name, Buffer.from(content).toString("base64")],
  );
  return page.locator(place).evaluate((element, dataTransfer) => {
    const tell = (type) =>
      element.dispatchEvent(new DragEvent(type, { dataTransfer, bubbles: true, cancelable: true }));
    return !tell("dragover") && !tell("drop");
  }, transfer);
}

/** Shows another screen. */
async function goTo(page, title) {
  await page.getByRole("navigation").getByRole("link", { name: title, exact: true }).click();
  await page.getByRole("heading", { name: title, level: 1 }).waitFor();
}

/** Confirms that everything is to be signed, with the key from its file. */
async function sign(page) {
  await page.locator(".tally").getByRole("button").click();
  await signAs(page, "trader", "Sign and submit");
}

/** Drops records as a file, and closes the page while the first ones are on their way. */
async function interrupt(page, name, records) {
  const held = new Promise((resolve) => {
    void page.route("**/v1/transactions", (route) =>
      route.request().method() === "POST" ? resolve() : route.continue(),
    );
  });
  await drop(page, name, JSON.stringify(records));
  await page.getByText(`${records.length} record${records.length === 1 ? "" : "s"} ready`).waitFor();
  await sign(page);
  await held;
  // All requests are held until then, so that a slow machine does not submit the whole file.
  await page.reload();
  await page.unroute("**/v1/transactions");
}

/** Has the page wait for what was on its way. */
async function finish(page) {
  await page.getByRole("button", { name: "Finish" }).click();
  await page.getByText("All of them are on the ledger.").waitFor();
}

/** Runs in a page: has the browser write to a store for a while, so that others wait. */
async function occupy({ database: name, store, ms }) {
  const opening = indexedDB.open(name);
  await new Promise((resolve) => (opening.onsuccess = resolve));
  const transaction = opening.result.transaction(store, "readwrite");
  transaction.oncomplete = () => opening.result.close();
  const end = Date.now() + ms;
  const goOn = () => {
    if (Date.now() < end) transaction.objectStore(store).count().onsuccess = goOn;
  };
  goOn();
}

/** Returns how much the browser keeps of submissions. */
function keptIn(page) {
  return page.evaluate(async () => {
    const settled = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
    const database = await settled(indexedDB.open("minidlt-journal"));
    const count = await settled(database.transaction("parts").objectStore("parts").count());
    database.close();
    return count;
  });
}

/** Returns all records that are found. */
async function recordsOf(ledger, search) {
  const records = [];
  for await (const { transaction } of ledger.transactions(search)) records.push(...transaction.records);
  return records;
}

async function saved(page, button) {
  const [download] = await Promise.all([page.waitForEvent("download"), button.click()]);
  return readFile(await download.path(), "utf8");
}

describe("the screen Submit", { skip }, () => {
  // Nodes look through few transactions without an index, so only new blocks are searched.
  let browser, ledger, type, page, from;
  before(async () => {
    browser = await launch();
    ledger = await Ledger.open(directory);
    from = (await ledger.status()).height;
    type = `lot-${Date.now()}`;
    await setRecordType({ name: type, schema: TRADE });
    page = await open(browser, directory, "submit");
  });
  afterEach(() => assert.deepEqual(faultsOf(page), []));
  after(async () => {
    if (page) await shut(page);
    await browser?.close();
    await ledger?.close();
  });

  /** Reloads the page, which then has neither records nor a key in memory. */
  async function restart(screen = "submit") {
    // What a failed test has left in the journal would fail the others, too.
    if ((await keptIn(page)) > 0) page = await shut(page).then(() => open(browser, directory));
    await page.evaluate((hash) => (location.hash = hash), `#/${screen}`);
    await page.reload();
  }

  test("a workbook with two bad rows is corrected, committed and proven", async () => {
    // The entry of the type is shown when the next block is there.
    await page.getByRole("combobox", { name: "Record type" }).selectOption(type);
    await drop(page, "trades.xlsx", await readFile(WORKBOOK));
    await page.getByText("2 with errors").waitFor();
    const submit = page.getByRole("button", { name: "Sign and submit" });
    assert.ok(await submit.isDisabled());
    await page.getByText("price: Must be at most 40.").waitFor();
    await page.getByLabel("price, line 4").fill("39.95");
    await page.getByLabel("qty, line 5").fill("much");
    await page.getByLabel("qty, line 5").blur();
    await page.getByText("“much” is not a number").waitFor();
    await page.getByLabel("qty, line 5").fill("75");
    await page.getByLabel("qty, line 5").blur();
    await page.getByText("2 records ready").waitFor();

    await sign(page);
    await page.getByText("All of them are on the ledger.").waitFor();
    const receipt = await saved(page, page.getByRole("button", { name: /^Save the receipt/ }).first());
    const { id, transaction } = await verify(receipt, ledger.user.genesis);
    assert.equal(transaction.operation.record.type, type);
    const records = await recordsOf(ledger, { recordType: type });
    assert.deepEqual(records.map(({ price }) => price).sort(), [39.1, 39.95]);
    assert.deepEqual(records.map(({ qty }) => qty).sort(), [100, 75]);
    assert.ok((await saved(page, page.getByRole("button", { name: "Save the list" }))).includes(id));
  });

  test("a record is written in a form", async () => {
    await page.getByRole("button", { name: "Submit more" }).click();
    await page.getByRole("combobox", { name: "Record type" }).selectOption(type);
    await page.getByLabel("price").fill("50");
    await page.getByLabel("qty").fill("60");
    await page.getByRole("button", { name: "Check and sign" }).click();
    await page.getByText("Must be at most 40.").waitFor();
    await page.getByLabel("price").fill("5");
    await page.getByLabel("gate").fill("3");
    await page.getByLabel("place").fill("Oslo");
    await page.getByLabel("marks 1", { exact: true }).fill("wet");
    await page.getByLabel("marks 2", { exact: true }).fill("cold");
    await page.getByRole("button", { name: "Remove marks 1" }).click();
    await page.getByRole("button", { name: "Add to parts" }).click();
    const focusedWeight = (nth) => page.getByLabel(`weight, parts ${nth}`).and(page.locator(":focus"));
    await focusedWeight(1).fill("9");
    await page.keyboard.press("Enter");
    await focusedWeight(2).fill("101.125");
    await page.keyboard.press("Shift+Enter");
    await focusedWeight(1).waitFor();
    await page.getByRole("button", { name: "Remove parts 1" }).click();
    await focusedWeight(1).waitFor();
    assert.deepEqual(await violations(page), []);
    await page.getByRole("button", { name: "Check and sign" }).click();
    await confirmPublic(page.getByRole("dialog"));
    await page.getByRole("dialog").getByRole("button", { name: "Sign and submit" }).click();
    await page.getByText("All of them are on the ledger.").waitFor();
    const [record] = await recordsOf(ledger, { recordType: type, where: [["price", "eq", 5]], from });
    const expected = { price: 5, qty: 60, delivery: { place: "Oslo", gate: "3" }, marks: ["cold"], parts: [{ weight: 101.125 }] }; // prettier-ignore
    assert.deepEqual(record, expected);
  });

  test("a long sheet is reviewed a page at a time", async () => {
    await page.getByRole("button", { name: "Submit more" }).click();
    await page.getByRole("combobox", { name: "Record type" }).selectOption(type);
    const rows = Array.from({ length: 120 }, (_, at) => `${at / 4},${at === 80 ? "" : 60 + at},lot ${at}`);
    await drop(page, "lots.csv", ["price,qty,lot", ...rows].join("\n"));
    await page.getByText("1 with errors").waitFor();
    assert.equal(await page.locator(".record-table tbody").count(), 1);
    const qty = page.getByLabel("qty, line 82");
    await qty.fill("75");
    const { y: before } = await qty.boundingBox();
    await qty.blur();
    await page.getByText("120 records ready").waitFor();
    await page.getByText("51 to 100 of 120").waitFor();
    assert.equal(await page.locator(".record-table tbody").count(), 50);
    const { y: after } = await qty.boundingBox();
    assert.ok(Math.abs(after - before) < 2, `it was at ${before}, and is at ${after}`);

    await page.locator(".tally").getByRole("button").click();
    const dialog = page.getByRole("dialog", { name: "Submit 120 records" });
    await dialog.getByText("1 to 50 of 120").waitFor();
    const seen = [];
    for (;;) {
      seen.push(...(await dialog.locator("tbody tr td:last-child").allTextContents()));
      const next = dialog.getByRole("button", { name: "Next" });
      if (await next.isDisabled()) break;
      await next.click();
    }
    assert.deepEqual(seen, Array.from({ length: 120 }, (_, at) => `lot ${at}`)); // prettier-ignore
    assert.deepEqual(await violations(page), []);
    await page.getByRole("button", { name: "Cancel" }).click();
    await page.getByRole("button", { name: "Discard" }).click();
  });

  test("corrections are there after a look at another screen, and no file takes their place unasked", async () => {
    await page.getByRole("combobox", { name: "Record type" }).selectOption(type);
    assert.ok(await drop(page, "lots.csv", "price,qty\n41,1\n12,much\n", "h1"));
    // All faults of a row are told at once.
    await page.getByText("price: Must be at most 40.").waitFor();
    await page.getByText("qty: Must be at least 60.").waitFor();
    await page.getByLabel("price, line 2").fill("39");
    await page.getByLabel("price, line 2").blur();
    await page.getByText("price: Must").waitFor({ state: "detached" });
    await page.getByLabel("qty, line 3").fill("lots");
    await page.getByLabel("qty, line 3").blur();
    await page.getByText("“lots” is not a number").waitFor();

    await goTo(page, "Ledger");
    assert.ok(await drop(page, "other.csv", "a\n1\n", "h1"));
    await goTo(page, "Submit");
    assert.equal(await page.getByLabel("price, line 2").inputValue(), "39");
    assert.equal(await page.getByLabel("qty, line 3").inputValue(), "lots");
    assert.equal(await page.getByRole("combobox", { name: "Record type" }).inputValue(), type);
    // Other rules apply to what was corrected, too.
    await page.getByRole("combobox", { name: "Record type" }).selectOption("");
    await page.getByText("qty: Must").waitFor({ state: "detached" });
    await page.getByText("2 records ready").waitFor();
    assert.equal(await page.getByLabel("price, line 2").inputValue(), "39");

    const asked = page.waitForEvent("dialog");
    await page.close({ runBeforeUnload: true });
    const dialog = await asked;
    assert.equal(dialog.type(), "beforeunload");
    await dialog.dismiss();
    await drop(page, "none.csv", "price,qty\n");
    const question = page.getByRole("dialog", { name: "Read none.csv?" });
    await question.getByRole("button", { name: "Cancel" }).click();
    await page.getByLabel("price, line 2").waitFor();
    await drop(page, "none.csv", "price,qty\n");
    await question.getByRole("button", { name: "Read the file" }).click();
    await page.getByText("none.csv contains no records.").waitFor();
  });

  test("problems of a whole file name the settings that fix them", async () => {
    const choose = async (choices) => {
      for (const [label, text] of Object.entries(choices)) await page.getByLabel(label, { exact: true }).fill(text);
      await page.getByRole("button", { name: "Read it again" }).click();
    };
    await drop(page, "hidden.xlsx", await readFile(HIDDEN));
    await page.getByText("to submit a hidden one, use “Sheet” NAME, of: Orders, Rates (hidden)").waitFor();
    await choose({ Sheet: "Rates" });
    await page.getByText("line 4: this row and 1 more are hidden; use “Leave out” hidden").waitFor();
    await page.getByText('column "discount" is hidden').waitFor();
    await choose({ "Leave out": "hidden" });
    await page.getByRole("columnheader", { name: "partner" }).waitFor();
    assert.equal(await page.getByRole("columnheader", { name: "discount" }).count(), 0);
    await page.getByText("How the file is read").click();
    await choose({ "Leave out": "", Accept: "hidden" });
    await page.getByRole("columnheader", { name: "discount" }).waitFor();

    await drop(page, "broker.csv", '"Price, net",,Fee\n5,EUR,1\n6,USD,2\n');
    const names = String.raw`Price\, net,column 2,Fee`;
    await page.getByText(`use “Rows” 2- and “Column names” ${names}`).waitFor();
    await choose({ Rows: "2-", "Column names": names });
    await page.getByText("2 records ready").waitFor();
    await page.getByRole("columnheader", { name: "Price, net" }).waitFor();
    for (const [name, text] of [
      ["latin.csv", "name,kg\nMüller,5\n"],
      ["latin.jsonl", '{"name": "Müller"}\n'],
    ]) {
      await drop(page, name, Buffer.from(text, "latin1"));
      await page.getByText(new RegExp(`${name}: line .: it is not UTF-8 text.*use “Encoding” windows-1252`)).waitFor();
      await choose({ Encoding: "windows-1252" });
      await page.getByText("1 record ready").waitFor();
    }

    await drop(page, "bad.csv", "a,b\n1\n2,3\n");
    await page.getByText("line 2: 1 cells where the heading has 2 columns").waitFor();
  });

  test("a large file is read, and few of its rows are drawn", { skip: unlessLong }, async () => {
    const rows = Array.from({ length: 30_000 }, (_, at) => `${at},${at / 4 + 0.1},Fjord`);
    await drop(page, "large.csv", ["number,price,buyer", ...rows].join("\n"));
    await page.getByText("30,000 records ready").waitFor();
    assert.equal(await page.locator(".record-table tbody").count(), 50);
  });

  test("records are not submitted twice after a lost answer, from another window, or in a file that has grown", async () => {
    let lost = 0;
    await page.route("**/v1/transactions", async (route) => {
      if (route.request().method() !== "POST" || lost++ > 0) return route.continue();
      await route.fetch();
      await route.abort();
    });
    const other = await openBeside(page);
    const batch = `meanwhile ${Date.now()}`;
    for (const window of [page, other]) {
      await drop(window, "day.json", JSON.stringify([{ batch, lot: 1 }, { batch, lot: 2 }])); // prettier-ignore
      await window.getByText("2 records ready").waitFor();
    }
    await sign(page);
    await page.getByText("All of them are on the ledger.").waitFor();
    await other.locator(".tally").getByRole("button").click();
    const dialog = other.getByRole("dialog", { name: "Submit 2 records" });
    await dialog.getByText("All of these records were submitted from this browser already").waitFor();
    assert.ok(await dialog.getByRole("button", { name: "Sign and submit" }).isDisabled());
    await dialog.getByLabel("Commit them a second time").waitFor();
    assert.deepEqual([...faultsOf(page), ...faultsOf(other)], []);
    await other.close();
    const found = await recordsOf(ledger, { where: [["batch", "eq", batch]], from });
    assert.deepEqual([lost > 0, found.length], [true, 2]);
    await page.unroute("**/v1/transactions");
    await page.reload();
    await drop(page, "day (1).json", JSON.stringify([1, 2, 3].map((lot) => ({ batch, lot }))));
    await page.getByText("2 of these records were submitted from this browser already").waitFor();
    assert.deepEqual(await violations(page), []);
  });

  test("a page that is closed meanwhile goes on where it was, and each record is on the ledger once", async () => {
    const batch = `closed ${Date.now()}`;
    const file = JSON.stringify(Array.from({ length: 1200 }, (_, lot) => ({ batch, lot })));
    // The first part is answered, the second is on its way when the page is closed, and the others are never sent.
    let posts = 0;
    const held = new Promise((resolve) => {
      void page.route("**/v1/transactions", async (route) => {
        if (route.request().method() !== "POST" || posts++ === 0) return route.continue();
        resolve(route.request());
      });
    });
    await drop(page, "lots.json", file);
    await page.getByText("1,200 records ready").waitFor();
    await sign(page);
    const late = await held;
    await page.evaluate(() => (location.hash = "#/overview"));
    await page.reload();
    await page.unroute("**/v1/transactions");

    await page.getByRole("link", { name: "Review and finish" }).click();
    const told = part(page, "Interrupted");
    const numberOf = async (text) =>
      Number(/[\d,]+/.exec(await told.getByText(text).textContent())[0].replace(",", ""));
    const [sent, missing] = [await numberOf("possibly on the ledger"), await numberOf("not sent")];
    assert.ok(sent > 0 && missing > 0 && sent + missing <= 1200, `${sent}, ${missing}`);
    const sending = { data: late.postDataBuffer(), headers: { "content-type": late.headers()["content-type"] } };
    assert.ok((await page.context().request.post(late.url(), sending)).ok());
    assert.deepEqual(await violations(page), []);
    await told.getByRole("button", { name: "Finish" }).click();
    await page.getByText("All of them are on the ledger.").waitFor();
    await page.getByText(`${missing.toLocaleString()} records of lots.json are not on the ledger`).waitFor();
    assert.deepEqual(await violations(page), []);

    await page.reload();
    // The first record is on the ledger, and is not recognised if it was corrected.
    await drop(page, "lots.json", file.replace('"lot":0', '"lot":-1'));
    await page.getByText("1,200 records ready").waitFor();
    await page.locator(".tally").getByRole("button").click();
    await page.getByRole("dialog").getByText("1 record of the interrupted submission is on the ledger").waitFor();
    await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
    await drop(page, "lots.json", file);
    await page.getByText("1,200 records ready").waitFor();
    await page.locator(".tally").getByRole("button").click();
    const dialog = page.getByRole("dialog", { name: `Submit ${missing.toLocaleString()} record` });
    await dialog.getByLabel("Your signing key").setInputFiles(await keyOf(directory));
    await confirmPublic(dialog);
    await dialog.getByRole("button", { name: "Sign and submit" }).click();
    // A busy machine needs longer than the default to sign and commit about a thousand records.
    await page.getByText("All of them are on the ledger.").waitFor({ timeout: 120_000 });
    const found = await recordsOf(ledger, { where: [["batch", "eq", batch]], from });
    assert.deepEqual(found.map(({ lot }) => lot).sort((one, other) => one - other), [...Array(1200).keys()]); // prettier-ignore
    assert.equal(await keptIn(page), 0);
  });

  test("two interrupted files are told apart, and what was private stays private", async () => {
    await restart();
    const batch = `two ${Date.now()}`;
    const lots = (file, count) => Array.from({ length: count }, (_, lot) => ({ batch, file, lot }));
    const [secret, open_] = [lots("secret", 12), lots("open", 510)];
    const holders = page.getByLabel("Who gets the records");
    const missing = async (name) => {
      const told = page.getByText(new RegExp(`[0-9]+ records? of ${name} (is|are) not on the ledger`));
      return Number(/([0-9]+) records? of/.exec(await told.textContent())[1]);
    };
    const submitRest = async (name, records, text, hasKey = false) => {
      const count = await missing(name);
      assert.ok(count > 0 && count < records.length, `${count}`);
      await drop(page, name, JSON.stringify(records));
      await page.getByText(`${records.length} records ready`).waitFor();
      await page.locator(".tally").getByRole("button").click();
      const dialog = page.getByRole("dialog", { name: `Submit ${count} record` });
      await dialog.getByText(text).waitFor();
      if (!hasKey) await dialog.getByLabel("Your signing key").setInputFiles(await keyOf(directory));
      await confirmPublic(dialog);
      await dialog.getByRole("button", { name: "Sign and submit" }).click();
      await page.getByText("All of them are on the ledger.").waitFor();
    };
    await unfold(page, "Readers");
    await holders.selectOption("Only some organisations");
    await page.getByLabel("Org03").check();
    await interrupt(page, "secret.json", secret);
    await finish(page);
    await page.reload();
    await interrupt(page, "open.json", open_);
    await finish(page);
    await missing("secret.json");
    await page.reload();
    await submitRest("open.json", open_, "All members can read it.");
    await page.getByRole("button", { name: "Submit more" }).click();
    await submitRest("secret.json", secret, "Only Org01, Org03 can read the record.", true);
    assert.equal(await keptIn(page), 0);

    const found = [];
    for await (const { transaction } of ledger.transactions({ where: [["batch", "eq", batch]], from })) {
      const [{ file, lot }] = transaction.records;
      found.push([file, Number(lot), transaction.operation.private !== undefined]);
    }
    const expected = [...secret, ...open_].map(({ file, lot }) => [file, lot, file === "secret"]);
    assert.deepEqual(found.sort(), expected.sort());
  });

  test("what was private stays private when the person gives up the rest", async () => {
    await restart();
    const batch = `given up ${Date.now()}`;
    const records = Array.from({ length: 12 }, (_, lot) => ({ batch, lot }));
    const assertPrivate = async () => {
      assert.ok(await page.getByLabel("Org03").isChecked());
      const holders = page.getByLabel("Who gets the records");
      assert.equal(await holders.locator("option:checked").textContent(), "Only some organisations");
    };
    await unfold(page, "Readers");
    await page.getByLabel("Who gets the records").selectOption("Only some organisations");
    await page.getByLabel("Org03").check();
    await interrupt(page, "secret.json", records);
    await finish(page);
    await page.getByRole("button", { name: "Submit more" }).click();
    await page.getByLabel("Org03").waitFor();
    await assertPrivate();

    await page.reload();
    await drop(page, "secret.json", JSON.stringify(records));
    await page.getByText("12 records ready").waitFor();
    const giveUp = page.getByRole("button", { name: "Do not submit the rest" });
    await giveUp.click();
    await giveUp.waitFor({ state: "detached" });
    await assertPrivate();
    // Another file has nothing to do with it.
    await drop(page, "other.json", JSON.stringify(records.slice(0, 1)));
    await page.getByText("1 record ready").waitFor();
    const readers = page.getByLabel("Who gets the records").locator("option:checked");
    assert.equal(await readers.textContent(), "All members");
  });

  test("what the browser cannot keep is not sent", async () => {
    await restart();
    const batch = `full ${Date.now()}`;
    await page.evaluate(() => {
      const { put } = IDBObjectStore.prototype;
      IDBObjectStore.prototype.put = function (value, key) {
        if (!globalThis.hasRoom && value.sent?.size > 0) throw new DOMException("full", "QuotaExceededError");
        return put.call(this, value, key);
      };
    });
    await drop(page, "lot.json", JSON.stringify([{ batch }]));
    await page.getByText("1 record ready").waitFor();
    await sign(page);
    await page.getByText("this browser could not store it").waitFor();
    assert.equal((await recordsOf(ledger, { where: [["batch", "eq", batch]], from })).length, 0);
    await page.evaluate(() => (globalThis.hasRoom = true));
    await page.getByRole("button", { name: "Correct and submit these again" }).click();
    await page.locator(".tally").getByRole("button").click();
    await confirmPublic(page.getByRole("dialog"));
    await page.getByRole("dialog").getByRole("button", { name: "Sign and submit" }).click();
    await page.getByText("All of them are on the ledger.").waitFor();
    assert.equal((await recordsOf(ledger, { where: [["batch", "eq", batch]], from })).length, 1);
  });

  test("a key is forgotten with the records that were signed with it", async () => {
    await restart();
    await interrupt(page, "lot.json", [{ batch: `forgotten ${Date.now()}` }]);
    await page.getByText("1 record signed and possibly on the ledger").waitFor();
    assert.ok((await keptIn(page)) > 0);
    await page.evaluate(() => (location.hash = "#/key"));
    await page.getByLabel("Your signing key").setInputFiles(await keyOf(directory));
    await page.getByRole("button", { name: "Forget this key" }).click();
    await page.getByRole("dialog").getByText("the node confirmed 1 record").waitFor();
    assert.deepEqual(await violations(page), []);
    await page.evaluate(occupy, { database: "minidlt-journal", store: "parts", ms: 1000 });
    await page.getByRole("button", { name: "Forget both" }).click();
    await page.getByText("not chosen").waitFor();
    assert.equal(await keptIn(page), 0);
  });

  test("another window waits for a file that is being submitted, and finishes it even on a full disk", async () => {
    await restart();
    const batch = `windows ${Date.now()}`;
    const file = JSON.stringify([{ batch }]);
    const held = new Promise((resolve) => {
      void page.route("**/v1/transactions", (route) =>
        route.request().method() === "POST" ? resolve() : route.continue(),
      );
    });
    await drop(page, "lot.json", file);
    await page.getByText("1 record ready").waitFor();
    await sign(page);
    await held;

    const other = await openBeside(page);
    await drop(other, "lot.json", file);
    await other.getByText("1 record ready").waitFor();
    await other.locator(".tally").getByRole("button").click();
    await other.getByText("Another window is submitting lot.json").waitFor();
    await page.close();
    // The browser may take a moment to notice.
    await other.waitForFunction(() => {
      dispatchEvent(new Event("focus"));
      return document.body.innerText.includes("possibly on the ledger");
    });
    page = other;
    // As on a full disk.
    await page.evaluate(() => {
      IDBObjectStore.prototype.put = () => {
        throw new DOMException("full", "QuotaExceededError");
      };
    });
    await finish(page);
    assert.equal((await recordsOf(ledger, { where: [["batch", "eq", batch]], from })).length, 1);
    assert.equal(await keptIn(page), 0);
  });

  test("only the key of the ledger is taken, and a key that browsers sign with is kept", async () => {
    await restart("key");
    const pem = generateKeyPairSync("ed25519").privateKey.export({ format: "pem", type: "pkcs8" });
    const file = { name: "user.key", mimeType: "application/x-pem-file", buffer: Buffer.from(pem) };
    const input = page.getByLabel("Your signing key");
    await input.setInputFiles(file);
    await page.getByText("is not the registered key of").waitFor();
    await input.setInputFiles({ ...file, buffer: Buffer.from("no key") });
    await page.getByText("does not contain a signing key").waitFor();

    // As if the ledger had this key.
    await page.context().route("**/v1/me", async (route) => {
      const response = await route.fetch();
      const me = await response.json();
      await route.fulfill({ response, json: { ...me, user: { ...me.user, public_key: parseKey(pem).publicKey } } });
    });
    await page.reload();
    await input.setInputFiles(file);
    await page.getByText("kept in this browser").waitFor();
    await page.reload();
    await page.getByText("kept in this browser").waitFor();
    const other = await openBeside(page);
    await other.getByText("kept in this browser").waitFor();
    await page.evaluate(occupy, { database: "minidlt", store: "keys", ms: 1000 });
    await page.getByRole("button", { name: "Forget this key" }).click();
    await page.getByText("not chosen").waitFor();
    await other.getByText("not chosen").waitFor();
    await page.reload();
    await page.getByText("not chosen").waitFor();
    assert.deepEqual([...faultsOf(page), ...faultsOf(other)], []);
  });
});
