// Uses a running network as the user whose directory TEST_USER names, such as network/users/trader.

import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";

import { Ledger, Untrusted, readUser, refusals, verify } from "minidlt";

import { explain } from "../dist/proofs/explanation.js";
import { authorityOf, certificateOf } from "./certificates.mjs";
import { admin, trader } from "./scenarios.mjs";

const directory = process.env.TEST_USER;
if (!directory) throw new Error("TEST_USER must name the directory of a user, such as network/users/trader");

/** Waits until the node of this user has the block, too. */
async function reach(ledger, { height }) {
  for await (const block of ledger.blocks({ start: height })) if (block.height >= height) break;
}

/** Tests what a ledger does everywhere, as the user of this directory. */
function testAll(scenarios, user, ...others) {
  for (const [name, run] of Object.entries(scenarios)) {
    test(name, async () => {
      const ledger = await Ledger.open(user);
      const members = await Promise.all(others.map((other) => readUser(other)));
      await run(ledger, members).finally(() => ledger.close());
    });
  }
}

describe("a ledger", () => {
  testAll(trader, directory);

  test("trusts an organisation's CA for its own nodes alone", async () => {
    const user = await readUser(directory);
    const names = [...user.authorities.keys()];
    const others = new Map(names.map((name, at) => [name, user.authorities.get(names.at(at - 1))]));
    const misled = new Ledger({ ...user, authorities: others });
    await assert.rejects(misled.status(), Untrusted);
    await assert.rejects(misled.blocks({ start: 1 }).next(), Untrusted);
    await misled.close();
    const stranger = new Ledger({ ...user, authorities: new Map() });
    await assert.rejects(stranger.status(), Untrusted);
    await stranger.close();
  });
});

describe("a ledger of an admin", () => {
  testAll(admin, ...["admin", "admin-Org02", "admin-Org03"].map((name) => join(directory, "..", name)));
});

describe("a private record", () => {
  let ledger, partner, folder;
  before(async () => {
    ledger = await Ledger.open(directory);
    partner = await Ledger.open(join(directory, "..", "admin-Org03"));
    folder = await mkdtemp(join(tmpdir(), "minidlt-"));
  });
  after(async () => {
    await Promise.all([ledger.close(), partner.close(), rm(folder, { recursive: true })]);
  });

  test("is shown to its holders alone, with its attachment", async () => {
    const invoice = join(folder, "invoice #17.txt");
    await writeFile(invoice, "Invoice 17: 27.18");
    const trade = { delivery: 17, price: 27.18, terms: { days: 30 } };
    const submission = await ledger.submit(trade, { privateTo: ["Org03"], attachments: [invoice] });
    const committed = await submission.committed();
    const { id } = committed;
    await reach(partner, committed);

    const shown = await partner.private(id);
    assert.deepEqual(shown.record, trade);
    assert.deepEqual(shown.holders, ["Org01", "Org03"]);
    const [attachment] = shown.attachments;
    assert.equal(attachment.bytes, 17);
    assert.equal(Buffer.from(await partner.attachment(id, attachment.name)).toString(), "Invoice 17: 27.18");

    const disclosure = await partner.disclose(id, ["price", attachment.name]);
    const proven = await verify(disclosure.text, partner.user.genesis);
    assert.deepEqual([proven.fields.price, proven.attachments], [27.18, [attachment.name]]);
    const [[label]] = explain(proven, "").rows;
    assert.equal(label, 'Attachment "invoice #17.txt"');

    const stranger = await Ledger.open(join(directory, "..", "admin-Org02"));
    await assert.rejects(stranger.private(id), refusals.NotFound);
    await reach(stranger, await ledger.share(id, "Org02"));
    assert.deepEqual((await stranger.private(id)).record, trade);
    await stranger.close();

    const admin = await Ledger.open(join(directory, "..", "admin"));
    await assert.rejects(admin.purge(id), refusals.PrivateNotHeld);
    await reach(partner, await admin.purge(id, { endorsers: [partner.user] }));
    // The node destroys it a moment after it has the block.
    const end = Date.now() + 20_000;
    while (Date.now() < end && (await partner.private(id).catch(() => undefined))) {
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    await assert.rejects(partner.private(id), refusals.NotFound);
    await admin.close();
  });
});

describe("a server with the certificate of", () => {
  const servers = [];
  after(() => servers.forEach((server) => server.close()));

  /** Opens the ledger as a user whose first node is not what it seems. */
  async function openBehind(node, answer) {
    const place = join(directory, "..", "..", node);
    const [cert, key] = await Promise.all(["tls.crt", "tls.key"].map((file) => readFile(join(place, file))));
    const server = createServer({ cert, key }, answer);
    servers.push(server);
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
    const user = await readUser(directory);
    return new Ledger({ ...user, nodes: [`https://127.0.0.1:${server.address().port}`, ...user.nodes] });
  }

  test("a node of another organisation gets nothing of a private record", async () => {
    const asked = [];
    const ledger = await openBehind("node1", (request, response) => {
      asked.push(request.url);
      response.end("{}");
    });
    await (await ledger.submit({ price: 1 }, { privateTo: [] })).committed();
    await ledger.close();
    assert.deepEqual(asked, ["/v1/status"]);
  });

  test("a holder under a CA that the genesis lacks gets a private record if the ledger has this CA", async () => {
    const user = await readUser(directory);
    const { nodes } = await readUser(join(directory, "..", "admin-Org03"));
    const ledger = new Ledger({ ...user, nodes: nodes.slice(0, 1), laterAuthorities: user.authorities.get("Org03") });
    await (await ledger.submit({ price: 1 }, { privateTo: ["Org03"] })).committed();
    await ledger.close();
  });

  test("a holder, but under another CA than the ledger has, gets nothing of a private record", async () => {
    const real = await Ledger.open(directory);
    const proof = await real.prove("organisations", "Org01");
    await real.close();
    const [ca, files, asked] = [authorityOf("Org01"), certificateOf("Org01", "node0"), []];
    const tls = { cert: await readFile(files.certificate), key: await readFile(files.key) };
    const server = createServer(tls, (request, response) => {
      asked.push(request.url);
      response.end(proof.text);
    });
    servers.push(server);
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
    const ledger = new Ledger({
      ...real.user,
      nodes: [`https://127.0.0.1:${server.address().port}`, ...real.user.nodes],
      authorities: new Map([...real.user.authorities, ["Org01", [...real.user.authorities.get("Org01"), ca]]]),
      laterAuthorities: [ca],
    });
    await (await ledger.submit({ price: 1 }, { privateTo: [] })).committed();
    await ledger.close();
    assert.deepEqual(asked, ["/v1/status", "/v1/organisations/Org01?proof=true"]);
  });

  test("a holder that fails during an upload does not lose the record", async () => {
    const asked = [];
    const ledger = await openBehind("node0", (request, response) => {
      asked.push(request.method);
      if (request.method === "PUT") return request.socket.destroy();
      const missing = { type: "urn:minidlt:problem:attachment-missing", status: 409, missing: ["network.test.mjs"] };
      response.writeHead(request.method === "GET" ? 200 : 409).end(JSON.stringify(missing));
    });
    const attachments = [fileURLToPath(import.meta.url)];
    const { id } = await (await ledger.submit({ price: 1 }, { privateTo: [], attachments })).committed();
    assert.deepEqual(asked, ["GET", "POST", "PUT"]);
    assert.deepEqual(Buffer.from(await ledger.attachment(id, "network.test.mjs")), await readFile(attachments[0]));
    await ledger.close();
  });
});
