// The person's key signs as nodes expect it, and no message tells any part of it.

import assert from "node:assert/strict";
import { createPublicKey, generateKeyPairSync, verify } from "node:crypto";
import { test } from "node:test";

import { parseKey } from "minidlt";

import { bundled } from "./bundled.mjs";

const { BadKey, Keyring } = await bundled(`export * from "./keys/keyring.js"`);

// Pages are closed. Here, an open channel would keep the test from ending.
globalThis.BroadcastChannel = class extends BroadcastChannel {
  constructor(name) {
    super(name);
    this.unref();
  }
};

const identity = { name: "trader", organisation: "Org01" };
const message = new TextEncoder().encode("message");
const P256_ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

for (const [kind, type, namedCurve] of [
  ["secp256k1", "ec", "secp256k1"],
  ["P-256", "ec", "P-256"],
  ["Ed25519", "ed25519", undefined],
]) {
  test(`a file with a key of ${kind}`, async () => {
    const { privateKey } = generateKeyPairSync(type, { namedCurve });
    const pem = privateKey.export({ format: "pem", type: "pkcs8" });
    const keys = new Keyring({ identity, user: { public_key: parseKey(pem).publicKey } });
    await keys.locate("Org01");
    await assert.rejects(keys.sign(message), BadKey);
    await keys.open(new File([pem], "user.key"));
    // Half of the signatures have the higher S at first.
    for (let time = 0; time < 16; time++) {
      const signature = await keys.sign(message);
      const by = { key: createPublicKey(privateKey), dsaEncoding: "ieee-p1363" };
      assert.ok(verify(type === "ec" ? "sha256" : null, message, by, signature));
      const s = BigInt(`0x${Buffer.from(signature.subarray(32)).toString("hex")}`);
      if (kind === "P-256") assert.ok(s <= P256_ORDER / 2n);
    }
    const stranger = new Keyring({ identity, user: { public_key: "" } });
    await stranger.locate("Org01");
    const secret = pem.split("\n")[1];
    for (const text of [pem, pem.replace("MII", "MI"), `${secret}=`, pem.replaceAll("PRIVATE", "ENCRYPTED PRIVATE")]) {
      const told = (error) => error instanceof BadKey && !error.message.includes(secret) && error.cause === undefined;
      await assert.rejects(stranger.open(new File([text], "user.key")), told);
    }
  });
}

test("no key is taken or made at another organisation's node, or before the node has said whose it is", async () => {
  const pem = generateKeyPairSync("ed25519").privateKey.export({ format: "pem", type: "pkcs8" });
  const [early, guest] = [1, 2].map(() => new Keyring({ identity, user: { public_key: parseKey(pem).publicKey } }));
  await guest.locate("Org02");
  for (const keys of [early, guest]) {
    await assert.rejects(keys.open(new File([pem], "user.key")), /sign only on a node of Org01/);
    await assert.rejects(keys.make(), /sign only on a node of Org01/);
  }
});

test("a key that was replaced elsewhere", async () => {
  const pemOf = () => generateKeyPairSync("ed25519").privateKey.export({ format: "pem", type: "pkcs8" });
  const user = (pem, revision) => ({ public_key: parseKey(pem).publicKey, revision });
  const [old, other] = [pemOf(), pemOf()];
  const keys = new Keyring({ identity, user: user(old) });
  const open = (pem) => keys.open(new File([pem], "user.key"));
  await keys.locate("Org01");
  await open(old);
  await keys.renew(user(other, 1));
  assert.ok(!keys.isOpen);
  await assert.rejects(open(old), BadKey);
  await open(other);
  // An answer that was overtaken.
  await keys.renew(user(old));
  assert.ok(keys.isOpen);

  // The key that was made here is at hand when it comes into force, and not before.
  const made = await keys.make();
  await keys.renew(user(other, 2));
  assert.equal(keys.made.pem, made);
  await keys.renew(user(made, 3));
  assert.deepEqual([keys.isOpen, keys.made, keys.publicKey], [true, undefined, parseKey(made).publicKey]);
});

test("many signatures take one touch, and a sealed key counts only if the ledger has it", async () => {
  const [own, other] = [1, 2].map(() =>
    generateKeyPairSync("ed25519").privateKey.export({ format: "pem", type: "pkcs8" }),
  );
  const sealed = [other, own];
  const keys = new Keyring(
    { identity, user: { public_key: parseKey(own).publicKey } },
    async () => async () => sealed.shift(),
  );
  await keys.locate("Org01");
  await assert.rejects(keys.keep(other), /not the registered key/);
  await assert.rejects(keys.sign(message), /not the registered key/);
  const signatures = await Promise.all(Array.from({ length: 100 }, () => keys.sign(message)));
  assert.ok(signatures.every((signature) => verify(null, message, own, signature)));
});
