// A hosted supplier drops e-invoices, the buyer follows a mail and approves them, and an outsider verifies one.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";

import { readParties } from "minidlt";

import { wholePage } from "../../clients/typescript/page/build.mjs";
import { launch, openByLink, show, skip } from "./browser.mjs";
import { button, closeDevices, device, goTo, isIn, linkOn, signDialog } from "./devices.mjs";
import { look, part, unfold } from "./people.mjs";
import {
  ADMIN,
  TRADER,
  asAdmin,
  configure,
  createNetwork,
  minidlt,
  place,
  port,
  removeNetwork,
  restart,
} from "./single-node.mjs";

const local = (path) => fileURLToPath(new URL(path, import.meta.url));
const sample = (name) => local(`../../samples/e-invoices/${name}`);
const file = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
const CERTIFICATE = `${place}/smtp.crt`;
const KEY = `${place}/smtp.key`;

async function configureMail() {
  const request = "req -x509 -newkey ed25519 -nodes -subj /CN=mail -addext subjectAltName=IP:127.0.0.1".split(" ");
  execFileSync("openssl", [...request, "-out", CERTIFICATE, "-keyout", KEY], { stdio: "ignore" });
  const password_file = `${place}/smtp.password`;
  await writeFile(password_file, "sesame\n", { mode: 0o600 });
  const mail = {
    server: `smtp://127.0.0.1:${port(5)}`,
    from: "Ledger <ledger@example.com>",
    user: "ledger",
    password_file,
    ca: CERTIFICATE,
  };
  await configure({ mail });
  await restart();
}

async function hostedSupplier(browser) {
  const admin = await openByLink(browser, ADMIN, "organisations");
  await button(admin, "Invite an organisation").click();
  await admin.getByLabel("Name of the organisation").fill("Farm");
  await admin.getByLabel("User name").fill("ann");
  await button(admin, "Create the link").click();
  const ann = await device(browser, await linkOn(admin));
  await button(admin.getByRole("main"), "Close").click();
  await Promise.all([ann.waitForEvent("download"), button(ann, "Save your recovery key").click()]);
  await button(ann, "Accept the invitation").click();
  await button(admin, "Confirm ann@Farm").click();
  await signDialog(admin);
  await isIn(ann, "ann");
  await admin.close();
  return ann;
}

