import { readFileSync } from "node:fs";

const source = readFileSync(new URL(import.meta.resolve("axe-core/axe.min.js")), "utf8");
const scanned = new Set();

/** Runs in the page: identifies the screen and its layout, whatever data it shows. */
function layout() {
  const [, screen, entry] = location.hash.split("/");
  const parts = ["dialog[open]", "main form:not([role=search])", "nav.open"].map(
    (part) => !!document.querySelector(part),
  );
  const isDark = matchMedia("(prefers-color-scheme: dark)").matches;
  return [document.querySelector("nav") ? screen : document.title, !!entry, parts, isDark, innerWidth].join();
}

/** Returns the page's violations of WCAG. A scan is expensive, so without TEST_LONG each layout gets only one. */
export async function violations(page) {
  const key = await page.evaluate(layout);
  if (scanned.has(key) && !process.env.TEST_LONG) return [];
  scanned.add(key);
  // The page's content security policy forbids adding a script element.
  if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(source);
  const options = { resultTypes: ["violations"], preload: false, selectors: false };
  const violations = await page.evaluate(
    async (options) => (await globalThis.axe.run(document, options)).violations,
    options,
  );
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`),
  );
}
