// What a user's files must be, and what to do if they are not.

import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";

import { CertificateExpired, Ledger, Unreachable, readUser } from "minidlt";
import { parse } from "yaml";

import { authorityOf, certificateOf, dropAuthorityOf } from "./certificates.mjs";
import { PUBLIC, block, certified, closeAll, node, open, status, stream, tlsOf } from "./nodes.mjs";

after(closeAll);

describe("a certificate that has expired", () => {
  const advice =
    /^the user's certificate .*trader@Org01.crt expired at .* UTC; to renew it, run minidlt renew users\/trader /;

  test("is named at once, and replaced by the one that its files have later", async (context) => {
    const one = await node(() => status({ height: 7 }), "Org01");
    stream(one, [block(1)]);
    const { user } = open([one]);
    const ledger = new Ledger({ ...user, ...certified(certificateOf("Org01", "trader", { days: -1 })) });
    context.after(() => ledger.close());
    const expired = { constructor: CertificateExpired, message: advice };
    await assert.rejects(ledger.status(), expired);
    await assert.rejects(ledger.blocks({ start: 1 }).next(), expired);
    await assert.rejects(ledger.submit({ price: 1 }, PUBLIC), Unreachable);
    // This writes the same files.
    certificateOf("Org01", "trader");
    assert.equal((await ledger.status()).height, 7);
    assert.equal((await ledger.blocks({ start: 1 }).next()).value.height, 1);
  });
});

test("a certificate whose CA was dropped is replaced by the one that its files have later", async () => {
  const one = await node(() => status({ height: 7 }), "Org02");
  stream(one, [block(1)]);
  const ledger = open([one], { patienceMs: 1000 });
  assert.equal((await ledger.status()).height, 7);
  dropAuthorityOf("Org01");
  one.server.setSecureContext(tlsOf("Org02"));
  one.server.closeAllConnections();
  await assert.rejects(ledger.status(), Unreachable);
  // This writes the same files.
  certificateOf("Org01", "trader");
  assert.equal((await ledger.status()).height, 7);
  assert.equal((await ledger.blocks({ start: 1 }).next()).value.height, 1);
});

test("each of several CAs is trusted for its own organisation", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "minidlt-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const write = (name, text) => writeFileSync(join(folder, name), text);
  const { certificate, key } = certificateOf("Org01", "clerk");
  copyFileSync(certificate, join(folder, "tls.crt"));
  for (const name of ["tls.key", "user.key"]) copyFileSync(key, join(folder, name));
  write("genesis.yaml", "organisations:\n- name: Org01\n  ca: that of the genesis\n");
  const settings = { identity: { name: "clerk", organisation: "Org01" }, nodes: [], genesis: "genesis.yaml" };
  write("user.yaml", JSON.stringify({ ...settings, ca: "ca.crt" }));
  const [one, two] = ["Org01", "Org02"].map((organisation) => authorityOf(organisation).trim());
  write("ca.crt", `${one}\n${two}\n`);
  const trusted = async () => Object.fromEntries((await readUser(folder)).authorities);
  assert.deepEqual(await trusted(), { Org01: ["that of the genesis", one], Org02: [two] });
  write("ca.crt", two);
  assert.deepEqual(await trusted(), { Org01: ["that of the genesis"], Org02: [two] });
  // The user's organisation joined later, and its CA has the name of the company.
  const joined = { name: "clerk", organisation: "Org05" };
  write("user.yaml", JSON.stringify({ ...settings, ca: "ca.crt", identity: joined }));
  assert.deepEqual(await trusted(), { Org01: ["that of the genesis"], Org05: [two] });
  // A recovered network's genesis has former CAs, and organisations that were removed.
  const known = { name: "Org01", ca: "current", former_ca: "former" };
  const removed = { name: "Org02", ca: "removed", standing: "revoked" };
  write("genesis.yaml", JSON.stringify({ organisations: [known, removed] }));
  write("user.yaml", JSON.stringify(settings));
  assert.deepEqual(await trusted(), { Org01: ["current", "former"] });
});

test("a user whose key is in a token can read, and is told how to sign", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "minidlt-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const one = await node(() => status({ height: 7 }), "Org01");
  const { identity, nodes, genesis, certificate, certificateKey } = open([one]).user;
  const founding = parse(genesis);
  for (const organisation of founding.organisations) organisation.ca = authorityOf(organisation.name);
  const files = {
    "tls.crt": certificate,
    "tls.key": certificateKey,
    "genesis.yaml": JSON.stringify(founding),
    "user.yaml": JSON.stringify({ identity, nodes, genesis: "genesis.yaml" }),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o600 });
  const ledger = await Ledger.open(folder);
  context.after(() => ledger.close());
  assert.equal((await ledger.status()).height, 7);
  await assert.rejects(ledger.submit({ price: 1 }, PUBLIC), /no key to sign with at .*user\.key; if it is in a token/);
});
