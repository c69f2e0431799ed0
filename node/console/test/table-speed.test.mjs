// How long a type's table and Home take from the click to their figures. TEST_LARGE_USER names the directory of a user
// whose network has a million records or more of the type TEST_LARGE_TYPE.

import { test } from "node:test";

import { reportAim } from "./aim.mjs";
import { launch, open, shut, skip } from "./browser.mjs";

const { TEST_LARGE_USER: user, TEST_LARGE_TYPE: type } = process.env;
const AIM_MS = 300;
const HOME_AIM_MS = 1000;
const ROUNDS = 7;

/** Runs in the page, until the picture with the first rows is drawn. */
async function clickAndWait(link) {
  const start = performance.now();
  link.click();
  while (!document.querySelector(".record-list tbody tr")) await new Promise(requestAnimationFrame);
  await new Promise((resolve) => setTimeout(resolve));
  return Math.round(performance.now() - start);
}

const lacking = !(user && type) && "TEST_LARGE_USER and TEST_LARGE_TYPE are not set";

test(`a large table shows its first rows within ${AIM_MS} ms`, { skip: skip || lacking }, async (t) => {
  const browser = await launch();
  t.after(() => browser.close());
  const page = await open(browser, user, "contracts");
  const times = [];
  while (times.length < ROUNDS) {
    await page.getByRole("heading", { name: "Contracts", exact: true }).waitFor();
    times.push(await page.locator(`nav a[href="#/records/${type}"]`).evaluate(clickAndWait));
    await page.getByRole("button", { name: "Calculate totals" }).waitFor();
    await page.getByRole("link", { name: "Contracts" }).click();
  }
  await shut(page);
  const median = times.toSorted((one, other) => one - other)[ROUNDS >> 1];
  t.diagnostic(`first rows after ${times.join(", ")} ms; the median is ${median}`);
  reportAim(t, "first rows of a large table, ms", { figure: median, most: AIM_MS });
});

/** Runs in the page, until the picture is drawn in which nothing of Home is loading. */
async function clickAndWaitForHome(link) {
  const start = performance.now();
  link.click();
  const isShown = () => document.querySelector("main .home") && !document.querySelector("main .loading");
  while (!isShown()) await new Promise(requestAnimationFrame);
  await new Promise((resolve) => setTimeout(resolve));
  return Math.round(performance.now() - start);
}

test(`Home shows all its figures within ${HOME_AIM_MS} ms`, { skip: skip || lacking }, async (t) => {
  const browser = await launch();
  t.after(() => browser.close());
  const times = [];
  while (times.length < ROUNDS) {
    // A new window has no answers from an earlier round.
    const page = await open(browser, user, "contracts");
    await page.getByRole("heading", { name: "Contracts", exact: true }).waitFor();
    times.push(await page.locator("nav").getByRole("link", { name: "Home" }).evaluate(clickAndWaitForHome));
    await shut(page);
  }
  const median = times.toSorted((one, other) => one - other)[ROUNDS >> 1];
  t.diagnostic(`Home after ${times.join(", ")} ms; the median is ${median}`);
  reportAim(t, "Home with a large table, ms", { figure: median, most: HOME_AIM_MS });
});
