// HTTPS_PROXY and NO_PROXY. The node has a name that only the proxy knows.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { pipeline } from "node:stream";
import { after, before, describe, test } from "node:test";
import { inspect } from "node:util";

import { Unreachable, Untrusted } from "minidlt";

import { Tunnel } from "../dist/transport/proxy.js";
import { PUBLIC, block, closeAll, committed, node, open, status, stream, tlsOf } from "./nodes.mjs";

const PASSWORD = "s3cret/@";

describe("through a proxy", () => {
  const [proxy, targets] = [createServer(), []];
  let one;
  before(async () => {
    one = await node((question) => (question.method === "GET" ? status({ height: 7 }) : committed(question)), "Org01");
    one.server.setSecureContext(tlsOf("Org01", { names: "DNS:node.test" }));
    stream(one, [block(1)]);
    proxy.on("connect", ({ url, headers }, socket) => {
      if (headers["proxy-authorization"] !== `Basic ${btoa(`clerk:${PASSWORD}`)}`) {
        return socket.end("HTTP/1.1 407 No\r\n\r\n");
      }
      targets.push(url);
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      pipeline(socket, connect(one.server.address().port, "127.0.0.1"), socket, () => undefined);
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
  });
  after(async () => {
    await closeAll();
    proxy.close();
  });

  function openAt(host, password = PASSWORD, port = proxy.address().port) {
    process.env.https_proxy = `http://clerk:${encodeURIComponent(password)}@127.0.0.1:${port}`;
    process.env.no_proxy = "other.test";
    return open([{ url: `https://${host}:3401` }], { patienceMs: 0 });
  }
  const failures = (ledger) =>
    Promise.all([ledger.status(), ledger.blocks({ start: 1 }).next()].map((one) => one.catch((error) => error)));

  test("go requests, private records and streams", async () => {
    const ledger = openAt("node.test");
    assert.equal((await ledger.status()).height, 7);
    await ledger.submit({ price: 1 }, { privateTo: [] });
    assert.equal((await ledger.blocks({ start: 1 }).next()).value.height, 1);
    assert.deepEqual([...new Set(targets)], ["node.test:3401"]);
  });

  test("the certificate must be that of the node", async () => {
    for (const error of await failures(openAt("wrong.test"))) assert.ok(error instanceof Untrusted, String(error));
  });

  test("a wrong password is sent once", async () => {
    let attempts = 0;
    proxy.on("connect", ({ headers }) => (attempts += headers["proxy-authorization"] === `Basic ${btoa("clerk:old")}`));
    process.env.https_proxy = `http://clerk:old@127.0.0.1:${proxy.address().port}`;
    for (let round = 0; round < 2; round++) {
      const ledger = open([{ url: "https://node.test:3401" }, { url: "https://node.test:3402" }], {
        patienceMs: 60_000,
      });
      for (const error of await failures(ledger)) assert.match(String(error), /^Unreachable: .*password \(407\)/);
      await assert.rejects(ledger.submit({ price: 1 }, PUBLIC), Unreachable);
    }
    assert.equal(attempts, 1);
  });

  test("errors name the proxy, and never its password", async () => {
    const gone = createServer();
    await once(gone.listen(0, "127.0.0.1"), "listening");
    const { port } = gone.address();
    await once(gone.close(), "close");
    for (const [ledger, reason] of [
      [openAt("node.test", "wr0ng"), /the proxy http:\/\/127.0.0.1:\d+: it wants another user or password/],
      [openAt("node.test", "wr0ng", port), /the proxy http:\/\/127.0.0.1:\d+: .*ECONNREFUSED/],
    ]) {
      for (const error of await failures(ledger)) {
        assert.ok(error instanceof Unreachable);
        assert.match(error.message, reason);
        assert.doesNotMatch(inspect(error, { depth: null }), /wr0ng/);
      }
    }
  });
});

describe("the variables", () => {
  const HTTPS_PROXY = "proxy.test:3128";

  test("count in both cases", () => {
    const url = "https://node.test";
    assert.ok(Tunnel.to(url, { HTTPS_PROXY }) && Tunnel.to(url, { https_proxy: HTTPS_PROXY }));
    assert.ok(!Tunnel.to(url, { HTTPS_PROXY: "" }) && !Tunnel.to(url, { HTTPS_PROXY, no_proxy: "*" }));
  });

  test("except this machine, and what NO_PROXY says", () => {
    const cases = JSON.parse(readFileSync(new URL("../../../../config/proxy/proxy-cases.json", import.meta.url)));
    for (const { no_proxy, direct, proxied } of cases) {
      for (const NO_PROXY of no_proxy) {
        const isDirect = (host) => !Tunnel.to(`https://${host}:3401`, { HTTPS_PROXY, NO_PROXY });
        assert.deepEqual([...direct, ...proxied].filter(isDirect), direct, NO_PROXY);
      }
    }
    assert.ok(!Tunnel.to("https://bank.test", { HTTPS_PROXY: "https://not.even.read", NO_PROXY: "bank.test:443" }));
  });

  test("are refused without their password if they name no proxy", () => {
    for (const start of [
      "socks5://a:4711",
      "https://a:4711",
      "http://a:4711/x",
      "http://a:4711#x",
      "http://a:x4711/",
      "http://a:%4711%",
    ]) {
      const isDiscreet = (error) => /^HTTPS_PROXY is not/.test(error.message) && !inspect(error).includes("4711");
      assert.throws(() => Tunnel.to("https://node.test", { HTTPS_PROXY: `${start}@proxy.test` }), isDiscreet, start);
    }
  });
});