test("an e-invoice goes from a hosted supplier, by mail, to the buyer and an outsider", { skip }, async (t) => {
  const [browser] = await Promise.all([launch(), createNetwork()]);
  t.after(() => browser.close().finally(removeNetwork));
  for (const type of ["bank-entry", "invoice"]) {
    await minidlt("record-type", "set", type, "--from", sample(`${type}.yaml`), "--as", ADMIN);
  }
  await configureMail();
  // The mail server accepts connections, and never answers.
  const hung = createServer().listen(port(5), "127.0.0.1").unref();
  const attempt = once(hung, "connection");

  await assert.rejects(
    minidlt("inbox", "--mail", "a@example.com\r\nBcc: b@example.com", "--as", TRADER),
    /give one address/,
  );
  const buyer = await openByLink(browser, TRADER, "inbox");
  await buyer.getByLabel("Email address").fill("buyer@example.com");
  await button(buyer, "Save").click();
  await buyer.getByText("You get a message at buyer@example.com").waitFor();
  await goTo(buyer, "home");

  const ann = await hostedSupplier(browser);
  await goTo(ann, "submit/invoice");
  const invoice = await readFile(sample("invoice.xml"), "utf8");
  const marked = invoice.replace("Buyer B.V.", "&lt;img src=x&gt;");
  await ann
    .locator(".sheet-drop input")
    .setInputFiles([
      file("invoice.xml", marked),
      file("other.xml", invoice.replace("R-1001", "R-1002")),
      file("credit-note.xml", await readFile(sample("credit-note.xml"))),
      file("scan.pdf", "%PDF-1.7"),
    ]);
  await ann.getByLabel("Which member is NL000000002B01?").selectOption("Org01");
  await ann.getByLabel("Which member is DE000000001?").selectOption("Farm");
  await ann.getByText("credit-note.xml: Farm/credit-note/G-17").waitFor();
  await ann.getByText("scan.pdf: it is a PDF").waitFor();
  await look(ann, "documents");
  await button(ann, "Skip scan.pdf").click();
  await button(ann, "Check and sign").click();
  await signDialog(ann);

  const [connection] = await attempt;
  await buyer.waitForFunction(() => document.title === "(3) Home · minidlt");
  await part(buyer, "Waiting for you").getByText("3", { exact: true }).waitFor();
  await buyer.getByRole("link", { name: /^Inbox ?3 waiting/ }).waitFor();
  await closeDevices();
  hung.close();
  connection.destroy();
  const smtp = spawn(process.env.TEST_PYTHON, [
    "-u",
    local("../../../integration/clients/smtp_server.py"),
    port(5),
    CERTIFICATE,
    KEY,
    "sesame",
  ]);
  t.after(() => smtp.kill());
  const [line] = await once(createInterface(smtp.stdout), "line", { signal: AbortSignal.timeout(120_000) });
  const mail = JSON.parse(line);
  assert.deepEqual([mail.to, mail.subject], [["buyer@example.com"], "3 items are waiting for you"]);
  assert.doesNotMatch(line, /Farm|R-1001|invoice/i);

  await show(buyer, /http\S+/.exec(mail.text)[0]);
  await button(buyer, "Tick all 3").click();
  await buyer.getByLabel("Tick Farm/invoice/R-1002").uncheck();
  await look(buyer, "inbox-steps");
  await button(buyer, "Approve 2").click();
  await signDialog(buyer);
  await buyer.getByText("2 records approved.").waitFor();
  await button(buyer, "Tick all 1").click();
  await button(buyer, "Reject 1").click();
  await buyer.locator('[name="/reason"]').fill("Billed twice");
  await button(buyer, "Check and sign").click();
  await signDialog(buyer);
  await buyer.waitForFunction(() => document.title === "Inbox · minidlt");
  assert.match(await minidlt("record", "show", "invoice", "Farm/invoice/R-1002", "--as", TRADER), /Billed twice/);

  await goTo(buyer, `record/invoice/${encodeURIComponent("Farm/invoice/R-1001")}`);
  const download = async (trigger) => {
    const [saved] = await Promise.all([buyer.waitForEvent("download"), trigger.click()]);
    return readFile(await saved.path(), "utf8");
  };
  assert.equal(await download(part(buyer, "Documents").getByRole("button")), marked);
  await button(buyer, "Prove").click();
  await unfold(buyer, "One printable file");
  const choice = part(buyer, "Printable file");
  for (const field of ["Payable", "Currency", "Status", "Buyer's name"]) await choice.getByLabel(field).check();
  const html = await download(button(choice, "Download printable file"));

  const outsider = await browser.newPage({ offline: true });
  await outsider.setContent(html);
  await outsider.getByRole("cell", { name: "<img src=x>" }).waitFor();
  await outsider.getByRole("row", { name: "status approved" }).waitFor();
  assert.doesNotMatch(html, /Pallet/);
  await writeFile(`${place}/verify.html`, wholePage());
  await outsider.goto(pathToFileURL(`${place}/verify.html`).href);
  const genesis = file("genesis.yaml", await readFile(`${place}/network/genesis.yaml`));
  await outsider
    .getByLabel("Choose files")
    .setInputFiles([genesis, file("true.html", html), file("false.html", html.replace(">EUR<", ">USD<"))]);
  await outsider.getByText("1 of 2 proofs are valid.").waitFor();
  await outsider.getByText("it was altered").waitFor();
  await writeFile(`${place}/true.html`, html);
  assert.match(
    await minidlt("verify-receipt", `${place}/true.html`, "--genesis", `${place}/network/genesis.yaml`),
    /^ok: /,
  );

  await asAdmin(async (ledger) => {
    const parties = await readParties("organisation;iban\nOrg01;NL00 BANK 0000 0000 02");
    const load = () => ledger.records("bank-entry").loadDocuments([sample("statement.xml")], { parties });
    assert.deepEqual([(await load()).new, (await load()).unchanged, (await ledger.inbox()).count], [2, 2, 0]);
  });
});
