// Drops files onto the page that checks proofs, in Chromium.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { after, before, beforeEach, describe, test } from "node:test";

import { launch, skip } from "./browser.mjs";
import { balances, forged, genesis, sound } from "./statement-vectors.mjs";

const vectors = JSON.parse(readFileSync(new URL("../../../../protocol/tests/vectors.json", import.meta.url), "utf8"));
const files = {
  "genesis.yaml": vectors["genesis bft, as JSON"],
  "receipt.json": vectors.receipt,
  "edited.json": vectors.receipt.replace('"height": 1', '"height": 2'),
  "other.json": vectors.disclosure,
  "nobody.json": vectors["state proof of absence, user/nobody@Org01"],
  "food.yaml": vectors["genesis with types, as JSON"],
  "lot.json": vectors["record proof"],
  "other lot.json": vectors["record proof"].replace("L-1", "L-2"),
  "no lot.json": vectors["record proof, of absence"],
  "<img src=x onerror=alert(1)>.txt": "hello",
  "books.yaml": genesis,
  ...Object.fromEntries(sound.map(({ file }, at) => [`${at}.statement`, file])),
  ...Object.fromEntries(Object.entries(balances).map(([name, file]) => [`cash.${name}`, file])),
  "deal.pdf": "abc",
};
const { TEST_STATEMENT, TEST_GENESIS } = process.env;

