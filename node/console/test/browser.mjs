// Opens the console in Chromium as a user of a running network. Files that differ from the generated ones are served
// from the source, so that a change needs no new program.

import { readFile } from "node:fs/promises";
import { join } from "node:path";

import { readUser } from "minidlt";
import { chromium } from "playwright-core";

import { launchOptions } from "../../clients/typescript/test/chromium.mjs";
import { files, outdated } from "../build.mjs";
import { linkFor } from "./requests.mjs";

export { skip } from "../../clients/typescript/test/chromium.mjs";

/** For `skip` in tests of volume and time, which `integration/test.sh long console` runs. */
export const unlessLong = !process.env.TEST_LONG && "TEST_LONG is not set";

export function launch() {
  return chromium.launch(launchOptions);
}

/** A text that is still fading in has too little contrast. */
const CALM = { reducedMotion: "reduce" };
let bundle;

/** Starts a browser of its own, which keeps in this directory what outlives a restart. Returns its context. */
export function launchProfile(directory) {
  return chromium.launchPersistentContext(directory, { ...launchOptions, ...CALM });
}

/**
 * Opens a window with the certificate of the user whose directory this is, at the user's first node or at `node`. The other
 * options are those of Playwright's contexts.
 */
export async function open(browser, directory, screen = "", { node, ...options } = {}) {
  const origin = node ?? (await readUser(directory)).nodes[0];
  const clientCertificates = [{ origin, certPath: join(directory, "tls.crt"), keyPath: join(directory, "tls.key") }];
  const context = await browser.newContext({
    ignoreHTTPSErrors: true,
    clientCertificates,
    ...CALM,
    ...options,
  });
  context.hasCertificate = true;
  return show(await context.newPage(), `${origin}/#/${screen}`);
}

/** The same without a certificate: by a link, which brings the user's signing key along. */
export async function openByLink(browser, directory, screen = "", options = {}) {
  const page = await openAt(browser, await linkFor(directory), options);
  await page.getByRole("button", { name: "Not now" }).click();
  await page.evaluate((hash) => (location.hash = hash), `#/${screen}`);
  return page;
}

/** Opens a window that has no certificate, and has never been anywhere. */
export async function openAt(browser, address, options = {}) {
  const context = await browser.newContext({ ...CALM, ...options });
  return show(await context.newPage(), address);
}

/** Opens one more window of the same browser, with the same screen. */
export async function openBeside(page) {
  return show(await page.context().newPage(), page.url());
}

export async function show(page, address) {
  const { origin } = new URL(address);
  page.errors = [];
  page.on("pageerror", (error) => page.errors.push(error));
  page.on("console", (message) => message.type() === "error" && page.errors.push(new Error(message.text())));
  for (const [name, body] of await (bundle ??= files().then(outdated))) {
    // The node sends the page itself where there is no certificate: else Chromium takes it for one from the internet.
    if (name === "index.html" && !page.context().hasCertificate) continue;
    const path = name === "index.html" ? "/" : `/console/${name}`;
    await page
      .context()
      .route(`${origin}${path}`, async (route) => route.fulfill({ response: await route.fetch(), body }));
  }
  await page.goto(address);
  return page;
}

/** Closes a page. Answers that a test still changes for it are dropped. */
export async function shut(page) {
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.context().unrouteAll({ behavior: "ignoreErrors" });
  await page.context().close();
}

/** What went wrong in a page. That a node refused something is no fault of the page, though browsers log it. */
export function faultsOf(page) {
  return page.errors.filter(({ message }) => !message.startsWith("Failed to load resource"));
}

/** The file with the signing key of a user, for file inputs. */
export async function keyOf(directory) {
  const buffer = await readFile(join(directory, "user.key"));
  return { name: "user.key", mimeType: "application/x-pem-file", buffer };
}
