// Intermediate CAs, encrypted keys, and keys in tokens.

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { inspect } from "node:util";

import { Ledger, Untrusted, readUser } from "minidlt";
import { parse } from "yaml";

import { crossSign, issue, openssl } from "./certificates.mjs";
import { PUBLIC, closeAll, node, status, vectors } from "./nodes.mjs";

const folder = mkdtempSync(join(tmpdir(), "minidlt-"));
const write = (name, text) => writeFileSync(join(folder, name), text, { mode: 0o600 });
const ledgers = [];
after(async () => {
  await Promise.all([...ledgers.map((ledger) => ledger.close()), closeAll()]);
  rmSync(folder, { recursive: true });
});

const leaf = (issuer) => issue("Org01", issuer, { isCa: false });
const [root, other] = [issue("Org01"), issue("Org02")];
const first = issue("Org01", root);
const third = issue("Org01", issue("Org01", first));
const trader = leaf(first);

/** Starts a node with this certificate, and writes the directory of its user. */
async function prepare(shown, { cas = {}, ...settings } = {}) {
  const one = await node(() => status({ height: 7 }), "Org01");
  one.server.setSecureContext({ cert: shown.chain, key: readFileSync(shown.key), ca: root.pem });
  const genesis = parse(vectors["genesis bft, as JSON"]);
  for (const member of genesis.organisations)
    member.ca = { Org01: root, Org02: other, ...cas }[member.name]?.pem ?? member.ca;
  const identity = { name: "trader", organisation: "Org01" };
  write("genesis.yaml", JSON.stringify(genesis));
  write("user.yaml", JSON.stringify({ identity, nodes: [one.url], genesis: "genesis.yaml", ...settings }));
  write("tls.crt", trader.chain);
  for (const name of ["tls.key", "user.key"]) write(name, readFileSync(trader.key));
  return one;
}

async function open(options) {
  ledgers.push(await Ledger.open(folder, { patienceMs: 0, ...options }));
  return ledgers.at(-1);
}

const hidesSecret = (pattern) => (error) => pattern.test(error.message) && !inspect(error).includes("sesame");

test("a chain that ends in the organisation's CA makes a holder, whether or not that is a root", async () => {
  const [shown, former] = [leaf(third), issue("Org01")];
  for (const ca of [root, first]) {
    write("ca.crt", ca.pem);
    // A later CA needs no proof, because the user's own chain ends in it.
    for (const settings of [{ cas: { Org01: ca } }, { cas: { Org01: former }, ca: "ca.crt" }]) {
      const { asked } = await prepare(shown, settings);
      const ledger = await open();
      await ledger.attachment("ab", "order.pdf");
      assert.match(asked.at(-1).path, /order\.pdf$/);
    }
  }
});

test("a CA with a company's name is trusted, but makes no holder without a proof", async () => {
  for (const name of ["Acme Bank AG", "Acme"]) {
    const company = issue(name);
    write("ca.crt", other.pem.trim() + company.pem);
    const { asked } = await prepare(leaf(company), { ca: "ca.crt" });
    const ledger = await open();
    assert.equal((await ledger.status()).height, 7);
    await assert.rejects(ledger.attachment("ab", "order.pdf"));
    assert.equal(asked.at(-1).path, "/v1/organisations/Org01?proof=true");
  }
});

test("a node with any other chain is asked nothing", async () => {
  /** OpenSSL finds a valid way to Org02, and the names lead to Org01. */
  const twoWays = (issuer) => {
    const shown = leaf(issuer);
    return { ...shown, chain: shown.chain + crossSign(issuer, other) };
  };
  const foreign = /not from the CA of Org01/;
  for (const [name, shown, message, cas] of [
    ["below another member", leaf(issue("Org01", other)), foreign],
    ["through another member", leaf(third), foreign, { Org02: third }],
    ["beside the CA", leaf(issue("Org01", root)), /CA is unknown/, { Org01: first }],
    ["below a leaf", leaf(trader), /certificate/],
    ["expired, and cross-signed", twoWays(issue("Org01", root, { days: -1 })), foreign],
    ["too long", leaf(issue("Org01", third)), foreign],
    ["incomplete", leaf({ ...third, chain: third.pem }), /lacks an intermediate CA/],
  ]) {
    const { asked } = await prepare(shown, { cas });
    await assert.rejects((await open()).status(), { constructor: Untrusted, message }, name);
    assert.deepEqual(asked, [], name);
  }
  await prepare(trader, { ca: "ca.crt" });
  write("ca.crt", issue("Org01", other).pem);
  await assert.rejects(open(), /issued by that of Org02 cannot vouch for Org01/);
});

test("encrypted keys are opened with a passphrase, also after the certificate is replaced", async () => {
  await prepare(trader);
  for (const name of ["tls.key", "user.key"]) {
    openssl("pkcs8", "-topk8", "-in", trader.key, "-passout", "pass:sesame ö ", "-out", join(folder, name));
    await assert.rejects(open(), RegExp(`${name} is encrypted, and no passphrase`));
    await assert.rejects(open({ passphrase: "sesame" }), hidesSecret(RegExp(`${name}: the passphrase is wrong`)));
  }
  write("passphrase", "sesame ö \r\nmore\n");
  process.env.CREDENTIALS_DIRECTORY = folder;
  await open();
  process.env.MINIDLT_PASSPHRASE_FILE = join(folder, "passphrase");
  await open();
  process.env.MINIDLT_PASSPHRASE_FILE = "sesame";
  await assert.rejects(open(), hidesSecret(/passphrase file cannot be read/));

  write("tls.crt", trader.pem);
  const ledger = await open({ passphrase: "sesame ö " });
  assert.doesNotMatch(inspect(ledger.user), /sesame/);
  await assert.rejects(ledger.status(), /user's certificate .* may lack an intermediate CA/);
  write("tls.crt", trader.chain);
  await assert.rejects(ledger.status(), /was renewed/);
  assert.equal((await ledger.status()).height, 7);
});

test("a user with the URI of a token can read, and its PIN is never shown", async () => {
  const uri = "pkcs11:token=bank;object=trader?pin-value=sesame";
  for (const key of [uri, "token.key"]) {
    await prepare(trader, { key });
    write("token.key", `${uri}\n`);
    const ledger = await open();
    assert.equal((await ledger.status()).height, 7);
    await assert.rejects(ledger.submit({ price: 1 }, PUBLIC), hidesSecret(/if it is in a token/));
  }
  write("user.yaml", `key: "${uri}`);
  await assert.rejects(readUser(folder), hidesSecret(/line 1/));
});

test("a passphrase file may have a byte order mark", async () => {
  await prepare(trader);
  openssl("pkcs8", "-topk8", "-in", trader.key, "-passout", "pass:sesame", "-out", join(folder, "tls.key"));
  write("passphrase", "\ufeffsesame\r\n");
  process.env.MINIDLT_PASSPHRASE_FILE = join(folder, "passphrase");
  assert.equal((await (await open()).status()).height, 7);
});

test("a group may write a key only on its own volume", async () => {
  await prepare(trader);
  for (const name of ["user.key", "tls.key"]) {
    chmodSync(folder, 0o770);
    chmodSync(join(folder, name), 0o660);
    await assert.rejects(readUser(folder), new RegExp(`chmod 600 .*${name}`));
    chmodSync(folder, 0o2770);
    await readUser(folder);
    chmodSync(join(folder, name), 0o600);
  }
});