describe("the page", { skip }, () => {
  let folder, browser, page, devices;
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), "minidlt-"));
    for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
    browser = await launch();
    page = await browser.newPage({ offline: true });
    page.on("dialog", (dialog) => assert.fail(`a dialog: ${dialog.message()}`));
    devices = await page.context().newCDPSession(page);
  });
  after(async () => {
    await browser?.close();
    await rm(folder, { recursive: true });
  });
  beforeEach(() => page.goto(new URL("../page/dist/verify.html", import.meta.url).href));

  /** Drops files as the mouse does, and waits until they are checked. */
  async function drop(...names) {
    const data = { items: [], files: names.map((name) => resolve(folder, name)), dragOperationsMask: 1 };
    await page.locator("#status").evaluate((status) => status.replaceChildren());
    for (const type of ["dragEnter", "dragOver", "drop"]) {
      await devices.send("Input.dispatchDragEvent", { type, x: 100, y: 100, data });
    }
    const isDone = () => /\.$/.test(document.getElementById("status").textContent);
    await page.waitForFunction(isDone, undefined, { timeout: TEST_STATEMENT ? 600_000 : 60_000 });
  }
  const text = (selector) => page.locator(selector).innerText();

  test("says what a sound receipt proves, and what not", async () => {
    await drop("genesis.yaml", "receipt.json");
    assert.equal(await text("#status"), "1 of 1 proofs are valid.");
    const result = await text("#results .good");
    assert.match(result, /The transaction of broker@Org02 was committed in block 1, on 2023-11-14 22:13:21 UTC\./);
    assert.match(result, /"ISIN": "CH0012005267"/);
    assert.match(result, new RegExp(`Proven by\\s+.*${vectors["genesis bft, id"]}`));
    assert.match(result, /Not proven\s+That what it says is true/);
  });

  test("takes files one after the other, and other kinds of proofs", async () => {
    await drop("nobody.json");
    assert.match(await text("#status"), /Now choose the genesis file/);
    await drop("genesis.yaml");
    assert.equal(await text("#status"), "1 of 1 proofs are valid.");
    assert.match(await text("#results"), /the ledger held nothing under this name/);
  });

  test("says what a record was, or that there was none", async () => {
    await drop("food.yaml", "lot.json", "no lot.json", "other lot.json");
    assert.equal(await text("#status"), "2 of 3 proofs are valid.");
    const [lot, none] = await page.locator("#results .good").allInnerTexts();
    assert.match(lot, /after block \d+, lot L-1 of Org01 was at revision 2, which is this\./);
    assert.match(lot, /"kg": 510\.5.*Not proven\s+.* that nobody has amended or cancelled it since\./s);
    assert.match(none, /these organisations had no lot L-9\.\s+Had no such record\s+Org01, Org02/);
  });

  test("shows that an edited receipt proves nothing", async () => {
    await drop("genesis.yaml", "edited.json", "receipt.json");
    assert.equal(await text("#status"), "1 of 2 proofs are valid.");
    assert.match(await text("#results .bad"), /edited\.json\s+✗ This proof is invalid\s+.* It proves nothing\./);
  });

  test("says what to do with a proof from another network", async () => {
    await drop("genesis.yaml", "other.json");
    assert.match(await text("#results .bad"), /Choose the genesis file of its network/);
  });

  test("says what sound statements prove and what not, and whether their periods fit", async () => {
    await drop("books.yaml", ...sound.map((_, at) => `${at}.statement`));
    assert.match(await text("#status"), /^8 of 8 proofs are valid\./);
    const results = await page.locator("#results > li").allInnerTexts();
    for (const [at, { says }] of sound.entries()) assert.ok(results[at].includes(says.slice(1)), results[at]);
    assert.match(results[0], /Not shown or not proven.*purged.*What was never submitted/s);
    assert.match(
      await text("#periods"),
      /^✗ The periods of 0.statement and 3.statement overlap\.\s+✗ Records are missing between 3/,
    );
    await page.reload();
    await drop("4.statement", "0.statement", "books.yaml", "deal.pdf");
    assert.match(await text("#periods"), /^✓ 4.statement follows 0.statement: /);
    assert.match(await text("#documents"), /^deal.pdf\s+✗ This differs from the document of that name/);
    await drop("genesis.yaml");
    assert.equal(await text("#status"), "0 of 2 proofs are valid. 0 of 1 other files match documents in the proofs.");
    assert.match(await text("#results"), /Choose the genesis file of its network/);
  });

  test("adds up the last revision of each record, unless that cancels it", async () => {
    await drop("books.yaml", "1.statement");
    const rows = (name) => page.getByRole("group", { name }).locator("tbody tr").allInnerTexts();
    // L-1 went from 500 to 480 and was cancelled, L-2 has 300, and the private one went from 7 to 8.
    assert.deepEqual(await rows("Totals"), ["kg\t308\t2\t0"]);
    assert.equal((await rows("Records")).length, sound[1].entries.flatMap(({ records }) => records).length);
  });

  test("refuses false statements of all kinds, and shows none of their records", async () => {
    const names = [];
    for (const { file } of forged.filter((_, at) => at % 10 === 0)) {
      await writeFile(join(folder, `false ${names.length}`), file);
      names.push(`false ${names.length}`);
    }
    await drop("books.yaml", ...names);
    assert.equal(await text("#status"), `0 of ${forged.length / 10} proofs are valid.`);
    assert.equal(await page.locator("table").count(), 0);
  });

  test("shows a past balance and its movements, and refuses a statement that lacks one", async () => {
    await drop("cash.genesis", "cash.balance", "cash.statement", "cash.incomplete");
    assert.equal(await text("#status"), "2 of 3 proofs are valid.");
    const [balance, statement] = await page.locator("#results .good").allInnerTexts();
    assert.match(balance, /Org01 had 1,899\.5 of EUR in book cash at 2023-11-14T22:13:22\.000Z\./);
    assert.match(statement, /opening balance 2,000 at .*, then 3 movements; none is missing\./);
    assert.match(await text("#results .bad"), /^cash.incomplete/);
    const rows = await page.getByRole("group", { name: "Movements" }).locator("tbody tr").allInnerTexts();
    assert.equal(rows.length, 3);
    assert.match(rows[0], /\tpayment\tP1\tOrg01\t1\tOrg02\t-100\.5\t1899\.5\t0\t2\t/);
    const saving = page.waitForEvent("download");
    await page.getByRole("button", { name: "Export as CSV" }).click();
    assert.match(readFileSync(await (await saving).path(), "utf8"), /,P1,Org01,1,Org02,-100\.5,1899\.5,0,2,/);
  });

  const untimed = !TEST_STATEMENT && "TEST_STATEMENT and TEST_GENESIS must name a large statement and its genesis";
  test("shows a given statement, and goes on drawing meanwhile", { skip: untimed }, async () => {
    await drop(resolve(TEST_GENESIS));
    await page.evaluate(() => {
      globalThis.tasks = [0];
      const note = (list) => globalThis.tasks.push(...list.getEntries().map(({ duration }) => duration));
      new PerformanceObserver(note).observe({ type: "longtask" });
    });
    const start = performance.now();
    await drop(resolve(TEST_STATEMENT));
    console.log(`statement_shown_ms ${Math.round(performance.now() - start)}`);
    assert.equal(await text("#status"), "1 of 1 proofs are valid.");
    const longest = await page.evaluate(() => Math.max(...globalThis.tasks));
    console.log(`longest_task_ms ${longest}`);
    assert.ok(longest < 2000, "the page froze");
  });

  test("says what to do after a wrong file, and shows its name as text", async () => {
    await drop("<img src=x onerror=alert(1)>.txt");
    assert.match(
      await text("#status"),
      /^<img src=x .* is neither a proof nor a genesis file.* Now choose the genesis/,
    );
    assert.equal(await page.locator("img").count(), 0);
  });
});
