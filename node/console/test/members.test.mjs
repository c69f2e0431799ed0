// Changes a running network in the console, as the admins beside the user whose directory TEST_USER names, such as
// network/users/trader.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { X509Certificate, generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";

import { Ledger } from "minidlt";

import { launch, skip } from "./browser.mjs";
import { beside, fresh, look, pagesOf, part, sign } from "./people.mjs";
import { ask } from "./requests.mjs";

/** The text of a new public key, as people give it to others. */
function newKey() {
  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "secp256k1" });
  return publicKey.export({ type: "spki", format: "pem" });
}

function fileOf(buffer) {
  return { name: "ca.pem", mimeType: "application/x-pem-file", buffer };
}

describe("members", { skip }, () => {
  let browser, folder, people;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    folder = await mkdtemp(join(tmpdir(), "minidlt-console-"));
  });
  after(async () => {
    await people.leave().finally(() => browser.close());
    await rm(folder, { recursive: true });
  });

  /** Makes a CA. Returns the file that holds its key and its certificate, as some organisations keep them. */
  async function newCa(organisation) {
    const [key, ca] = [join(folder, "ca.key"), join(folder, "ca.crt")];
    await promisify(execFile)("openssl", [
      ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30"],
      ...["-subj", `/O=${organisation}/CN=CA`, "-addext", "keyUsage=critical,keyCertSign,cRLSign"],
      ...["-keyout", key, "-out", ca],
    ]);
    return fileOf(Buffer.concat([await readFile(key), await readFile(ca)]));
  }

  /** Issues a certificate to a user of Org01. Returns whether a node accepts it, as a function. */
  async function certify(name, serial, url) {
    const [as, ca] = [await mkdtemp(join(folder, "user-")), beside("../organisations/Org01/ca")];
    await promisify(execFile)("openssl", [
      ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-set_serial", serial],
      ...[
        "-subj",
        `/O=Org01/CN=${name}`,
        "-addext",
        "basicConstraints=CA:FALSE",
        "-addext",
        "extendedKeyUsage=clientAuth",
      ],
      ...["-CA", `${ca}.crt`, "-CAkey", `${ca}.key`, "-keyout", join(as, "tls.key"), "-out", join(as, "tls.crt")],
    ]);
    return async () => (await ask(new URL("/v1/me", url).href, { as }).catch(() => ({}))).status === 200;
  }

  test("three admins let an organisation join by the inbox alone, and remove it", async () => {
    const organisation = fresh("Org05");

    const page = await people.show("admin", "organisations");
    await page.getByRole("button", { name: "Add an organisation" }).click();
    const form = page.getByRole("form", { name: "Add an organisation" });
    await form.getByLabel("Name of the organisation").fill(organisation);
    // Also of a file with a key, only the certificate is taken.
    await form.getByLabel("Certificate of its CA").setInputFiles(await newCa(organisation));
    await form.getByText(`${organisation}, CA`).waitFor();
    await form.getByLabel("Name of its first admin").fill("admin");
    await form.getByLabel("Public key of its first admin, as text").fill(newKey());
    await form.getByRole("button", { name: "Add", exact: true }).click();
    await page.getByRole("dialog").getByText(`${organisation}, CA`).waitFor();
    assert.doesNotMatch(await page.getByRole("dialog").textContent(), /PRIVATE KEY/);
    await sign(page, "admin");
    await page.getByText("as soon as everybody has signed").waitFor();

    const joining = `Let organisation ${organisation} join`;
    const second = await people.signInInbox(joining, "admin-Org02");
    await second
      .getByRole("article", { name: joining })
      .getByText(/signed: .*admin-Org02@Org02; missing: 1 of/)
      .waitFor();
    const last = await people.signInInbox(joining, "admin-Org03");
    await last.getByText("Everybody has signed, and it was committed").getByRole("link").click();
    assert.match(last.url(), /#\/transaction\/[0-9a-f]{64}$/);

    await page.getByRole("link", { name: organisation }).click();
    await page.getByRole("region", { name: "History" }).getByText(joining).waitFor();
    await page.getByRole("button", { name: "Remove" }).click();
    await page.getByText("This permanently revokes its 1 user and 0 nodes.").waitFor();
    await sign(page, "admin");
    await people.signInInbox(`Remove organisation ${organisation}`, "admin-Org02", "admin-Org03");
    await page.getByRole("region", { name: "Organisation" }).getByText("revoked").waitFor();
  });

  test("an admin enrols a user, changes it, and revokes its certificates and then the user", async () => {
    const name = fresh("clerk").padEnd(50, "x");
    const page = await people.show("admin", "users");
    await page.getByRole("button", { name: "Enrol a user" }).click();
    const form = page.getByRole("form");
    await form.getByLabel("Name").fill(name);
    await form.getByLabel("Public key, as text").fill("02abc");
    await form.getByText("This is not a valid public key").waitFor();
    assert.ok(await form.getByRole("button", { name: "Enrol" }).isDisabled());
    await form.getByLabel("Public key, as text").fill(newKey());
    await form.getByRole("button", { name: "Enrol" }).click();
    await sign(page, "admin");
    await page.getByText(/committed in block \d+/).waitFor();

    // A long name cuts nothing off.
    const size = page.viewportSize();
    await page.setViewportSize({ width: 900, height: 700 });
    const link = page.getByRole("link", { name: `${name}@Org01` });
    await link.waitFor();
    assert.ok(await page.locator(".table").evaluate((table) => table.scrollWidth <= table.clientWidth));
    await page.setViewportSize(size);

    await link.click();
    await page.getByRole("button", { name: "Change" }).click();
    await page.getByRole("checkbox", { name: /^auditor/ }).check();
    await page.getByRole("form").getByRole("button", { name: "Change" }).click();
    await sign(page, "admin");
    const entry = page.getByRole("region", { name: "User" });
    await entry.getByText("has read-only access").waitFor();

    const [stolen, spare] = [await certify(name, "0x0d01ab", page.url()), await certify(name, "7", page.url())];
    assert.deepEqual([await stolen(), await spare()], [true, true]);
    const revoke = form.getByRole("button", { name: "Revoke" });
    await page.getByRole("button", { name: "Revoke certificates" }).click();
    await form.getByLabel("serial number").fill("0D:01:AG");
    await form.getByText("up to 40 hexadecimal digits").waitFor();
    assert.ok(await revoke.isDisabled());
    await form.getByLabel("serial number").fill("0D:01:AB");
    await look(page, "revoke-certificates");
    await revoke.click();
    await page.getByRole("dialog").getByText("serial number d01ab").waitFor();
    await sign(page, "admin");
    await entry.getByText("serial number d01ab").waitFor();
    assert.deepEqual([await stolen(), await spare()], [false, true]);
    await page.getByRole("button", { name: "Revoke certificates" }).click();
    await revoke.click();
    await sign(page, "admin");
    await entry.getByText("all issued before").waitFor();
    assert.equal(await spare(), false);

    await entry.getByRole("button", { name: "Suspend" }).click();
    await page.getByRole("dialog").getByText("cannot read, submit or sign").waitFor();
    await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
    await entry.getByRole("button", { name: "Revoke" }).click();
    await sign(page, "admin");
    await entry.getByText("revoked", { exact: true }).waitFor();
    assert.equal(await entry.getByRole("button").count(), 0);
    const history = page.getByRole("region", { name: "History" });
    await history.getByText(`Revoke user ${name}@Org01`).waitFor();
    assert.equal(await history.getByRole("row").count(), 6);
    assert.equal(await history.getByText(`Revoke certificates of ${name}@Org01`).count(), 2);

    for (const [screen, warning] of [
      ["users/admin@Org01", "your own certificates"],
      ["nodes/node0@Org01", "serves the console"],
    ]) {
      await people.show("admin", screen);
      await page.getByRole("button", { name: "Revoke certificates" }).click();
      await form.getByText(warning).waitFor();
    }
  });

  test("an admin gives a role of the network's own and a name, and asks for four eyes", async () => {
    const page = await people.show("admin", "users/trader@Org01");
    await page.getByRole("button", { name: "Change" }).click();
    await page.getByLabel("Custom roles").fill("treasurer");
    await page.getByRole("form").getByRole("button", { name: "Change" }).click();
    await sign(page, "admin");
    await part(page, "User").getByText("used only in policies").waitFor();

    const shown = part(page, "Shown as");
    await shown.getByLabel("Display name").fill("Jörg Müller");
    await shown.getByRole("button", { name: "Save" }).click();
    await shown.getByRole("link", { name: /^Jörg Müller \(trader ?@Org01\)$/ }).waitFor();
    await shown.getByRole("button", { name: "Erase" }).click();
    await shown.getByText("Jörg Müller").waitFor({ state: "detached" });

    await people.show("admin", "policies");
    await page.getByRole("button", { name: "Add a policy" }).click();
    const form = page.getByRole("form");
    await form.getByLabel("Required signers").selectOption("One organisation");
    await form.getByLabel("Role").selectOption("by a treasurer");
    await form.getByLabel("Number of people").selectOption("2 different people");
    await form.getByText("This policy cannot be satisfied").waitFor();
    const written = await form.getByLabel("Who has to sign, as JSON").inputValue();
    assert.deepEqual(JSON.parse(written), { organisation: "Org01", role: "treasurer", count: 2 });
  });

  test("a node manager enrols a node, changes it, and revokes it", async () => {
    // The other nodes try to reach it.
    const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address();
    const name = fresh("node");
    const identity = `${name}@Org01`;
    const page = await people.show("admin", "nodes");
    await page.getByRole("button", { name: "Enrol a node" }).click();
    const form = page.getByRole("form");
    await form.getByLabel("Name").fill(name);
    await form.getByLabel("Public key, as text").fill(newKey());
    await form.getByLabel("Address").fill("127.0.0.1");
    await form.getByRole("button", { name: "Enrol" }).click();
    assert.ok(await form.getByLabel("Address").evaluate((input) => input.validity.patternMismatch));
    assert.equal(await page.getByRole("dialog").count(), 0);
    await form.getByLabel("Address").fill(`127.0.0.1:${port}`);
    await form.getByRole("button", { name: "Enrol" }).click();
    await page.getByRole("dialog").getByText(`127.0.0.1:${port}`).first().waitFor();
    await sign(page, "admin");

    await page.getByRole("link", { name: identity }).click();
    const entry = part(page, "Node");
    await entry.getByText("the node is not connected").waitFor();
    await entry.getByRole("button", { name: "Change" }).click();
    const change = page.getByRole("form", { name: `Change ${identity}` });
    const submit = change.getByRole("button", { name: "Change" });
    assert.ok(await submit.isDisabled());
    await change.getByLabel("Address").fill(`localhost:${port}`);
    await submit.click();
    await sign(page, "admin");
    await entry.getByText(`localhost:${port}`).waitFor();

    // The validators must agree to another one.
    await entry.getByRole("button", { name: "Change" }).click();
    await change.getByRole("checkbox", { name: /^validator/ }).check();
    await submit.click();
    await sign(page, "admin");
    await page.getByRole("link", { name: "See who is missing" }).click();
    const proposal = page.getByRole("article", { name: `Change node ${identity}` });
    await proposal.getByRole("button", { name: "Withdraw" }).click();
    await sign(page, "admin");
    await proposal.getByText("withdrawn", { exact: true }).waitFor();

    await people.show("admin", `nodes/${identity}`);
    await entry.getByRole("button", { name: "Suspend" }).click();
    await page.getByText("0 users can currently submit through it").waitFor();
    await sign(page, "admin");
    await entry.getByText("suspended").waitFor();
    await entry.getByRole("button", { name: "Revoke" }).click();
    await sign(page, "admin");
    await entry.getByText("revoked").waitFor();
    assert.equal(await entry.getByRole("button").count(), 0);
    await part(page, "History").getByText(`Revoke node ${identity}`).waitFor();
    server.close();
  });

  test("an organisation replaces its CA, and drops the former one", async () => {
    const ledger = await Ledger.open(beside("admin"));
    const { ca } = (await ledger.entries("organisations")).find(({ name }) => name === "Org04");
    await ledger.close();
    const page = await people.show("admin-Org04", "organisations/Org04");
    const entry = part(page, "Organisation");
    const former = entry.getByText("Former CA, still trusted");
    const current = entry.getByRole("definition").nth(2);
    // The network goes on with the one that it had.
    for (const file of [await newCa("Org04"), fileOf(Buffer.from(ca))]) {
      await entry.getByRole("button", { name: "Replace the CA" }).click();
      const form = page.getByRole("form", { name: "Replace the CA of Org04" });
      await form.getByLabel("Certificate of the new CA").setInputFiles(fileOf(Buffer.from("none")));
      await form.getByText("contains no PEM certificate").waitFor();
      assert.ok(await form.getByRole("button", { name: "Replace" }).isDisabled());
      await form.getByLabel("Certificate of the new CA").setInputFiles(file);
      await form.getByRole("button", { name: "Replace" }).click();
      await sign(page, "admin-Org04");
      await people.signInInbox("Replace the CA of Org04", "admin", "admin-Org02");
      await current.getByText(new X509Certificate(file.buffer).fingerprint256).waitFor();
      await former.waitFor();
    }
    await entry.getByRole("button", { name: "Drop the former CA" }).click();
    await page.getByText("Certificates issued by the former CA will stop working").waitFor();
    await sign(page, "admin-Org04");
    await people.signInInbox("Drop the former CA of Org04", "admin", "admin-Org02");
    await former.waitFor({ state: "detached" });
  });

  test("who proposed something withdraws it, and it ends for all", async () => {
    const page = await people.show("admin", "organisations/Org04");
    await page.getByRole("button", { name: "Remove" }).click();
    await sign(page, "admin");
    const there = await people.read("admin-Org02", "Remove organisation Org04");
    await there.getByText("all revoked permanently").waitFor();
    await people.show("admin", "inbox/yours");
    await part(page, "Proposed by you").getByRole("link", { name: "Remove organisation Org04" }).click();
    const mine = page.getByRole("article");
    await mine.getByRole("button", { name: "Withdraw" }).click();
    await sign(page, "admin");
    await there.getByText("withdrawn", { exact: true }).waitFor();
  });

  test("the form for a new organisation is accessible", async () => {
    const page = await people.show("admin", "organisations");
    await page.getByRole("button", { name: "Add an organisation" }).click();
    await people.assertAccessible("admin", "organisations");
  });
});
