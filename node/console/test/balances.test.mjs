// Holdings, settlement and matching, in the private books of `minidlt demo --example securities`.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { wholePage } from "../../clients/typescript/page/build.mjs";
import { launch, skip } from "./browser.mjs";
import { drop, linkOf, startDemo, stopDemo, userOf } from "./demo.mjs";
import { button, closeDevices, device, goTo, isIn, signDialog } from "./devices.mjs";
import { look, part } from "./people.mjs";
import { minidlt, place } from "./single-node.mjs";

const ISIN = "US5949181045";
const T_560 = `record/trade/${encodeURIComponent("T-560/Fjord%2Fclient/Larkspur")}`;
const HEADING = "reference,date,isin,seller,buyer,quantity,price,total";
const SHORTFALL = /Fjord\/client has 40 of US5949181045 available in book 'shares', and needs 100/;

const link = (within, name) => within.getByRole("link", { name, exact: true });
const row = (within, name) => within.getByRole("row", { name, exact: true }).waitFor();
const payment = (page, name) => row(part(page.getByRole("dialog"), "What you pay and receive"), name);

async function loadTrades(page, ...lines) {
  await goTo(page, "records/trade");
  await link(page, "Load a sheet").click();
  await page.getByRole("heading", { name: "Trade: a new record" }).waitFor();
  await drop(page, "trades.csv", lines.join("\n"));
}

async function download(page, name) {
  const [file] = await Promise.all([page.waitForEvent("download"), button(page, name).click()]);
  const path = join(place, file.suggestedFilename());
  await file.saveAs(path);
  return path;
}

