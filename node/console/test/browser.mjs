// Opens the console in Chromium as a user of a running network. The page's files are those of the source, whatever the
// node's program holds.

import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";

import { readUser } from "minidlt";
import { chromium } from "playwright-core";

import { files } from "../build.mjs";

const executablePath = process.env.TEST_CHROMIUM ?? "/usr/bin/chromium";
export const skip =
  !existsSync(executablePath) && `there is no ${executablePath}: set TEST_CHROMIUM to the path of Chromium`;

export function launch() {
  return chromium.launch({ executablePath });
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
    // A text that is still fading in has too little contrast.
    reducedMotion: "reduce",
    ...options,
  });
  return show(await context.newPage(), `${origin}/#/${screen}`);
}

/** Opens one more window of the same browser, with the same screen. */
export async function openBeside(page) {
  return show(await page.context().newPage(), page.url());
}

async function show(page, address) {
  const { origin } = new URL(address);
  page.errors = [];
  page.on("pageerror", (error) => page.errors.push(error));
  page.on("console", (message) => message.type() === "error" && page.errors.push(new Error(message.text())));
  for (const [name, body] of await files()) {
    const path = name === "index.html" ? "/" : `/console/${name}`;
    await page.route(`${origin}${path}`, async (route) => route.fulfill({ response: await route.fetch(), body }));
  }
  await page.goto(address);
  return page;
}

/** Closes a page. Answers that a test still changes for it are dropped. */
export async function shut(page) {
  await page.unrouteAll({ behavior: "ignoreErrors" });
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
