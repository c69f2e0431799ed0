// What the client does in Chromium when nodes fail, or when their user is slow.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { after, before, beforeEach, describe, test } from "node:test";

import { WebSocketServer } from "ws";

import { application, launch, serve, skip } from "./browser.mjs";
import { block, closeAll, node, problem } from "./nodes.mjs";

const identity = { name: "trader", organisation: "Org01" };
const pem = generateKeyPairSync("ed25519").privateKey.export({ format: "pem", type: "pkcs8" });
const silence = () => new Promise(() => undefined);

describe("a ledger in a web page", { skip, timeout: 60_000 }, () => {
  let browser, app, page;
  before(async () => {
    browser = await launch();
    app = await serve(await application());
  });
  after(async () => {
    await browser?.close();
    app?.close();
    await closeAll();
  });
  beforeEach(async () => {
    page = await browser.newPage();
    await page.goto(app.origin);
  });

  /** Opens a ledger there, which stays until the page ends. */
  async function openWith(options, ...nodes) {
    const user = { identity, genesis: "", pem, nodes: nodes.map(({ url }) => url) };
    await page.evaluate(
      async (given) => (globalThis.ledger = (await import("/script.js")).open(...given)),
      [user, options],
    );
  }
  const open = (...nodes) => openWith({}, ...nodes);

  /** Starts a node that the page may ask. */
  function nodeFor(answer) {
    const headers = {
      "access-control-allow-origin": app.origin,
      "access-control-allow-credentials": "true",
    };
    return node(async (question) => ({ ...(await answer(question)), headers }));
  }

  /** Sends what it is told to whoever connects, and returns the blocks from which they wanted to begin. */
  function stream({ server }, send) {
    const starts = [];
    new WebSocketServer({ server }).on("connection", (socket, { url }) => {
      const start = Number(new URL(url, app.origin).searchParams.get("from"));
      send(socket, start, starts.push(start));
    });
    return starts;
  }

  /** Returns the heights of the next blocks, up to this one. */
  function blocksTo(last) {
    return page.evaluate(async (last) => {
      globalThis.blocks ??= globalThis.ledger.blocks({ start: 1 });
      const heights = [];
      while (heights.at(-1) !== last) heights.push((await globalThis.blocks.next()).value.height);
      return heights;
    }, last);
  }

  test("says what is wrong with an address, and that it reads no paths", async () => {
    await assert.rejects(open({ url: "localhost:3401" }), /TypeError: localhost:3401: an address such as https:/);
    await open({ url: app.origin });
    const options = { privateTo: [], attachments: ["invoice.pdf"] };
    const submitting = page.evaluate((options) => globalThis.ledger.submit({}, options), options);
    await assert.rejects(submitting, /TypeError: invoice.pdf: web pages attach a File/);
  });

  test("asks the next node if one does not answer in time", async () => {
    await page.clock.install();
    const [silent, sound] = [await nodeFor(silence), await nodeFor(() => ({ body: { height: 7 } }))];
    await open(silent, sound);
    const asked = page.waitForRequest(`${silent.url}/**`);
    const status = page.evaluate(() => globalThis.ledger.status());
    await asked;
    await page.clock.fastForward(35_000);
    assert.equal((await status).height, 7);
  });

  test("ends a search with an error if private records are lost", async () => {
    const gaps = { missing: 1, written_off: 0, records: [], hidden: false };
    await openWith(
      { patienceMs: 100 },
      await nodeFor(() => problem("not-ready", 503, { gaps, detail: "it lacks one" })),
    );
    await assert.rejects(
      page.evaluate(() => globalThis.ledger.transactions().next()),
      /it lacks one/,
    );
  });

  test("begins a stream anew if it is silent", async () => {
    await page.clock.install();
    const one = await nodeFor(silence);
    const starts = stream(one, (socket, start) => socket.send(JSON.stringify(block(start))));
    await open(one);
    assert.deepEqual(await blocksTo(1), [1]);
    const next = blocksTo(2);
    await page.clock.fastForward(60_000);
    assert.deepEqual(await next, [2]);
    assert.deepEqual(starts, [1, 2]);
  });

  test("keeps little of what it is slow to read, and misses nothing", async () => {
    const one = await nodeFor(silence);
    const large = "x".repeat(5_000_000);
    let closed;
    const starts = stream(one, (socket, start) => {
      closed ??= once(socket, "close");
      for (let height = start; height <= 6; height++) socket.send(JSON.stringify({ ...block(height), large }));
    });
    await open(one);
    assert.deepEqual(await blocksTo(1), [1]);
    await closed;
    assert.deepEqual(await blocksTo(6), [2, 3, 4, 5, 6]);
    assert.deepEqual(starts, [1, 5]);
  });

  test("ends a stream with the reason if the node refuses it", async () => {
    const one = await nodeFor(() => problem("unknown-contract", 404));
    one.server.on("upgrade", (_, socket) => socket.end("HTTP/1.1 404 Not Found\r\n\r\n"));
    await open(one);
    const reason = page.evaluate(() => globalThis.ledger.events("none", { start: 1 }).next());
    await assert.rejects(reason, /UnknownContract/);
  });

  test("follows blocks although the browser first lacks a certificate for it", async () => {
    const one = await nodeFor(() => problem("bad-request", 400));
    const blocks = new WebSocketServer({ noServer: true });
    one.server.once("upgrade", (_, socket) => {
      socket.destroy();
      one.server.on("upgrade", (...request) => {
        blocks.handleUpgrade(...request, (socket) => socket.send(JSON.stringify(block(1))));
      });
    });
    await open(one);
    assert.deepEqual(await blocksTo(1), [1]);
    assert.equal(one.asked.length, 1);
  });
});
