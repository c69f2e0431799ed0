// The network that integration/tests/recovery.rs has just recovered. TEST_PRIVATE is a private record from before.

import { test } from "node:test";

import { Ledger } from "minidlt";

import { launch, skip } from "./browser.mjs";
import { directory, pagesOf, part } from "./people.mjs";

test("the console tells of a recovery, and shows and proves what came before", { skip }, async (context) => {
  const [browser, ledger] = await Promise.all([launch(), Ledger.open(directory)]);
  context.after(() => Promise.all([ledger.close(), browser.close()]));
  const people = pagesOf(browser);
  const [{ height }] = (await ledger.status()).recoveries;
  const told = `The members recovered the network after block ${height}, without node2@Org03 and node3@Org04.`;

  const page = await people.show("trader", "ledger");
  await part(page, "Newest blocks").getByText(told).waitFor();
  await page.getByRole("row", { name: "Amend lot L-1: kg 500 → 480" }).waitFor();
  await people.show("trader", `ledger/block/${height + 1}`);
  const first = part(page, `Block ${height + 1}`);
  await first.getByText(told).waitFor();
  await people.show("trader", `transaction/${process.env.TEST_PRIVATE}`);
  await page.getByText("invoice.txt").first().waitFor();
  await page.getByText("This receipt is valid").waitFor();
  await people.leave();
});
