// A node is one of an organisation only under this organisation's own CA, whatever its certificate says.

import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";

import { Ledger, Untrusted, readUser } from "minidlt";

import { authorityOf, certificateOf } from "./certificates.mjs";
import { closeAll, committed, node, status, tlsOf, vectors } from "./nodes.mjs";

const folder = mkdtempSync(join(tmpdir(), "minidlt-"));
const ledgers = [];
after(async () => {
  await Promise.all([closeAll(), ...ledgers.map((ledger) => ledger.close())]);
  rmSync(folder, { recursive: true });
});

/** Opens the ledger as a user of Org01, whose genesis has the CAs of these members, and whose `ca` names this text. */
async function openWith({ url }, members, ca) {
  const write = (name, text) => writeFileSync(join(folder, name), text);
  const { certificate, key } = certificateOf("Org01", "clerk");
  copyFileSync(certificate, join(folder, "tls.crt"));
  for (const name of ["tls.key", "user.key"]) copyFileSync(key, join(folder, name));
  write("genesis.yaml", JSON.stringify({ organisations: members.map((name) => ({ name, ca: authorityOf(name) })) }));
  write("ca.crt", ca);
  const identity = { name: "clerk", organisation: "Org01" };
  write("user.yaml", JSON.stringify({ identity, nodes: [url], genesis: "genesis.yaml", ca: "ca.crt" }));
  ledgers.push(new Ledger({ ...(await readUser(folder)), genesis: vectors["genesis bft, as JSON"] }));
  return ledgers.at(-1);
}

/** A node whose certificate says Org01, under this CA. It answers with a sound proof, but of something else. */
async function nodeUnder(issuer) {
  const one = await node((question) => {
    if (question.path === "/v1/status") return status();
    if (question.method === "POST") return committed(question);
    return { body: JSON.parse(vectors["state proof of presence, policy/orderers"]) };
  }, "Org01");
  one.server.setSecureContext(tlsOf("Org01", { issuer }));
  return one;
}

const privately = { privateTo: [] };
const MEMBERS = ["Org01", "Org02"];
const lookalike = authorityOf("of Org02, named Org01", "Org01");
const unnamed = authorityOf("of Org05", "Acme Ltd");

describe("a server that says Org01 gets no private record, and is asked for none,", () => {
  for (const [name, issuer, members, ca] of [
    ["under the CA of Org02, with the CAs of all", "Org02", MEMBERS, MEMBERS.map((one) => authorityOf(one)).join("")],
    ["under the CA of Org02, if Org01 joined later", "Org02", [], authorityOf("Org02")],
    ["under another's CA that says Org01, too", "of Org02, named Org01", MEMBERS, authorityOf("Org01") + lookalike],
    ["under another's CA that names no organisation", "of Org05", MEMBERS, unnamed],
  ]) {
    test(name, async () => {
      const impostor = await nodeUnder(issuer);
      const ledger = await openWith(impostor, members, ca);
      await assert.rejects(ledger.submit({ price: 1 }, privately), Untrusted);
      await assert.rejects(ledger.private("aa"), Untrusted);
      await assert.rejects(ledger.attachment("aa", "invoice"), Untrusted);
      for (const { path } of impostor.asked) assert.match(path, /^\/v1\/(status|organisations\/Org01\?proof=true)$/);
    });
  }

  test("also if it takes the address of a real one", async () => {
    const one = await nodeUnder("Org01");
    const ledger = await openWith(one, MEMBERS, lookalike);
    await ledger.submit({ price: 1 }, privately);
    one.server.setSecureContext(tlsOf("Org01", { issuer: "of Org02, named Org01" }));
    one.server.closeAllConnections();
    await assert.rejects(ledger.submit({ price: 2 }, privately), /does not prove that its CA is that of Org01/);
    assert.equal(one.asked.filter(({ method }) => method === "POST").length, 1);
  });
});

test("the CA of the user's own certificate needs no proof", async () => {
  const one = await nodeUnder("Org01");
  await (await openWith(one, ["Org02"], authorityOf("Org01"))).submit({ price: 1 }, privately);
  const paths = one.asked.map(({ path }) => path);
  assert.deepEqual(paths, ["/v1/status", "/v1/transactions"]);
});
