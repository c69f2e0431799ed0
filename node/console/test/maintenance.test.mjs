// An admin maintains a node. The node is not stopped.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { violations } from "./axe.mjs";
import { launch, open, skip } from "./browser.mjs";
import { beside } from "./people.mjs";

describe("an admin", { skip }, () => {
  let browser, page;
  const card = (name) => page.getByRole("region", { name });
  const press = (place, name) => place.getByRole("button", { name, exact: true }).click();
  const focused = () => page.evaluate(() => document.activeElement.textContent);
  before(async () => {
    browser = await launch();
    page = await open(browser, beside("admin"), "operation");
    await page.getByText("node0@Org01").first().waitFor();
  });
  after(() => browser?.close());

  test("writes to the logs of all nodes", async () => {
    await card("Write to all logs").getByLabel("Text").fill("Upgrade at <b>noon</b>");
    await press(card("Write to all logs"), "Send");
    const question = page.getByRole("dialog", { name: "Write to the logs of all nodes?" });
    await question.getByText("“Upgrade at <b>noon</b>”").waitFor();
    await press(question, "Send");
    await card("Write to all logs").getByText("“Upgrade at <b>noon</b>”").waitFor();
    assert.equal(await focused(), "Send");
  });

  test("sets the log level", async () => {
    const level = card("Log level").getByLabel("Level");
    await level.locator("option:checked", { hasText: "info" }).waitFor({ state: "attached" });
    await level.selectOption("off");
    await press(card("Log level"), "Set");
    await press(page.getByRole("dialog", { name: "Switch off the log of node0@Org01?" }), "Cancel");
    await level.selectOption("info");
    await press(card("Log level"), "Set");
    await card("Log level").getByText("The level is now info.").waitFor();
  });

  test("makes a backup after a question, and reads why another fails", async () => {
    const name = `test-${Date.now()}`;
    await card("Back up").getByLabel("Backup name").fill(name);
    for (const outcome of [`backups/${name}`, /exists|already/]) {
      await press(card("Back up"), "Back up");
      const question = page.getByRole("dialog", { name: "Back up node0@Org01?" });
      assert.deepEqual(await violations(page), []);
      await press(question, "Back up");
      await card("Back up").getByText(outcome).waitFor();
    }
  });

  test("has the whole chain checked, and finds the result after looking at another screen", async () => {
    let goOn;
    const held = new Promise((resolve) => (goOn = resolve));
    await page.route("**/v1/admin/verify", async (route) => {
      await held;
      await route.continue();
    });
    await press(card("Check the whole chain"), "Check");
    await press(page.getByRole("dialog"), "Check");
    await card("Check the whole chain").getByText("The node is working").waitFor();
    await page.getByRole("link", { name: "Overview" }).click();
    await page.getByRole("heading", { name: "Overview" }).waitFor();
    await page.getByRole("link", { name: "Maintenance" }).click();
    await card("Check the whole chain").getByText("The node is working").waitFor();
    goOn();
    await card("Check the whole chain")
      .getByText(/^All \d+ blocks are valid\.$/)
      .waitFor();
  });

  test("compares blocks with other nodes", async () => {
    const compare = card("Compare blocks");
    await press(compare, "Compare");
    const [, height] = /Block (\d+) has/.exec(await compare.getByText(/Block \d+ has the hash/).textContent());
    const { certificate } = await page.evaluate(async (height) => {
      return (await fetch(`/v1/blocks/${height}?certificate=true`)).json();
    }, height);
    const signed = certificate.signatures.map(({ voter: { name } }) => name).filter((name) => name !== "node0");
    const told = await compare
      .getByRole("listitem")
      .filter({ hasText: `signed block ${height}` })
      .allTextContents();
    assert.deepEqual(
      told.map((text) => text.split("@")[0]),
      signed.sort(),
    );
    const hash = await compare.locator("code").innerText();
    await compare.getByLabel(/on another node/).fill(hash);
    await compare.getByText("the same chain up to block").waitFor();
    await compare.getByLabel(/on another node/).fill(hash.replace(/^./, "x"));
    await compare.getByText("not the same block").waitFor();
  });

  test("stops the node only after a question that names it", async () => {
    const stops = [];
    await page.route("**/v1/admin/stop", async (route) => {
      stops.push(route.request().method());
      await route.fulfill({ status: 202, json: { status: "stopping" } });
    });
    const question = page.getByRole("dialog", { name: "Stop node0@Org01?" });
    await press(card("Stop the node"), "Stop");
    await question.getByText("The other nodes continue without it.").waitFor();
    await press(question, "Cancel");
    await question.waitFor({ state: "detached" });
    assert.deepEqual(stops, []);
    assert.equal(await focused(), "Stop");
    await press(card("Stop the node"), "Stop");
    await press(question, "Stop");
    await card("Stop the node").getByText("node0@Org01 is stopping.").waitFor();
    assert.deepEqual(stops, ["POST"]);
    assert.deepEqual(await violations(page), []);
  });
});
