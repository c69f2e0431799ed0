// Uses a running network from web pages in Chromium, as the user whose directory TEST_USER names. TEST_ORIGIN is what the
// nodes have in `api_origins`, such as http://127.0.0.1:8080: there the tests serve their pages.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";

import { application, launch, pageUser, serve, skip as lacking, windowOf } from "./browser.mjs";
import * as scenarios from "./scenarios.mjs";

const { TEST_USER: directory, TEST_ORIGIN: origin } = process.env;
if (!directory) throw new Error("TEST_USER must name the directory of a user, such as network/users/trader");
const skip = lacking || (!origin && "TEST_ORIGIN must name a web application that the nodes know");
const admins = ["admin", "admin-Org02", "admin-Org03"].map((name) => join(directory, "..", name));

describe("a web page", { skip }, () => {
  let browser, files, named;
  before(async () => {
    [browser, files] = await Promise.all([launch(), application()]);
    named = await serve(files, new URL(origin).port);
  });
  after(async () => {
    await browser?.close();
    named?.close();
  });

  /** Opens a page in a window of a user. */
  async function open(user, address = origin) {
    const window = await windowOf(browser, user);
    const page = await window.newPage();
    await page.goto(address);
    return page;
  }

  for (const [kind, directories] of Object.entries({ trader: [directory], admin: admins })) {
    describe(`of the user ${kind}`, () => {
      let page, users;
      before(async () => {
        page = await open(directories[0]);
        users = await Promise.all(directories.map(pageUser));
      });

      for (const name of Object.keys(scenarios[kind])) {
        test(name, async () => {
          await page.evaluate(
            async ([kind, name, [user, ...others]]) => (await import("/script.js")).run(kind, name, user, others),
            [kind, name, users],
          );
        });
      }
    });
  }

  test("gets nothing if the nodes do not name its origin", async () => {
    const stranger = await serve(files);
    const page = await open(directory, stranger.origin);
    const results = await page.evaluate(
      async (user) => {
        const ledger = (await import("/script.js")).open(user, { patienceMs: 0 });
        const asked = [ledger.status(), ledger.submit({ price: 1 }), ledger.blocks({ start: 1 }).next()];
        return (await Promise.allSettled(asked)).map(({ reason }) => String(reason));
      },
      await pageUser(directory),
    );
    stranger.close();
    assert.equal(results.length, 3);
    for (const result of results) assert.match(result, /^(Unanswered|Unreachable): .*api_origins must name this page/);
  });

  test("from a node uses this node", async () => {
    const { nodes, ...user } = await pageUser(directory);
    const page = await (await windowOf(browser, directory)).newPage();
    for (const [path, file] of files) await page.route(nodes[1] + path, (route) => route.fulfill(file));
    await page.goto(nodes[1]);
    const results = await page.evaluate(async (user) => {
      const ledger = (await import("/script.js")).open(user);
      const { node, height } = await ledger.status();
      const block = await ledger.blocks({ start: height }).next();
      return [node.name, block.value.height === height];
    }, user);
    assert.deepEqual(results, ["node1", true]);
  });

  test("does what the manual shows", async () => {
    const manual = await readFile(new URL("../../../docs/build/browser.md", import.meta.url), "utf8");
    const example = manual.split("browser-network.test.mjs -->\n```js\n")[1].split("```")[0];
    const { nodes, genesis } = await pageUser(directory);
    const stdin = { contents: example.replace("https://localhost:3401", nodes[0]), resolveDir: import.meta.dirname };
    const content = '<input type="file" id="key"><script type="module" src="script.js"></script>';
    for (const [path, file] of await application({ stdin }, content)) files.set(`/manual${path}`, file);
    files.set("/manual/genesis.yaml", { contentType: "text/plain", body: genesis });
    const page = await open(directory, `${origin}/manual/`);
    await page.locator("#key").setInputFiles(join(directory, "user.key"));
    await page.getByText(/^block \d+ result ok$/).waitFor();
  });

  test("sends private records to nodes of their holders alone", async () => {
    const user = await pageUser(directory);
    const page = await open(directory);
    const asked = [];
    page.on("request", (request) => asked.push(`${request.method()} ${request.url()}`));
    const nodes = [user.nodes[1], user.nodes[0]];
    await page.evaluate(
      async (user) => (await import("/script.js")).open(user).submit({ price: 1 }, { privateTo: [] }),
      { ...user, nodes },
    );
    assert.deepEqual(
      asked.filter((one) => nodes.some((node) => one.includes(node))),
      [`GET ${nodes[0]}/v1/status`, `GET ${nodes[1]}/v1/status`, `POST ${nodes[1]}/v1/transactions`],
    );
  });
});
