// People who sign in: each on a device of their own, whose passkeys are those of Chromium's virtual authenticator.

import assert from "node:assert/strict";
import { join as joinPath } from "node:path";

import { faultsOf, launchProfile, openAt, show, shut } from "./browser.mjs";
import { asAdmin, place } from "./single-node.mjs";

const opened = [];

export const button = (page, name) => page.getByRole("button", { name, exact: true });
export const heading = (page, name) => page.getByRole("heading", { name, exact: true });
export const goTo = (page, screen) => page.evaluate((hash) => (location.hash = hash), `#/${screen}`);

/** Waits until this user is in. */
export const isIn = (page, name) => page.getByRole("navigation").getByText(`${name}@`).waitFor();

/** Gives a window an authenticator. The page counts its `touches`. */
async function addAuthenticator(page, options = {}) {
  const tools = await page.context().newCDPSession(page);
  await tools.send("WebAuthn.enable");
  const { authenticatorId } = await tools.send("WebAuthn.addVirtualAuthenticator", {
    options: {
      protocol: "ctap2",
      ctap2Version: "ctap2_1",
      transport: "internal",
      hasResidentKey: true,
      hasUserVerification: true,
      isUserVerified: true,
      hasPrf: true,
      ...options,
    },
  });
  page.touches = 0;
  for (const event of ["credentialAdded", "credentialAsserted"]) tools.on(`WebAuthn.${event}`, () => page.touches++);
  page.authenticator = (command, given) => tools.send(`WebAuthn.${command}`, { authenticatorId, ...given });
  page.tools = tools;
  return page;
}

/** Opens an address on a new device. */
export async function device(browser, address, options) {
  const page = await addAuthenticator(await openAt(browser, address), options);
  opened.push(page);
  return page;
}

/** The same in a browser that can be restarted. It has no PRF, whose secrets Chromium gives to no other process. */
export async function persistentDevice(address) {
  const profile = await launchProfile(joinPath(place, "profile"));
  const page = await addAuthenticator(await show(await profile.newPage(), address), { hasPrf: false });
  opened.push(page);
  return page;
}

/** Ends the browser of such a device, starts it again, and returns its page at the node's address. */
export async function restartBrowser(first) {
  const { credentials } = await first.authenticator("getCredentials");
  await shut(opened.splice(opened.indexOf(first), 1)[0]);
  assertNoErrors(first);
  const page = await persistentDevice(new URL(first.url()).origin);
  await page.authenticator("addCredential", { credential: credentials[0] });
  return page;
}

/** Closes all devices, and fails if one of them reported an error. */
export async function closeDevices() {
  const pages = opened.splice(0);
  await Promise.all(pages.map(shut));
  pages.forEach(assertNoErrors);
}

/** Browsers also log a stream that the node refuses, as it does when a session has ended. */
export function assertNoErrors(page) {
  assert.deepEqual(
    faultsOf(page)
      .map(String)
      .filter((fault) => !fault.includes("WebSocket connection")),
    [],
  );
}

/** Leaves nothing in the browser: no cookie, no storage, no page. Chromium gives no PRF's secret to another process. */
export async function wipe(page) {
  const { origin } = new URL(page.url());
  await page.evaluate(() => sessionStorage.clear());
  await page.goto("about:blank");
  await page.tools.send("Storage.clearDataForOrigin", { origin, storageTypes: "all" });
  await page.context().clearCookies();
  await page.goto(origin);
}

/** What the browser has of signing keys: `unreadable`, `readable`, or nothing. */
export function storedKeys(page) {
  return page.evaluate(async () => {
    const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
    const database = await done(indexedDB.open("minidlt"));
    const keys = await done(database.transaction("keys").objectStore("keys").getAll());
    database.close();
    const texts = [...Object.values(sessionStorage), ...Object.values(localStorage), ...keys];
    return texts.flatMap((kept) => {
      if (kept instanceof CryptoKey) return kept.extractable ? "readable" : "unreadable";
      return kept.includes("PRIVATE KEY") ? "readable" : [];
    });
  });
}

/** Returns the link that a page shows. */
export const linkOn = (page) => page.getByText(/^http.*#\/(invitation|link)\//).textContent();

/** Has an admin's page invite somebody, and returns the link. */
export async function invite(admin, name, displayName = "") {
  await goTo(admin, "users");
  await button(admin, "Invite a person").click();
  await admin.getByLabel("User name").fill(name);
  await admin.getByLabel("Display name").fill(displayName);
  await button(admin, "Create the link").click();
  const link = await linkOn(admin);
  await admin.getByRole("region", { name: "The link for" }).getByRole("button", { name: "Close" }).click();
  return link;
}

/** Has the person accept, and the admin confirm it by the code. */
export async function join(admin, page, name) {
  await button(page, "Accept the invitation").click();
  await confirm(admin, page, name);
}

export async function confirm(admin, page, name) {
  const code = await page.getByText(/^([0-9A-F]{4} ?){3}$/).textContent();
  await button(admin, `Confirm ${name}`).click();
  await admin.getByRole("dialog").getByText(code).waitFor();
  await signDialog(admin);
  await isIn(page, name);
}

export async function signDialog(page) {
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("button", { name: /^Sign/ }).click();
  await dialog.waitFor({ state: "detached" });
}

let deliveries = 0;

/** Fills in a delivery, up to the dialog that signs it. Returns its number. */
export async function prepareDelivery(page) {
  const number = `D-${++deliveries}`;
  await page.getByRole("navigation").getByRole("link", { name: "Submit" }).click();
  await page.getByRole("combobox", { name: "Record type" }).selectOption("delivery");
  await page.getByRole("form", { name: "New record" }).getByLabel("number").fill(number);
  await button(page, "Check and sign").click();
  return number;
}

/** Enters a delivery, and sees on the ledger that this user has signed it. */
export async function deliver(page, name) {
  const number = await prepareDelivery(page);
  await signDialog(page);
  await assertDelivered(number, name);
}

export async function assertDelivered(number, name) {
  await asAdmin(async (ledger) => {
    const signal = AbortSignal.timeout(30_000);
    for await (const { transactions } of ledger.blocks({ start: 1, signal })) {
      const found = transactions.find(({ operation }) =>
        JSON.stringify(operation.revise ?? "").includes(`"${number}"`),
      );
      if (found) return assert.deepEqual([found.author.name, found.outcome?.failure], [name, undefined]);
    }
  });
}
