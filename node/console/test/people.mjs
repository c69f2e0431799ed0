// People who use the console side by side: those beside the user whose directory TEST_USER names.

import assert from "node:assert/strict";
import { join } from "node:path";

import { Ledger, readUser } from "minidlt";

import { violations } from "./axe.mjs";
import { faultsOf, keyOf, shut, open } from "./browser.mjs";

/** The directory of the user who uses the console. */
export const directory = process.env.TEST_USER;
if (!directory) throw new Error("TEST_USER must name the directory of a user, such as network/users/trader");
/** The directory of another user of this network, such as `admin`. */
export const beside = (name) => join(directory, "..", name);

let serial = Date.now();
/** A name that the network has not seen. */
export const fresh = (name) => `${name}-${(serial++).toString(36)}`;

/** Has the admins set a record type. When this returns, nodes show it. */
export async function setRecordType(set) {
  const admin = await Ledger.open(beside("admin"));
  const endorsers = await Promise.all(["admin-Org02", "admin-Org03"].map((name) => readUser(beside(name))));
  const made = await (await admin.send({ change: { set_record_type: set } }, { endorsers })).committed();
  // Nodes show it with the next block, which the receipt needs, too.
  await made.receipt();
  await admin.close();
}

/** Waits until the nodes of these people have all blocks that this ledger's node has. A commit needs only some nodes. */
export async function spread(ledger, ...names) {
  const { height } = await ledger.status();
  for (const name of names) {
    const other = await Ledger.open(beside(name));
    await other.blocks({ start: height }).next();
    await other.close();
  }
}

/** A part of a screen that has a title. */
export const part = (page, title) => page.getByRole("region", { name: title });

/** Opens what is folded away under a line that begins so. */
export async function unfold(page, title) {
  const summary = page.locator("summary", { hasText: new RegExp(`^${title}`) });
  if (!(await summary.evaluate(({ parentElement }) => parentElement.open))) await summary.click();
}

/** Checks what is shown by the rules of WCAG. With TEST_SCREENSHOTS, it also saves pictures there, wide and narrow. */
export async function look(page, name) {
  assert.deepEqual(await violations(page), [], name);
  const { TEST_SCREENSHOTS: place } = process.env;
  if (!place) return;
  const [size, fullPage] = [page.viewportSize(), !(await page.getByRole("dialog").count())];
  for (const width of [390, size.width]) {
    await page.setViewportSize({ ...size, width });
    await page.screenshot({ path: join(place, `${name}-${width}.png`), fullPage });
  }
}

/** Signs what the dialog shows, with the key of this user. */
export async function sign(page, name, action = "Sign") {
  const dialog = page.getByRole("dialog");
  const button = dialog.getByRole("button", { name: action, exact: true });
  await button.waitFor();
  const key = dialog.locator("input[type=file]");
  if ((await key.count()) > 0) await key.setInputFiles(await keyOf(beside(name)));
  await confirmPublic(dialog);
  await button.click();
  await dialog.waitFor({ state: "detached" });
}

/** Tests share a network, so whether a dialog asks for this depends on the private records of earlier ones. */
export async function confirmPublic(dialog) {
  await dialog.waitFor();
  const confirmation = dialog.getByLabel("Publish it to all members");
  if ((await confirmation.count()) > 0) await confirmation.check();
}

/** Runs in the page, until the screen at this address is drawn. */
function goTo(hash) {
  if (location.hash === hash) return undefined;
  return new Promise((resolve) => {
    addEventListener("hashchange", () => setTimeout(resolve), { once: true });
    location.hash = hash;
  });
}

/** Waits until the page has drawn all that it has received. */
export const rendered = (page) =>
  page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));

/** The pages of people, one for each. */
export function pagesOf(browser) {
  const pages = new Map();

  /** The page of somebody, on this screen. */
  async function show(name, screen) {
    if (!pages.has(name)) pages.set(name, await open(browser, beside(name), screen));
    const page = pages.get(name);
    await page.evaluate(goTo, `#/${screen}`);
    return page;
  }

  /** The same, without the mocks, the window size or the input that an earlier test left. */
  async function reset(name, screen) {
    if (pages.has(name)) {
      await pages.get(name).unrouteAll({ behavior: "ignoreErrors" });
      await pages.get(name).setViewportSize({ width: 1280, height: 720 });
      await show(name, "search");
    }
    return show(name, screen);
  }

  /** Opens the proposal that waits for somebody under this title, and returns it. */
  async function read(name, title) {
    const page = await show(name, "inbox");
    await part(page, "Waiting for you").getByRole("link", { name: title }).click();
    return page.getByRole("article");
  }

  /** Has people sign what waits in their inboxes under this title. Returns the page of the last one. */
  async function signInInbox(title, ...names) {
    let page;
    for (const name of names) {
      const proposal = await read(name, title);
      page = proposal.page();
      await proposal.getByRole("button", { name: "Read and sign" }).click();
      await sign(page, name);
    }
    return page;
  }

  /** Checks a screen by the rules of WCAG, in light and dark. */
  async function assertAccessible(name, screen) {
    const page = await show(name, screen);
    await page.waitForFunction(() => !document.querySelector(".loading"));
    for (const colorScheme of ["light", "dark"]) {
      await page.emulateMedia({ colorScheme });
      assert.deepEqual(await violations(page), [], `${screen}, ${colorScheme}`);
    }
  }

  /** Closes all pages, and fails if one of them reported an error. */
  async function leave() {
    const left = [...pages];
    pages.clear();
    await Promise.all(left.map(([, page]) => shut(page)));
    for (const [name, page] of left) assert.deepEqual(faultsOf(page), [], name);
  }

  return { show, reset, read, signInInbox, assertAccessible, leave };
}

/** Fails unless all of an element is in the window, before anybody scrolls. */
export async function assertInSight(locator) {
  await locator.waitFor();
  await rendered(locator.page());
  const isInSight = await locator.evaluate((element) => {
    const { bottom, right } = element.getBoundingClientRect();
    return bottom + scrollY <= innerHeight && right <= innerWidth;
  });
  assert.ok(isInSight, `${locator} is out of sight at ${locator.page().viewportSize().width} px`);
}

/** Presses Tab until an element has the focus. */
export async function tabTo(locator) {
  await locator.waitFor();
  for (let presses = 0; presses < 100; presses++) {
    if (await locator.evaluate((element) => element === document.activeElement)) return;
    await locator.page().keyboard.press("Tab");
  }
  assert.fail(`the keyboard does not reach ${locator}`);
}