test("a depository settles a trade, and two firms match theirs", { skip }, async (t) => {
  const browser = await launch();
  t.after(() => closeDevices().finally(() => Promise.all([browser.close(), stopDemo()])));
  const registrar = await device(browser, await startDemo("securities"));
  const seller = await device(browser, await linkOf("harbour"));
  const buyer = await device(browser, await linkOf("northwind"));
  await Promise.all([isIn(registrar, "registrar"), isIn(seller, "harbour"), isIn(buyer, "northwind")]);

  // Holdings, now and before anything was issued.
  await link(registrar, "Balances").click();
  await row(part(registrar, "Outstanding"), "USD 525,000,000.00");
  await link(registrar, "shares").click();
  const holdings = part(registrar, "Holdings");
  await row(holdings, `Fjord/client ${ISIN} 40 0 40`);
  await look(registrar, "balances-holdings");
  await registrar.getByLabel("At the end of this day").fill("2000-01-01");
  await holdings.getByText("No balances found.").waitFor();

  // A firm sees only its own accounts.
  await goTo(seller, "balances/shares");
  await seller.getByText("This book is private. Its keeper is Depository.").waitFor();
  await seller.getByText("Only the accounts of Harbour are shown.").waitFor();
  await row(part(seller, "Holdings"), new RegExp(`^Harbour ${ISIN} `));
  assert.doesNotMatch(await seller.getByRole("main").innerText(), /Fjord|Outstanding/);
  await look(seller, "balances-private");
  await goTo(seller, `balances/shares/Fjord/${ISIN}`);
  await seller.getByText(/^Not shown: .*ask its keeper Depository/).waitFor();

  // A trade settles only once it is covered.
  await goTo(registrar, T_560);
  await registrar.getByText(SHORTFALL).waitFor();
  assert.equal(await button(registrar, "Settle").count(), 0);
  const settled = `T-560,2010-03-01,${ISIN},Fjord/client,Larkspur,100,28.80,2880.00,settled,2`;
  await loadTrades(registrar, `${HEADING},status,_revision`, settled);
  await part(registrar, "Records").getByText(SHORTFALL).waitFor();
  await goTo(registrar, "submit/issue");
  for (const [name, text] of Object.entries({ number: "I-37", isin: ISIN, account: "Fjord/client", quantity: "70" })) {
    await registrar.locator(`[name="/${name}"]`).fill(text);
  }
  await button(registrar, "Check and sign").click();
  await payment(registrar, `Fjord/client is issued ${ISIN} shares now 70`);
  await signDialog(registrar);
  await part(registrar, "Progress").getByText("1 created.").waitFor();
  await goTo(registrar, T_560);
  await button(registrar, "Settle").click();
  await signDialog(registrar);

  // The statement leads to the trade, and its proof verifies offline.
  await goTo(registrar, "balances/shares");
  await link(holdings.getByRole("row", { name: `Fjord/client ${ISIN} 10 0 10` }), ISIN).click();
  const statement = part(registrar, "Statement");
  await row(statement, /trade T-560\S+ Larkspur -100 0 10$/);
  assert.deepEqual(await statement.getByRole("definition").allInnerTexts(), ["0", "10"]);
  await statement.getByRole("img", { name: "Chart: balance over time" }).locator("canvas").waitFor();
  await look(registrar, "balances-statement");
  await button(statement, "Proof").click();
  const proof = await download(registrar, "Download statement");
  const genesis = await download(registrar, "Download genesis file");
  const verified = await minidlt("verify-receipt", proof, "--genesis", genesis);
  assert.match(verified, /Fjord\/client had 10 of .*3 movements; none is missing/);
  await writeFile(join(place, "verify.html"), wholePage());
  const auditor = await browser.newPage({ offline: true });
  await auditor.goto(pathToFileURL(join(place, "verify.html")).href);
  await auditor.getByLabel("Choose files").setInputFiles([genesis, proof]);
  await auditor.locator("#results .good").getByText("its keeper Depository vouches for this balance").waitFor();
  await button(registrar.getByRole("dialog"), "Close").click();
  await link(statement, /^trade T-560/).click();
  await registrar.getByRole("heading", { name: "Trade T-560" }).waitFor();

  // Each party loads its own file: one row matches, and one is a break.
  const trade = (key, price) => `${key},2010-04-01,${ISIN},Harbour,Northwind,100,${price},${100 * price}`;
  await loadTrades(seller, HEADING, trade("T-901", 30), trade("T-902", 31));
  await button(seller, "Sign and submit").click();
  await payment(seller, `Harbour pays ${ISIN} shares once “settled” 200`);
  await signDialog(seller);
  await seller.getByText("The other party has yet to report 2 records.").waitFor();
  await goTo(buyer, `record/trade/${encodeURIComponent("T-902/Harbour/Northwind")}`);
  await button(buyer, "Match").waitFor();
  await loadTrades(buyer, HEADING, trade("T-901", 30), trade("T-902", 32));
  await buyer.getByText("1 match, 1 break").waitFor();
  await buyer.getByText("Price: 31.00 USD → 32.00 USD").waitFor();
  await look(buyer, "balances-matching");
  await button(buyer, "Sign and propose").click();
  await payment(buyer, "Northwind pays USD cash once “settled” 6,200.00");
  await look(buyer, "balances-consent");
  await signDialog(buyer);
  await part(buyer, "Progress").getByText("1 matched, 1 proposed.").waitFor();

  // The seller sees the difference, and accepts it.
  await goTo(seller, "records/trade");
  await part(seller, "Breaks").getByText("Price: 31.00 USD → 32.00 USD").waitFor();
  await look(seller, "balances-breaks");
  await link(part(seller, "Breaks"), /^T-902/).click();
  await button(seller, "Read and sign").click();
  await payment(seller, "Harbour receives USD cash once “settled” 3,200.00");
  await signDialog(seller);
  await seller.getByText("Everybody has signed, and it was committed").waitFor();

  // The ledger tells what the keeper has decided.
  await goTo(seller, "ledger");
  const decision = seller.getByRole("row").filter({ hasText: "As keeper of private books, accept 1 transaction" });
  await decision.getByRole("link").first().click();
  await row(part(seller, "Decision"), / accepted$/);

  // Signers see the rules of books and moves, and what a removal does to balances.
  const book = join(place, "gold.yaml");
  await writeFile(book, "decimals: 3\nissue: {organisation: Harbour, role: admin}\nkeeper: Depository\n");
  await minidlt("book", "set", "gold", "--from", book, "--propose", "--as", userOf("harbour"));
  await goTo(registrar, "inbox");
  await link(registrar, "Create book gold").click();
  await row(registrar, "Decimals 3");
  await row(registrar, "Who sees the balances its keeper Depository, and each party its own");
  await registrar.getByRole("table").getByText("an admin of Harbour").waitFor();
  await goTo(registrar, "record-types/trade");
  await part(registrar, "Record type")
    .getByText("Transfers /total of USD from /buyer to /seller in book cash")
    .waitFor();
  await goTo(registrar, "organisations/Baltic");
  await button(registrar, "Remove").click();
  await row(registrar.getByRole("dialog"), /^Balances .*frozen permanently/);
});
