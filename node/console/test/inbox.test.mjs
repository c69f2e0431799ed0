// Proposals in a running network: made from a file, signed by the dozen, declined, discussed and corrected.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";

import { Ledger } from "minidlt";

import { launch, skip } from "./browser.mjs";
import { directory, fresh, look, pagesOf, part, setRecordType, sign, unfold } from "./people.mjs";

const [HANDOVER, SELLER] = [fresh("handover"), "admin-Org02"];
const MARKUP = "<img src=x onerror=alert(1)>";
const DAY_MS = 86_400_000;

const handover = {
  name: HANDOVER,
  schema: {
    type: "object",
    required: ["lot", "to"],
    properties: { lot: { type: "integer" }, to: { type: "string" } },
    "x-order": ["lot", "to"],
  },
  // The trader is a submitter of Org01.
  policy: {
    any: [
      { organisation_in: "/to", role: "admin" },
      { organisation_in: "/to", role: "submitter" },
    ],
  },
};

const file = (name, text) => ({ name, mimeType: "", buffer: Buffer.from(text) });
const sheet = (receivers) => file("lots.csv", ["lot,to", ...receivers.map((to, lot) => `${lot},${to}`)].join("\n"));
const button = (place, name) => place.getByRole("button", { name, exact: true });

describe("proposals", { skip }, () => {
  let browser, people, ledger;
  before(async () => {
    browser = await launch();
    people = pagesOf(browser);
    ledger = await Ledger.open(directory);
    await setRecordType(handover);
  });
  after(async () => {
    await people?.leave().finally(() => browser.close());
    await ledger?.close();
  });

  /** Drops a sheet onto the trader's page, for all members or for Org01 and these. */
  async function drop(receivers, holders) {
    const page = await people.show("trader", "submit");
    await page.getByRole("combobox", { name: "Record type" }).selectOption(HANDOVER);
    await unfold(page, "Readers");
    await page.getByLabel("Who gets the records").selectOption(holders ? "some" : "all");
    for (const holder of holders ?? []) await page.getByLabel(holder).check();
    await page.locator(".drop input").setInputFiles(sheet(receivers));
    return page;
  }

  test("records that need only their author may be private, and each has its own transaction", async () => {
    const page = await drop(["Org01", "Org01"], []);
    await button(page, "Sign and submit").click();
    await page.getByRole("dialog").getByText("Each record becomes a transaction").waitFor();
    await sign(page, "trader", "Sign and submit");
    await page.getByText("All of them are on the ledger.").waitFor();
    const ids = await page.locator("td a[title]").evaluateAll((links) => links.map(({ title }) => title));
    const lots = await Promise.all(ids.map(async (id) => (await ledger.private(id)).record.lot));
    assert.deepEqual(lots.sort(), [0, 1]);
    await page.getByRole("button", { name: "Submit more" }).click();
  });

  test("a file becomes proposals for its parties, and one person signs or declines many in one step", async () => {
    const page = await drop([...Array(52).fill("Org02"), "Org03", "Org01"]);
    const plan = part(page, "Proposals");
    await plan.getByText("You make 2 proposals, to be signed within 14 days").waitFor();
    await plan.getByText(/^1 proposal with 52 records for .*admin.* of Org02/).waitFor();
    await plan.getByLabel("One proposal for").selectOption("row");
    await plan.getByLabel("Days to sign").fill("91");
    assert.ok(await button(page, "Sign and propose").isDisabled());
    await plan.getByLabel("Days to sign").fill("90");
    await look(page, "plan");
    await button(page, "Sign and propose").click();
    await page.getByRole("dialog").getByText("You make 53 proposals, to be signed within 90 days").waitFor();
    await sign(page, "trader", "Sign and submit");
    await page.getByText("You made 53 proposals").waitFor();
    await page.getByText("All of them are on the ledger.").waitFor();
    await page.getByRole("button", { name: "Submit more" }).click();
    const own = await ledger.proposals({ folder: "yours" });
    const of = (lot) => own.find(({ operation }) => operation.record?.contents[0].lot === lot);
    assert.equal(Math.round((of(0).expires - of(0).created) / DAY_MS), 90);

    const inbox = await people.show(SELLER, "inbox");
    await inbox.getByText("1 to 50 of 52").waitFor();
    await button(inbox, "Select all 52").click();
    await inbox.getByText("52 selected").waitFor();
    await look(inbox, "folder");
    await button(inbox, "Next").click();
    await inbox.getByText("51 to 52 of 52").waitFor();
    const last = inbox.locator("[data-id]").last();
    const leftOut = await last.getAttribute("data-id");
    await last.getByRole("checkbox").uncheck();
    await button(inbox, "Read and sign").click();
    const dialog = inbox.getByRole("dialog", { name: "Sign 51 proposals" });
    await dialog.getByRole("row", { name: /^8 .*Org02/ }).waitFor();
    await look(inbox, "review");
    // One ends while the person reads.
    await ledger.withdraw(of(0).id);
    await inbox.getByRole("link", { name: "Waiting for you 51", includeHidden: true }).waitFor();
    await sign(inbox, SELLER);
    await inbox.getByText("You have signed 50 proposals.").waitFor();
    await inbox.getByRole("alert").getByText(of(0).id.slice(0, 12)).waitFor();

    await button(inbox, "Select all 1").click();
    await button(inbox, "Decline").click();
    await inbox.getByLabel("Your reason").fill("never came");
    await sign(inbox, SELLER, "Decline");
    await inbox.getByText("You have declined 1 proposal.").waitFor();
    await people.show("trader", `inbox/${leftOut}`);
    await page.getByText("declined by admin-Org02@Org02").waitFor();
    await people.show("trader", `inbox/${of(1).id}`);
    await page.getByText("Everybody has signed, and it was committed").waitFor();
    await ledger.withdraw(of(52).id);
    await people.show("trader", "inbox/ended");
    await page.getByRole("row", { name: "lot 52" }).getByText("withdrawn", { exact: true }).waitFor();
  });

  test("the author corrects one of many records and leaves another out, also with a key", async () => {
    const keyed = { ...handover, name: fresh("lot"), keyed: { key: ["lot"] } };
    await setRecordType(keyed);
    const contents = [1, 2, 3].map((lot) => ({ lot, to: "Org02", kg: lot }));
    const [all, one] = await Promise.all([
      ledger.propose({ record: { type: HANDOVER, contents } }),
      ledger.propose({ revise: [{ type: keyed.name, content: contents[0] }] }),
    ]);
    let shown;
    const correct = async ({ id }, prepare) => {
      const page = await people.show("trader", `inbox/${id}`);
      await button(page, "Correct").click();
      await prepare?.(page);
      await page.getByLabel("lot", { exact: true }).fill("9");
      await button(page, "Replace the proposal").click();
      await sign(page, "trader");
      const rows = part(page, "What is corrected").getByRole("row");
      await rows.first().waitFor();
      shown = await rows.allTextContents();
      const { operation, id: corrected } = await ledger.proposal(
        await page.getByRole("article").getAttribute("data-id"),
      );
      await ledger.withdraw(corrected);
      return operation;
    };
    const { record } = await correct(all, async (page) => {
      await page.getByLabel("Skip this record").check();
      await button(page, "Next").click();
    });
    assert.deepEqual(record.contents, [{ ...contents[1], lot: 9 }, contents[2]]);
    assert.deepEqual(shown.slice(1, 3), ["record 1: lot29", "removed record 1: kg1no such field"]);
    assert.deepEqual((await correct(one)).revise, [{ type: keyed.name, content: { ...contents[0], lot: 9 } }]);
  });

  test("a private proposal with a file is declined, corrected and signed", async () => {
    const page = await drop(["Org02"], ["Org02"]);
    await page
      .getByLabel("Attachments")
      .setInputFiles([file("order.pdf", "%PDF 100 kg"), file("terms.pdf", "%PDF net")]);
    await button(page, "Sign and propose").click();
    // The file of an earlier test has this row, too.
    await page.getByRole("dialog").getByLabel("Commit them a second time").check();
    await sign(page, "trader", "Sign and submit");
    await page.getByRole("link", { name: "See who is missing" }).click();
    await page.getByText(/Waiting for .*admin.* of Org02/).waitFor();
    const id = await page.getByRole("article").getAttribute("data-id");

    // Neither a record nor a file is taken on the node's word.
    const inbox = await people.show(SELLER, "inbox");
    await inbox.route(`**/v1/proposals/${id}*`, async (route) => {
      const response = await route.fetch();
      const json = await response.json();
      json.content.record.lot = 666;
      await route.fulfill({ response, json });
    });
    await inbox.locator(`[data-id="${id}"]`).getByRole("link").click();
    await inbox.getByText("is not the one that proposal").waitFor();
    assert.equal(await inbox.getByText("666", { exact: true }).or(button(inbox, "Read and sign")).count(), 0);
    await inbox.unroute(`**/v1/proposals/${id}*`);
    await button(inbox, "Try again").click();
    const download = button(inbox.getByRole("listitem").filter({ hasText: "order.pdf" }), "Download");
    await inbox.route("**/attachments/*", (route) => route.fulfill({ body: "%PDF 999 kg" }), { times: 1 });
    await download.click();
    await inbox.getByText("the node gave another file").waitFor();
    const [saved] = await Promise.all([inbox.waitForEvent("download"), download.click()]);
    assert.equal(await readFile(await saved.path(), "utf8"), "%PDF 100 kg");

    await button(inbox, "Decline").click();
    await inbox.getByLabel("Your reason").fill(MARKUP);
    await sign(inbox, SELLER, "Decline");
    await page.getByLabel("Conversation").getByText(MARKUP).waitFor();
    await button(page, "Add a comment").click();
    await page.getByLabel("Your comment").fill("Sorry, lot 7.");
    await sign(page, "trader", "Send");
    await inbox.getByLabel("Conversation").getByText("Sorry, lot 7.").waitFor();
    await look(inbox, "declined");

    await button(page, "Correct").click();
    assert.equal(await page.getByLabel("to", { exact: true }).locator(":checked").innerText(), "Org02");
    await page.getByLabel("lot", { exact: true }).fill("7");
    await page.getByLabel("Attach files").setInputFiles(file("order.pdf", "%PDF 90 kg"));
    await page.getByLabel("What you corrected").fill("The right lot.");
    await look(page, "correction");
    await button(page, "Replace the proposal").click();
    await sign(page, "trader");
    await part(page, "What is corrected").waitFor();
    const corrected = await page.getByRole("article").getAttribute("data-id");

    await people.show(SELLER, "inbox");
    await inbox.locator(`[data-id="${corrected}"]`).getByRole("link").click();
    const changes = part(inbox, "What is corrected");
    await changes.getByRole("row", { name: /^lot .*0 .*7$/ }).waitFor();
    await changes.getByRole("row", { name: /order.pdf .*11 bytes.* 10 bytes/ }).waitFor();
    await changes.getByText("The right lot.").waitFor();
    assert.equal(await changes.getByText("terms.pdf").count(), 0);
    await look(inbox, "corrected");
    await button(inbox, "Read and sign").click();
    await sign(inbox, SELLER);
    await page.getByText("Everybody has signed, and it was committed").waitFor();
    assert.deepEqual((await ledger.private(corrected)).record, { lot: 7, to: "Org02" });
    assert.equal(Buffer.from(await ledger.attachment(corrected, "terms.pdf")).toString(), "%PDF net");
  });
});
