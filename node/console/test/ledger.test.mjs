// The screens Ledger and Transaction on a running network, as the user whose directory TEST_USER names, such as
// network/users/trader.

import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { Ledger, hide, readUser, verify } from "minidlt";

import { violations } from "./axe.mjs";
import { faultsOf, keyOf, launch, skip } from "./browser.mjs";
import { beside, directory, fresh, pagesOf, setRecordType, sign } from "./people.mjs";

/** Tells the records of this run from those of others. */
const run = crypto.randomUUID();

describe("the console", { skip }, () => {
  let browser, people, ledger;
  /** The search for what this run submits. Other records may be too many to look through without an index. */
  let own;
  before(async () => {
    [browser, ledger] = await Promise.all([launch(), Ledger.open(directory)]);
    people = pagesOf(browser);
    own = `ledger/from/${(await ledger.status()).height}/where/run/eq/${run}`;
  });
  after(() => people.leave().finally(() => Promise.all([browser.close(), ledger.close()])));

  /** Shows a screen, runs the test, and checks that the page had no errors. */
  async function on(screen, use, { user = "trader" } = {}) {
    const page = await people.reset(user, screen);
    await use(page);
    assert.deepEqual(faultsOf(page), []);
  }

  const submit = async (record, options = { publicOnly: true }) =>
    (await ledger.submit({ run, ...record }, options)).committed();
  /** Returns a block, as soon as the node has it. */
  const blockAt = async (start, at = ledger) => {
    for await (const { json } of at.blocks({ start })) return json;
  };
  /** Waits until the node of another user has a block. */
  async function reached(height, user) {
    const other = await Ledger.open(beside(user));
    await blockAt(height, other);
    await other.close();
  }
  const search = async (page, text) => {
    await page.getByLabel("Search", { exact: true }).fill(text);
    await page.keyboard.press("Enter");
  };
  const rows = (page) => page.locator(".ledger tbody tr");
  /** Returns the content of the file that a click downloads. */
  async function downloaded(page, button) {
    const [download] = await Promise.all([page.waitForEvent("download"), button.click()]);
    return readFile(await download.path(), "utf8");
  }

  describe("ledger", () => {
    test("shows new blocks by themselves, and what each is", async () => {
      await on("ledger", async (page) => {
        const newest = page.getByRole("region", { name: "Newest blocks" });
        await newest.getByRole("link").nth(1).waitFor();
        const top = async () => (await page.locator("table.ledger").boundingBox()).y;
        const before = await top();
        const { height } = await submit({ streamed: 1 });
        const block = newest.getByRole("link", { name: `Block ${height} 1 transaction` });
        await block.waitFor();
        await page.getByRole("button", { name: "1 new" }).waitFor();
        assert.equal(await top(), before, "the table stays where it is");
        await block.click();
        const facts = page.getByRole("region", { name: `Block ${height}` });
        const { hash, previous } = await blockAt(height);
        for (const text of [hash, previous, "Proposed by", "Signed by"]) await facts.getByText(text).waitFor();
        await page.goBack();
        // The blocks stand still under a pointer.
        await page.mouse.move(0, 0);
        await newest.getByRole("link", { name: `Block ${height + 1} empty` }).click();
        await page.getByText(`It confirms the results of block ${height}`).waitFor();
        await page.getByRole("link", { name: "Remove block" }).waitFor();
        assert.equal(await page.getByText("Nothing was found").count(), 0);
        assert.deepEqual(await violations(page), []);
      });
    });

    test("shows new transactions when the reader wants them", async () => {
      await submit({ live: 1 });
      await on(`${own}/where/live/ge/1`, async (page) => {
        await rows(page).first().waitFor();
        await submit({ live: 0 });
        await submit({ live: 2 });
        const more = page.getByRole("button", { name: "1 new" });
        await more.waitFor();
        assert.equal(await rows(page).count(), 1, "the table does not change by itself");
        await more.click();
        await rows(page).nth(1).waitFor();
        assert.equal(await more.count(), 0);
        assert.deepEqual(await violations(page), []);
      });
    });

    test("finds records by conditions, which stand in the address", async () => {
      for (const price of [1, 27, 27.5, 30]) await submit({ price, text: "27" });
      let address;
      await on(own, async (page) => {
        await search(page, `run = ${run}, price >= 27, price < 30`);
        await page.getByText("End of results: 2 transactions.").waitFor();
        address = new URL(page.url()).hash.slice(2);
        await page.getByRole("link", { name: "Remove price < 30" }).click();
        await page.getByText("End of results: 3 transactions.").waitFor();
        await search(page, "text = 28");
        await page.getByText("Nothing was found").waitFor();
        await search(page, "a = 1, b = 1, c = 1, d = 1, e = 1, f = 1");
        await page.getByText("at most 8 conditions").waitFor();
        await search(page, "price != 3");
        await page.getByRole("link", { name: "price < 3" }).waitFor();
        await page.getByRole("link", { name: "Remove all" }).click();
        await page.getByRole("list", { name: "Active filters" }).waitFor({ state: "detached" });
        await rows(page).first().waitFor();
        await page.getByRole("button", { name: "Author" }).click();
        await page.locator('th[aria-sort="descending"]').getByText("Author").waitFor();
        await page.getByText(/(table are|results are) sorted/).waitFor();
      });
      await on(address, async (page) => {
        await page.getByText("End of results: 2 transactions.").waitFor();
        await page.getByRole("button", { name: "price" }).last().click();
        await page.locator('th[aria-sort="descending"]').getByText("price").waitFor();
        assert.match(await rows(page).first().innerText(), /27\.5/);
      });
    });

    test("finds by author, operation and time", async () => {
      const { id } = await submit({ filtered: true });
      await on(`${own}`, async (page) => {
        await page.getByRole("button", { name: "More filters" }).click();
        await page.getByLabel("Field", { exact: true }).fill("filtered");
        await page.getByLabel("Value").fill("true");
        await page.getByLabel("Operation").selectOption("Records");
        await page.getByLabel("Organisation").selectOption(ledger.user.identity.organisation);
        await page.getByLabel("From", { exact: true }).fill("2020-01-01T00:00");
        await page.getByRole("button", { name: "Search" }).click();
        await page.getByText("End of results: 1 transaction.").waitFor();
        assert.match(await rows(page).first().locator("a").first().getAttribute("href"), new RegExp(id));
        await page.getByLabel("Until", { exact: true }).fill("2020-01-02T00:00");
        await page.getByRole("button", { name: "Search" }).click();
        await page.getByText("Nothing was found").waitFor();
      });
    });

    test("opens what is typed: a transaction or a block", async () => {
      const { id, height } = await submit({ opened: 1 });
      await on("ledger", async (page) => {
        await search(page, String(height));
        await page.getByRole("heading", { name: `Block ${height}` }).waitFor();
        await rows(page).first().waitFor();
        await search(page, "Larkspur");
        const question = page.getByText("Which field contains “Larkspur”?");
        await question.waitFor();
        await page.getByRole("link", { name: "Previous block" }).click();
        await page.getByRole("heading", { name: `Block ${height - 1}` }).waitFor();
        assert.equal(await question.count(), 0, "it was asked elsewhere");
        await search(page, id.toUpperCase());
        await page.getByRole("heading", { name: "Submit 1 record" }).waitFor();
      });
    });

    test("goes on past an empty page", async () => {
      await submit({ paged: 1 });
      await on("search", async (page) => {
        let asked = 0;
        await page.route(/\/v1\/transactions\?.*paged/, async (route) => {
          const url = new URL(route.request().url());
          const isFirst = !url.searchParams.has("after");
          url.searchParams.delete("after");
          const response = await route.fetch({ url: url.href });
          const answer = await response.json();
          asked += 1;
          await route.fulfill({ response, json: isFirst ? { ...answer, transactions: [], next: "more" } : answer });
        });
        await page.evaluate((own) => (location.hash = `#/${own}/where/paged/eq/1`), own);
        await page.getByText("End of results: 1 transaction.").waitFor();
        assert.equal(asked, 2);
      });
    });

    test("says what to do without an index", async () => {
      const problem = {
        type: "urn:minidlt:problem:not-indexed",
        title: "The node has no index for the question",
        status: 409,
        detail: "this node has no index of colour",
        fields: ["colour"],
      };
      const refuse = (route) => route.fulfill({ status: 409, json: problem });
      await on("search", async (page) => {
        await page.route(/\/v1\/transactions\?.*colour/, refuse);
        await page.evaluate(() => (location.hash = "#/ledger/where/colour/eq/red"));
        await page.getByText("without an index").waitFor();
        await page.getByRole("link", { name: "Search only the last 24 hours" }).click();
        await page.waitForURL(/colour\/eq\/red\/since\//);
      });
    });

    test("exports what was found, harmless for spreadsheets", async () => {
      const exported = {
        exported: 1,
        count: 9007199254740993n,
        note: '=HYPERLINK("x")',
        change: "-5",
        by: { name: "a,b" },
      };
      const { id, height } = await submit(exported);
      await on(`${own}/where/exported/eq/1/column/count/column/note/column/change/column/by.name`, async (page) => {
        await rows(page).first().waitFor();
        await page.getByRole("button", { name: "Export" }).click();
        const button = page.getByRole("button", { name: "Download" });
        const [heading, line, end] = (await downloaded(page, button)).split("\n");
        assert.equal(
          heading,
          "\ufeffheight,position,index,created,id,author,type,result,count,note,change,by.name,_holders",
        );
        assert.match(line, new RegExp(`^${height},\\d+,0,\\d{13},${id},.+,,ok,`));
        assert.ok(line.endsWith(`,ok,9007199254740993,"'=HYPERLINK(""x"")",-5,"a,b",`), line);
        assert.equal(end, "");
        await page.getByLabel("All search results").check();
        await page.getByLabel("JSON, for programs").check();
        const text = await downloaded(page, button);
        assert.match(text, /"count":9007199254740993\b/);
        assert.deepEqual(JSON.parse(text).content.by, exported.by);
      });
    });
  });

  describe("transaction", () => {
    test("shows its fields, and a receipt that holds", async () => {
      const { id } = await submit({ shown: 9007199254740993n });
      const { text } = await ledger.receipt(id);
      await on(`transaction/${id}`, async (page) => {
        await page.getByText("9007199254740993", { exact: true }).waitFor();
        await page.getByText("This receipt is valid").waitFor();
        await page.getByText("That what it says is true").waitFor();
        const receipt = await downloaded(page, page.getByRole("button", { name: "Download receipt" }));
        const genesis = await downloaded(page, page.getByRole("button", { name: "Download genesis file" }));
        assert.equal((await verify(receipt, genesis)).id, id);
        assert.equal(receipt, text, "byte for byte");
        assert.deepEqual(await violations(page), []);
      });
    });

    test("gives a page to save, which checks its receipt from a disk and offline", async (t) => {
      const { id } = await submit({ audited: 1 });
      const folder = await mkdtemp(join(tmpdir(), "minidlt-"));
      t.after(() => rm(folder, { recursive: true }));
      const files = [];
      await on(`transaction/${id}`, async (page) => {
        for (const text of ["Download verification page", "Download genesis file", "Download receipt"]) {
          const [download] = await Promise.all([page.waitForEvent("download"), page.getByText(text).click()]);
          files.push(join(folder, download.suggestedFilename()));
          await download.saveAs(files.at(-1));
        }
      });
      files.push(join(folder, "edited.json"));
      await writeFile(files[3], (await readFile(files[2], "utf8")).replace(/"height": /, "$&1"));

      const page = await browser.newPage({ offline: true });
      await page.goto(pathToFileURL(join(folder, "verify.html")).href);
      await page.getByLabel("Choose files").setInputFiles(files.slice(1));
      await page.getByText("1 of 2 proofs are valid.").waitFor();
      assert.match(await page.locator("#results .good").innerText(), /"audited": 1/);
      await page.close();
    });

    test("waits for its receipt, and does not believe a damaged one", async () => {
      const { id } = await submit({ awaited: 1 });
      const problem = { type: "urn:minidlt:problem:receipt-not-ready", title: "Not yet", status: 409 };
      await on("search", async (page) => {
        let isReady = false;
        await page.route(`**/v1/transactions/${id}/receipt`, async (route) => {
          if (!isReady) return route.fulfill({ status: 409, json: problem });
          const response = await route.fetch();
          const receipt = await response.json();
          return route.fulfill({ response, json: { ...receipt, result: { status: "failed", reason: "forged" } } });
        });
        await page.evaluate((id) => (location.hash = `#/transaction/${id}`), id);
        await page.getByText("Waiting for the next block").waitFor();
        isReady = true;
        await page.getByText("This receipt is invalid").waitFor();
      });
    });

    test("follows a transaction into its block, also if blocks are faster than answers", async () => {
      const { id } = await submit({ pending: 1 });
      await on("search", async (page) => {
        let isPending = true;
        await page.route(`**/v1/transactions/${id}`, async (route) => {
          const response = await route.fetch();
          const { transaction } = await response.json();
          if (isPending) return route.fulfill({ response, json: { id, status: "pending", transaction } });
          // The menu shows that the page has seen more blocks.
          const name = fresh("faster");
          await setRecordType({ name, schema: {} });
          await page.getByRole("navigation").getByRole("link", { name }).waitFor();
          return route.fulfill({ response });
        });
        await page.evaluate((id) => (location.hash = `#/transaction/${id}`), id);
        await page.getByText("waiting for a block").waitFor();
        isPending = false;
        await submit({ next: 1 });
        await page.getByText("This receipt is valid").waitFor();
      });
    });

    test("says why it failed", async () => {
      const { id } = await submit({ failed: 1 });
      await on("search", async (page) => {
        await page.route(`**/v1/transactions/${id}`, async (route) => {
          const response = await route.fetch();
          const found = await response.json();
          await route.fulfill({ response, json: { ...found, result: { status: "failed", reason: "out of fuel" } } });
        });
        await page.evaluate((id) => (location.hash = `#/transaction/${id}`), id);
        await page.getByText("changed nothing. Reason: out of fuel").waitFor();
      });
    });

    test("opens hidden fields", async () => {
      let lines;
      const { record } = await hide({ run, buyer: "Northwind Bank" }, ["buyer"], (kept) => void (lines = kept));
      const { id } = await (await ledger.submit(record, { publicOnly: true })).committed();
      const file = (content) => ({ name: "trades.openings.jsonl", mimeType: "", buffer: Buffer.from(content) });
      await on(`transaction/${id}`, async (page) => {
        const input = page.getByLabel("Openings file");
        await input.setInputFiles(file(lines.replace("Northwind", "Southwind")));
        await page.getByText("does not match").waitFor();
        assert.equal(await page.getByText("Southwind Bank").count(), 0);
        await input.setInputFiles(file(lines));
        await page.getByText("This is the hash of: Northwind Bank").waitFor();
      });
    });
  });

  describe("private record", async () => {
    const holder = "admin-Org03";
    let id;
    before(async () => {
      const attachments = [new File(["Invoice 17"], "invoice.txt")];
      ({ id } = await submit({ price: 27.18, buyer: "Northwind Bank" }, { privateTo: ["Org03"], attachments }));
    });

    test("is shown to its holders, who can prove single fields", async () => {
      await on(
        `transaction/${id}`,
        async (page) => {
          await page.getByText("Northwind Bank").waitFor();
          const files = page.getByRole("listitem").filter({ hasText: "invoice.txt" });
          assert.equal(await downloaded(page, files.getByRole("button", { name: "Download" })), "Invoice 17");
          await page.getByLabel("price").check();
          const proof = await downloaded(page, page.getByRole("button", { name: "Download proof" }));
          assert.deepEqual((await verify(proof, ledger.user.genesis)).fields, { price: 27.18 });
          assert.deepEqual(await violations(page), []);
        },
        { user: holder },
      );
    });

    test("is exported, also if the node left it out of what it found", async () => {
      await on("search", async (page) => {
        await page.route(/\/v1\/transactions\?/, async (route) => {
          const response = await route.fetch();
          const answer = await response.json();
          for (const { transaction } of answer.transactions) if (transaction.id === id) transaction.content = null;
          await route.fulfill({ response, json: answer });
        });
        await page.evaluate((own) => (location.hash = `#/${own}/operation/private`), own);
        await page.getByText("Private record for Org01 and Org03").waitFor();
        await page.getByRole("button", { name: "Export" }).click();
        await page.getByLabel("JSON, for programs").check();
        await page.getByRole("button", { name: "Download" }).click();
        const text = await downloaded(page, page.getByRole("button", { name: "Include private records" }));
        assert.equal(JSON.parse(text).content.buyer, "Northwind Bank");
      });
    });

    test("is not shown to others until it is shared", async () => {
      const user = "admin-Org04";
      const others = async (page) => {
        await page.getByText("Org04 does not hold the private record").waitFor();
        assert.equal(await page.getByText("Northwind Bank").count(), 0);
      };
      await on(`transaction/${id}`, others, { user });
      await on(`transaction/${id}`, async (page) => {
        await page.getByLabel("Organisation").selectOption("Org04");
        await page.getByRole("button", { name: "Share" }).click();
        await sign(page, "trader");
        const told = await page.getByText(/^Share private record .* committed in block/).textContent();
        const shared = Number(/committed in block (\d+)/.exec(told)[1]);
        // The node of the others may be behind, and their page does not ask again.
        await reached(shared, user);
      });
      await on(`transaction/${id}`, (page) => page.getByText("Northwind Bank").waitFor(), { user });
    });

    test("can be destroyed by an admin who may not read it", async () => {
      const refusal = { type: "urn:minidlt:problem:forbidden", title: "Forbidden", status: 403 };
      const withoutContent = async (route) => {
        const response = await route.fetch();
        const found = await response.json();
        await route.fulfill({
          response,
          json: { ...found, transaction: { ...found.transaction, content: undefined } },
        });
      };
      const hidden = async (page) => {
        await page.route(`**/v1/transactions/${id}`, withoutContent);
        await page.route(`**/v1/transactions/${id}/private`, (route) => route.fulfill({ status: 403, json: refusal }));
        await page.evaluate((id) => (location.hash = `#/transaction/${id}`), id);
        await page.getByText("Forbidden.").waitFor();
        await page.getByRole("button", { name: "Destroy" }).waitFor();
      };
      await on("search", hidden, { user: "admin" });
    });

    test("is destroyed when an admin of each holder agrees", async () => {
      await on(`transaction/${id}`, async (page) => {
        await page.getByRole("button", { name: "Destroy" }).click();
        await sign(page, "trader");
        await page.getByText("as soon as everybody has signed").waitFor();
        const [, proposal] = /#\/inbox\/(.*)/.exec(await page.getByText("See who is missing").getAttribute("href"));
        const endorsers = await Promise.all(["admin", "admin-Org03"].map((name) => readUser(beside(name))));
        const signLate = async (inbox) => {
          await inbox.locator(`[data-id="${proposal}"]`).getByRole("button", { name: "Read and sign" }).click();
          const dialog = inbox.getByRole("dialog");
          await dialog.locator('input[type="file"]').setInputFiles(await keyOf(beside(holder)));
          const { height } = await (await ledger.send(await ledger.proposal(proposal), { endorsers })).committed();
          await reached(height, holder);
          await dialog.getByRole("button", { name: "Sign", exact: true }).click();
          await dialog.getByText("is already on the ledger").waitFor();
        };
        await on(`inbox/${proposal}`, signLate, { user: holder });
        // The page does not ask again by itself.
        await page.reload();
        await page.getByText("was destroyed by its holders").waitFor();
        assert.equal(await page.getByRole("button", { name: "Destroy" }).count(), 0);
      });
    });
  });
});
