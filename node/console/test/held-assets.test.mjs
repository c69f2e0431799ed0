// Org03 buys a part of a warehouse receipt whose record is private to Org02 and the keeper Org01.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Ledger, readUser } from "minidlt";

import { launch, skip } from "./browser.mjs";
import { beside, look, pagesOf, part, setRecordType, sign, spread } from "./people.mjs";

const text = { type: "string" };
const tonnes = { type: "number" };

async function setUp() {
  const admin = await Ledger.open(beside("admin"));
  const endorsers = await Promise.all(["admin-Org02", "admin-Org03"].map((name) => readUser(beside(name))));
  const set_book = { name: "grain", decimals: 1, unit: "t", assets: "receipt", keeper: "Org01", spend: "submitter" };
  await (await admin.send({ change: { set_book } }, { endorsers })).committed();

  await setRecordType({
    name: "receipt",
    schema: { properties: { id: text, to: text, tonnes } },
    keyed: {
      key: ["id"],
      common: true,
      fixed: ["tonnes"],
      private: { holders: ["/to", "Org01"] },
      moves: [{ book: "grain", to: "/to", amount: "/tonnes" }],
    },
  });
  await setRecordType({
    name: "sale",
    schema: { properties: { id: text, receipt: text, from: text, to: text, tonnes } },
    keyed: {
      key: ["id"],
      references: { receipt: "receipt" },
      private: { holders: ["/from", "/to", "Org01"] },
      moves: [{ book: "grain", asset: "/receipt", from: "/from", to: "/to", amount: "/tonnes" }],
    },
  });
  await spread(admin, "admin-Org02");
  await admin.close();

  const farm = await Ledger.open(beside("admin-Org02"));
  await farm.records("receipt").load([{ id: "R-2", to: "Org02", tonnes: 100 }]);
  await farm.records("sale").load([{ id: "S-1", receipt: "R-2", from: "Org02", to: "Org03", tonnes: 40 }]);
  await spread(farm, "admin-Org03");
  await farm.close();
}

test("a buyer sees its asset, and sells it on", { skip }, async (t) => {
  const browser = await launch();
  const people = pagesOf(browser);
  t.after(() => people.leave().finally(() => browser.close()));
  await setUp();

  const page = await people.show("admin-Org03", "home");
  await page.getByRole("link", { name: "Org03 has 40.0 t R-2" }).click();
  await part(page, "Statement").getByRole("link", { name: "sale S-1" }).waitFor();
  assert.equal(await page.getByRole("link", { name: "R-2" }).count(), 0);
  const seller = await people.show("admin-Org02", "balances/grain/Org02/R-2");
  await seller.getByRole("heading").getByRole("link", { name: "R-2" }).waitFor();

  await people.show("admin-Org03", "submit/sale");
  for (const [name, value] of Object.entries({ id: "S-2", from: "Org03", to: "Org02", tonnes: "15" })) {
    await page.locator(`[name="/${name}"]`).fill(value);
  }
  await page.locator('[name="/receipt"]').press("ArrowDown");
  await page.getByRole("option", { name: "R-2 40.0 available in Org03" }).waitFor();
  await look(page, "held-assets");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Check and sign" }).click();
  await sign(page, "admin-Org03", /^Sign/);
  await page.getByText("1 created.").waitFor();
});
