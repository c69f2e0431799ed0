// Takes the pictures of the manual, and fails if it shows one that is not taken here. TEST_USER is the trader of a new
// network. TEST_PICTURES is the directory to write to, such as node/docs/pictures.

import assert from "node:assert/strict";
import { readFile, readdir } from "node:fs/promises";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";

import { Ledger, readUser } from "minidlt";

import { faultsOf, launch, open, shut, skip } from "./browser.mjs";
import { moduleOf } from "./greeter.mjs";
import { beside, directory } from "./people.mjs";

const output = process.env.TEST_PICTURES;
const manual = new URL("../../docs/", import.meta.url);
const viewport = { width: 1200, height: 780 };
const majority = { majority: "admin" };

const TRADE = {
  type: "object",
  required: ["ISIN", "price", "volume", "seller", "buyer"],
  additionalProperties: false,
  properties: {
    ISIN: { type: "string", pattern: "^[A-Z]{2}[A-Z0-9]{9}[0-9]$" },
    price: { type: "number", exclusiveMinimum: 0 },
    volume: { type: "integer", minimum: 1 },
    seller: { type: "string", maxLength: 80 },
    buyer: { type: "string", maxLength: 80 },
  },
};

const trade = (at) => ({
  ISIN: ["US0378331005", "US5949181045", "DE0007164600"][at % 3],
  price: Math.round(2_700 + 40 * Math.sin(at)) / 100,
  volume: 100 * (1 + (at % 7)),
  seller: ["Larkspur Capital", "Quayside Brokers"][at % 2],
  buyer: ["Baltic Clearing", "Fjord Asset Management"][at % 2],
});

const ROWS = `ISIN,price,volume,seller,buyer
US0378331005,27.18,100,Larkspur Capital,Baltic Clearing
US0378331005,27.20,many,Larkspur Capital,Baltic Clearing
DE0007164600,27.21,80,Quayside Brokers,Fjord Asset Management
`;

/** Puts on the ledger what the pictures show. Returns the id of a private record. */
async function furnish() {
  const [admin, trader] = await Promise.all([Ledger.open(beside("admin")), Ledger.open(directory)]);
  const endorsers = await Promise.all(["admin-Org02", "admin-Org03"].map((name) => readUser(beside(name))));
  await (
    await admin.send({ change: { set_record_type: { name: "trade", schema: TRADE } } }, { endorsers })
  ).committed();
  const deploy = { name: "greeter", version: "1.0", module: moduleOf("hello").buffer, policy: majority };
  await (await admin.send({ contract: { deploy } }, { endorsers })).committed();
  const trades = Array.from({ length: 40 }, (_, at) => trade(at));
  let count = 0;
  for await (const { height } of trader.submitAll(trades, { recordType: "trade" })) count += height > 0 ? 1 : 0;
  assert.equal(count, trades.length);
  const submission = await trader.submit(trade(40), { recordType: "trade", privateTo: ["Org03"] });
  await submission.committed();
  const { value: entry } = await admin.entry("policies", "orderers");
  const veto = { all: [majority, { organisation: "Org01", role: "admin" }] };
  const change = { set_policy: { name: "orderers", revision: entry.revision, policy: veto } };
  await admin.propose({ change });
  const confirmation = { name: "confirmation", schema: TRADE, policy: { organisation: "Org02", role: "admin" } };
  await (await admin.send({ change: { set_record_type: confirmation } }, { endorsers })).committed();
  for (const { error } of await trader.proposeAll("confirmation", trades.slice(0, 4), { per: "row" })) {
    assert.ifError(error);
  }
  await Promise.all([admin.close(), trader.close()]);
  return submission.id;
}

describe("the pictures of the manual", { skip: skip || (!output && "TEST_PICTURES names no directory") }, () => {
  let browser, record;
  before(async () => {
    browser = await launch();
    record = await furnish();
  });
  after(() => browser?.close());

  const take = (name, user, screen, prepare = () => undefined) =>
    test(name, async () => {
      const page = await open(browser, beside(user), screen(), { viewport, colorScheme: "light" });
      await page.locator("main h1").waitFor();
      await prepare(page);
      await page.waitForFunction(() => !document.querySelector(".loading"));
      await page.screenshot({ path: join(output, `${name}.png`) });
      assert.deepEqual(faultsOf(page), []);
      await shut(page);
    });

  take("overview", "admin", () => "overview");
  take("ledger", "trader", () => "ledger");
  take("transaction", "trader", () => `transaction/${record}`);
  take(
    "submit",
    "trader",
    () => "submit",
    async (page) => {
      await page.getByRole("combobox", { name: "Record type" }).selectOption("trade");
      const file = { name: "trades.csv", mimeType: "text/csv", buffer: Buffer.from(ROWS) };
      await page.locator(".drop input").setInputFiles(file);
      const rows = page.locator("main table").first();
      await rows.waitFor();
      await rows.scrollIntoViewIfNeeded();
    },
  );
  take(
    "inbox",
    "admin-Org02",
    () => "inbox",
    async (page) => {
      await page.getByRole("button", { name: "Select all 5" }).click();
      await page.getByText("5 selected").waitFor();
      await page.getByRole("checkbox", { name: "Set policy" }).uncheck();
    },
  );
  take("members", "admin", () => "users");
  take("policies", "admin", () => "policies");
  take("record-types", "admin", () => "record-types");
  take("contracts", "admin", () => "contracts");
  take("key", "trader", () => "key");
  take("operation", "admin", () => "operation");

  test("are all that it shows", async () => {
    const pages = (await readdir(manual, { recursive: true })).filter((name) => name.endsWith(".md"));
    const texts = await Promise.all(pages.map((name) => readFile(new URL(name, manual), "utf8")));
    const shown = texts.flatMap((text) => [...text.matchAll(/\(\.\.\/pictures\/([^)]+)\)/g)].map(([, name]) => name));
    assert.deepEqual([...new Set(shown)].sort(), (await readdir(output)).sort());
  });
});
