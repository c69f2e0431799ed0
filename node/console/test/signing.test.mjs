// Signs in the console: with a new key, and for others to sign, too. TEST_USER names the directory of a user, such as
// network/users/trader; the admins of its network stand beside it.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { after, before, describe, test } from "node:test";
import { readFile } from "node:fs/promises";

import { Draft, Ledger, parseKey, readUser } from "minidlt";

import { faultsOf, keyOf, launch, open, shut, skip, unlessLong } from "./browser.mjs";
import { beside, confirmPublic, directory, part, setRecordType, unfold } from "./people.mjs";

/** Has a user's key replace itself by another one. */
async function replaceKey(user, publicKey) {
  const ledger = new Ledger(user);
  const { revision } = (await ledger.entries("users")).find(({ name }) => name === user.identity.name);
  const change = { user: user.identity, revision, public_key: publicKey };
  // Nodes show the entry with the next block, which the receipt needs, too.
  await (await (await ledger.send({ change: { change_user: change } })).committed()).receipt();
  await ledger.close();
}

describe("signing", { skip }, () => {
  let browser, ledger;
  before(async () => {
    browser = await launch();
    ledger = await Ledger.open(directory);
  });
  after(async () => {
    await browser?.close();
    await ledger?.close();
  });

  test("at another organisation's node, no key is asked for or kept, and the page says where to sign", async () => {
    const [node] = (await readUser(beside("admin-Org02"))).nodes;
    const page = await open(browser, directory, "key", { node });
    const advice = /This node belongs to Org02\. .* To sign, open the address of a node of Org01: node0@Org01\./;
    await page.getByText(advice).waitFor();

    // A key, as earlier releases kept it.
    const publicKey = await page.getByRole("definition").textContent();
    await page.waitForFunction(async () => (await indexedDB.databases()).some(({ name }) => name === "minidlt"));
    const countKeys = (publicKey) =>
      page.evaluate(async (publicKey) => {
        const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
        const { privateKey } = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]);
        const keys = (await result(indexedDB.open("minidlt"))).transaction("keys", "readwrite").objectStore("keys");
        if (publicKey) keys.put(privateKey, ["trader@Org01", publicKey]);
        return result(keys.count());
      }, publicKey);
    assert.equal(await countKeys(publicKey), 1);
    await page.reload();
    await page.getByText(advice).waitFor();
    await page.getByText("not chosen").waitFor();
    assert.equal(await page.locator("input[type=file]").or(part(page, "Replace your key")).count(), 0);

    await page.getByRole("link", { name: "Submit" }).click();
    await page
      .locator(".drop input")
      .setInputFiles({ name: "a.json", mimeType: "", buffer: Buffer.from('{"lot": 7}') });
    await page.getByRole("button", { name: "Sign and submit" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText(advice).waitFor();
    assert.equal(await dialog.locator("input[type=file]").count(), 0);
    assert.ok(await dialog.locator("button.main").isDisabled());
    assert.equal(await countKeys(), 0);
    assert.deepEqual(faultsOf(page), []);
    await shut(page);
  });

  test("a record that others must sign waits for them", async () => {
    const name = `deal-${Date.now()}`;
    await setRecordType({ name, schema: {}, policy: { organisation: "Org02", role: "admin" } });

    const page = await open(browser, directory, "submit");
    await page.getByRole("combobox", { name: "Record type" }).selectOption(name);
    await page
      .locator(".drop input")
      .setInputFiles({ name: "a.json", mimeType: "", buffer: Buffer.from('{"lot": 7}') });
    const ask = page.getByRole("button", { name: "Sign and propose" });
    await ask.click();
    const dialog = page.getByRole("dialog", { name: "Submit 1 record" });
    await dialog.getByRole("definition").getByText("7", { exact: true }).first().waitFor();
    await dialog.getByLabel("As JSON").check();
    await dialog.getByText('{ "lot": 7 }', { exact: true }).waitFor();
    await page.keyboard.press("Escape");
    await dialog.waitFor({ state: "detached" });
    assert.ok(await ask.evaluate((button) => button === document.activeElement));

    await page.keyboard.press("Enter");
    await dialog.getByLabel("Your signing key").setInputFiles(await keyOf(directory));
    await confirmPublic(dialog);
    await dialog.getByRole("button", { name: "Sign and submit" }).click();
    const [, id] = /#\/inbox\/(.*)/.exec(await page.getByText("See who is missing").getAttribute("href"));
    assert.equal((await ledger.proposal(id)).operation.record.type, name);
    await ledger.withdraw(id);
    assert.deepEqual(faultsOf(page), []);
    await shut(page);
  });

  test("an inbox shows records as tables, and tells what cannot be signed any more", { skip: unlessLong }, async () => {
    const user = beside("admin-Org02");
    const type = (await ledger.entries("record-types")).find(({ name }) => name.startsWith("deal-")).name;
    const contents = Array.from({ length: 300 }, (_, lot) => ({ lot }));
    // The page is there before the time of the proposal begins.
    const page = await open(browser, user, "inbox");
    await page.getByText("Nothing is waiting for your signature").waitFor();
    const signed = await Draft.sign(ledger.user, { record: { type, contents } }, { lifetimeMs: 20_000 });
    await ledger.propose(signed);
    await page.locator(`[data-id="${signed.id}"]`).getByRole("link").click();
    const proposal = page.getByRole("article");
    await proposal.getByRole("row", { name: "8 7", exact: true }).waitFor();
    assert.ok((await proposal.boundingBox()).height < 1000);

    await proposal.getByRole("button", { name: "Read and sign" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Your signing key").setInputFiles(await keyOf(user));
    await page.locator("article").getByText("not signed in time").waitFor({ timeout: 60_000 });
    await dialog.getByRole("button", { name: "Sign", exact: true }).click();
    await dialog.getByText("The signing deadline has passed").waitFor();
    await dialog.getByRole("link", { name: "Your key" }).click();
    await dialog.waitFor({ state: "detached" });
    await page.getByRole("link", { name: "Inbox" }).click();
    await page.getByRole("link", { name: "Ended" }).click();
    await page.getByRole("row", { name: /Submit 300 records.*expired/ }).waitFor();
    assert.deepEqual(faultsOf(page), []);
    await shut(page);
  });

  test("a change whose page was closed before the answer is told of", async () => {
    const user = beside("admin");
    const page = await open(browser, user, "users");
    page.on("dialog", (dialog) => dialog.accept());
    const held = new Promise((resolve) => {
      void page.route("**/v1/transactions", (route) => {
        return route.request().method() === "POST" ? resolve(route.request()) : route.continue();
      });
    });
    await page.getByRole("button", { name: "Enrol a user" }).click();
    const name = `late-${Date.now()}`;
    await page.getByLabel("Name", { exact: true }).fill(name);
    const { publicKey } = generateKeyPairSync("ec", { namedCurve: "secp256k1" });
    await page.getByLabel("Public key, as text").fill(publicKey.export({ type: "spki", format: "pem" }));
    await page.getByRole("button", { name: "Enrol", exact: true }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Your signing key").setInputFiles(await keyOf(user));
    await dialog.getByRole("button", { name: "Sign", exact: true }).click();
    const late = await held;
    await page.reload();
    await page.unroute("**/v1/transactions");
    const told = page.getByText(`Enrol user ${name}@Org01 as submitter: the node did not respond`);
    await told.waitFor();
    // It stays until somebody has looked.
    await page.getByRole("link", { name: "Policies" }).click();
    await page.getByRole("heading", { name: "Policies", level: 1 }).waitFor();
    await page.reload();
    await told.waitFor();
    // The request comes to the node all the same.
    const sending = { data: late.postDataBuffer(), headers: { "content-type": late.headers()["content-type"] } };
    await page.context().request.post(late.url(), sending);
    await told.getByRole("link").click();
    await page.getByText("committed", { exact: true }).waitFor();
    await page.reload();
    await page.getByText("committed", { exact: true }).waitFor();
    assert.equal(await told.count(), 0);
    assert.deepEqual(faultsOf(page), []);
    await shut(page);
  });

  test("a key that is made in the browser takes the place of the old one, without an admin", async () => {
    const page = await open(browser, directory, "key");
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("button", { name: "Create a new key" }).click(),
    ]);
    // The old key's file is still needed.
    assert.equal(download.suggestedFilename(), "user-new.key");
    const made = parseKey(await readFile(await download.path(), "utf8"));
    await page.reload();
    const replace = page.getByRole("button", { name: "Activate the new key" });

    // Nobody signs by accident what they have not seen in words.
    const lists = "**/v1/organisations";
    const held = new Promise((resolve) => void page.route(lists, resolve));
    await replace.click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Your signing key").setInputFiles(await keyOf(directory));
    await dialog.getByText("browsers cannot store secp256k1 keys").waitFor();
    await dialog.getByText("Loading …").waitFor();
    const button = dialog.getByRole("button", { name: "Sign", exact: true });
    assert.ok(await button.isDisabled());
    await (await held).fulfill({ status: 403, json: { title: "not now" } });
    const byJson = dialog.getByLabel("sign without a description");
    await byJson.waitFor();
    assert.ok(await button.isDisabled());
    await byJson.check();
    assert.ok(await button.isEnabled());
    await page.unroute(lists);
    await dialog.getByRole("button", { name: "Try again" }).click();
    await byJson.waitFor({ state: "detached" });

    // What is known is not fetched again.
    await page.keyboard.press("Escape");
    await page.route(lists, (route) => route.abort());
    await replace.click();
    await dialog.getByText(made.publicKey, { exact: true }).waitFor();
    await button.click();
    await page.getByText("The new key is active").waitFor();
    await page.unroute(lists);
    await page.reload();
    await page.getByText("kept in this browser").waitFor();
    await page.getByText(made.publicKey).waitFor();
    await shut(page);

    // The directory's key is to be of use again.
    const { publicKey } = parseKey((await keyOf(directory)).buffer.toString());
    await replaceKey({ ...(await readUser(directory)), key: made }, publicKey);
  });

  test("an open page takes the key that was put in the place of the old one elsewhere", async () => {
    const page = await open(browser, directory, "key");
    const input = page.getByLabel("Your signing key");
    const file = await keyOf(directory);
    await input.setInputFiles(file);
    await page.getByText("for this visit only").waitFor();

    const user = await readUser(directory);
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "secp256k1" });
    const pem = privateKey.export({ format: "pem", type: "pkcs8" });
    const key = parseKey(pem);
    await replaceKey(user, key.publicKey);
    await page.getByText(key.publicKey, { exact: true }).waitFor();
    await page.getByText("not chosen").waitFor();
    await input.setInputFiles({ ...file, buffer: Buffer.from(pem) });
    await page.getByText("for this visit only").waitFor();
    // The directory's key is to be of use again.
    await replaceKey({ ...user, key }, parseKey(file.buffer.toString()).publicKey);
    await page.getByText("not chosen").waitFor();
    assert.deepEqual(faultsOf(page), []);
    await shut(page);
  });

  test("a private record that a closed page held up comes to its holders, with its file", async () => {
    const page = await open(browser, directory, "submit");
    page.on("dialog", (dialog) => dialog.accept());
    const held = new Promise((resolve) => {
      void page.route("**/v1/transactions", (route) => {
        return route.request().method() === "POST" ? resolve() : route.continue();
      });
    });
    await unfold(page, "Readers");
    await page.getByLabel("Who gets the records").selectOption("Only some organisations");
    await page.getByLabel("Org03").check();
    const invoice = { name: "invoice.txt", mimeType: "text/plain", buffer: Buffer.from("Invoice 18: 27.19") };
    await page.getByLabel("Attachments").setInputFiles(invoice);
    await page.getByLabel("Days until destroyed").fill("30");
    await page
      .locator(".drop input")
      .setInputFiles({ name: "a.json", mimeType: "", buffer: Buffer.from('{"lot": 9}') });
    await page.getByRole("button", { name: "Sign and submit" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText("Only Org01, Org03 can read the record. They destroy it after 30 days.").waitFor();
    await dialog.getByLabel("Your signing key").setInputFiles(await keyOf(directory));
    await confirmPublic(dialog);
    await dialog.getByRole("button", { name: "Sign and submit" }).click();
    await held;
    await page.reload();
    await page.unroute("**/v1/transactions");
    await page.getByRole("button", { name: "Finish" }).click();
    await page.getByText("All of them are on the ledger.").waitFor();
    const id = await page.locator("td a").first().getAttribute("title");
    assert.deepEqual(Buffer.from(await ledger.attachment(id, "invoice.txt")), invoice.buffer);
    assert.deepEqual((await ledger.private(id)).holders, ["Org01", "Org03"]);
    assert.deepEqual(faultsOf(page), []);
    await shut(page);
  });
});
