// A supplier without a server: invited by a link, at work in its host's console, and still so when that node is lost.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFile, readFile } from "node:fs/promises";
import { test } from "node:test";

import { reportAim } from "./aim.mjs";
import { launch, openByLink, show, skip } from "./browser.mjs";
import { button, closeDevices, device, goTo, invite, isIn, join, linkOn, signDialog } from "./devices.mjs";
import { look } from "./people.mjs";
import {
  ADMIN,
  change,
  createNetwork,
  minidlt,
  place,
  port,
  program,
  removeNetwork,
  stop,
  until,
} from "./single-node.mjs";

async function inviteFarm(admin, name) {
  await goTo(admin, "organisations");
  await button(admin, "Invite an organisation").click();
  await admin.getByLabel("Name of the organisation").fill("0rg-01");
  await admin.getByLabel("User name").fill(name);
  await button(admin, "Create the link").click();
  await admin.getByText("could be mistaken for the member Org01").waitFor();
  await admin.getByLabel("Name of the organisation").fill("Farm");
  await button(admin, "Create the link").click();
  const link = await linkOn(admin);
  await button(admin.getByRole("main"), "Close").click();
  return link;
}

async function admit(admin, page, name) {
  await button(page, "Accept the invitation").click();
  const fingerprint = await page.getByText(/^([0-9A-F]{4} ?){8}$/).textContent();
  await button(admin, `Confirm ${name}@Farm`).click();
  await admin.getByRole("dialog").getByText(fingerprint).waitFor();
  await look(admin, "hosted-approval");
  await signDialog(admin);
}

test("an invited supplier signs a private invoice, replaces its admin, and outlasts a node", { skip }, async (t) => {
  const [browser] = await Promise.all([launch(), createNetwork()]);
  const second = `${place}/second`;
  await minidlt(
    "node",
    "add",
    "second",
    "--dir",
    second,
    "--host",
    "127.0.0.1",
    "--base-port",
    port(10),
    "--as",
    ADMIN,
  );
  await appendFile(`${second}/config.yaml`, `sign_in: {address: "127.0.0.1:${port(13)}"}\n`);
  const node = spawn(program, ["start", second], { stdio: "ignore" });
  t.after(() => Promise.all([browser.close(), node.kill() && once(node, "exit")]).finally(removeNetwork));
  // Only a validator is current without the other node.
  await minidlt("node", "change", "second@Org01", "--roles", "peer,orderer", "--as", ADMIN);
  const properties = { number: { type: "string" }, seller: { type: "string" } };
  const keyed = { key: ["number"], private: { holders: ["Org01", "/seller"] } };
  await change({ set_record_type: { name: "invoice", schema: { type: "object", properties }, keyed } });
  const admin = await openByLink(browser, ADMIN, "organisations");

  const link = await inviteFarm(admin, "ann");
  const ann = await device(browser, link);
  const [download] = await Promise.all([ann.waitForEvent("download"), button(ann, "Save your recovery key").click()]);
  const recoveryKey = { name: "recovery.key", mimeType: "text/plain", buffer: await readFile(await download.path()) };
  await look(ann, "hosted-invitation");
  await admit(admin, ann, "ann");
  const approved = Date.now();
  await isIn(ann, "ann");
  await ann.getByRole("navigation").getByRole("link", { name: "Submit" }).click();
  await ann.getByRole("combobox", { name: "Record type" }).selectOption("invoice");
  await ann.locator('[name="/number"]').fill("INV-1");
  await ann.locator('[name="/seller"]').selectOption("Farm");
  await button(ann, "Check and sign").click();
  await signDialog(ann);
  const listed = (...flags) => minidlt("record", "list", "invoice", "--as", ADMIN, ...flags);
  await until("the buyer has it", async () => /INV-1@Farm.*private to Farm, Org01/.test(await listed()));
  reportAim(t, "from the approval to the invoice, ms", { figure: Date.now() - approved, most: 120_000 });
  await admin.getByRole("cell", { name: "hosted by Org01" }).waitFor();
  await look(admin, "hosted-organisations");

  await (await device(browser, link)).getByText("invitation was used").waitFor();
  await join(ann, await device(browser, await invite(ann, "bob")), "bob");
  await closeDevices();

  // All devices are lost, and the recovery key is not.
  const cat = await device(browser, await inviteFarm(admin, "cat"));
  await cat.getByLabel("Your recovery key").setInputFiles(recoveryKey);
  await button(cat, "Save your new recovery key").click();
  await admit(admin, cat, "cat");
  await isIn(cat, "cat");

  await goTo(cat, "organisations/Farm");
  await Promise.all([cat.waitForEvent("download"), button(cat, "Replace the recovery key").click()]);
  await cat.getByRole("dialog").getByText("its owner controls Farm").waitFor();
  await signDialog(cat);
  await until("the others are asked", async () =>
    (await minidlt("proposals", "list", "--as", ADMIN)).includes("new recovery key"),
  );

  // A newcomer with a node of its own sends a file instead.
  const flags = ["--organisation", "Mill", "--dial-out", "--vote", "false", "--dir", `${place}/mill`];
  const asked = await minidlt("join", `${place}/network/genesis.yaml`, ...flags);
  await button(admin, "Open a request to join").click();
  await admin.getByLabel("request.json").setInputFiles(`${place}/mill/request.json`);
  await button(admin, "Admit").click();
  await admin
    .getByRole("dialog")
    .getByText(/by phone: (.*)/.exec(asked)[1])
    .waitFor();
  await signDialog(admin);
  await admin.getByRole("link", { name: "Mill", exact: true }).waitFor();

  const atSecond = ["--node", `https://127.0.0.1:${port(10)}`];
  await until("the second node has all", async () => {
    const [logins, users] = [
      await readFile(`${second}/data/logins.json`, "utf8"),
      await minidlt("user", "list", "--as", ADMIN, ...atSecond),
    ];
    return (
      logins.includes('"user":"cat@Farm"') &&
      users.includes("ann@Farm  suspended") &&
      (await listed(...atSecond)).includes("INV-1")
    );
  });
  await appendFile(`${place}/note.json`, '{"through": "a node that is not named as a gateway"}');
  await minidlt("submit", `${place}/note.json`, "--public-only", "--as", ADMIN, ...atSecond);
  await stop();
  await show(cat, `http://localhost:${port(13)}/#/records/invoice`);
  await button(cat, "Sign in with a passkey").click();
  await cat.getByRole("link", { name: "INV-1" }).waitFor();
});
