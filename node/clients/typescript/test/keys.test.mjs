// Keys from files sign as nodes expect it.

import assert from "node:assert/strict";
import { createPublicKey, generateKeyPairSync } from "node:crypto";
import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { ed25519 } from "@noble/curves/ed25519.js";
import { p256 } from "@noble/curves/nist.js";
import { secp256k1 } from "@noble/curves/secp256k1.js";
import { parseKey, readKey } from "minidlt";

const message = new TextEncoder().encode("message");

for (const [name, curve, type, namedCurve] of [
  ["secp256k1", secp256k1, "ec", "secp256k1"],
  ["P-256", p256, "ec", "P-256"],
  ["Ed25519", ed25519, "ed25519", undefined],
]) {
  test(`a file with a key of ${name}`, async () => {
    const folder = await mkdtemp(join(tmpdir(), "minidlt-"));
    const path = join(folder, "user.key");
    const { privateKey } = generateKeyPairSync(type, { namedCurve });
    const pem = privateKey.export({ format: "pem", type: "pkcs8" });
    await writeFile(path, pem, { mode: 0o600 });
    const keys = [await readKey(path), parseKey(pem)];
    await rm(folder, { recursive: true });
    const { x, y } = createPublicKey(privateKey).export({ format: "jwk" });
    const point = Buffer.concat([
      Buffer.from(y ? [4] : []),
      Buffer.from(x, "base64url"),
      Buffer.from(y ?? "", "base64url"),
    ]);
    // As protocol/docs/formats.md says.
    const first =
      { secp256k1: 0x02, "P-256": 0x12, Ed25519: 0xed }[name] + (y ? Buffer.from(y, "base64url")[31] & 1 : 0);
    const shown = Buffer.concat([Buffer.from([first]), Buffer.from(x, "base64url")]);
    assert.equal(parseKey(pem).publicKey, shown.toString("hex"));
    // Half of the signatures have the higher S at first.
    for (let time = 0; time < 16; time++) {
      for (const key of keys) {
        assert.ok(curve.verify(await key.sign(message), message, point, y ? { lowS: true } : undefined));
      }
    }
  });
}

test("a file that others can read is refused", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "minidlt-"));
  context.after(() => rm(folder, { recursive: true }));
  const path = join(folder, "user.key");
  await writeFile(path, generateKeyPairSync("ed25519").privateKey.export({ format: "pem", type: "pkcs8" }));

  await chmod(path, 0o644);
  await assert.rejects(readKey(path), /has mode 0644, .* chmod 600 .*user\.key/);
  await chmod(path, 0o600);
  await readKey(path);
});

test("a text that is no key of these kinds", () => {
  const pem = generateKeyPairSync("x25519").privateKey.export({ format: "pem", type: "pkcs8" });
  for (const text of [pem, pem.replaceAll("PRIVATE", "ENCRYPTED PRIVATE"), ""]) {
    assert.throws(() => parseKey(text), /a private key of secp256k1, Ed25519 or P-256 is expected/);
  }
});
