// The client in bundles for Node.js, and in programs that cannot require an ES module.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { build } from "esbuild";
import * as minidlt from "minidlt";

import { closeAll, committed, node, vectors } from "./nodes.mjs";

const client = fileURLToPath(new URL("..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "minidlt-"));
mkdirSync(join(folder, "node_modules"));
symlinkSync(client, join(folder, "node_modules/minidlt"));
after(async () => {
  await closeAll();
  rmSync(folder, { recursive: true });
});

const { url } = await node(committed);
const run = async (...words) => (await promisify(execFile)(process.execPath, words, { cwd: folder })).stdout.trim();

/** What programs do once they have `Ledger` and `secretKey`. */
const SUBMIT = `(async () => {
  const ledger = new Ledger({
    identity: { name: "trader", organisation: "Org01" },
    key: secretKey("ed25519", Buffer.alloc(32, 1)),
    genesis: ${JSON.stringify(vectors["genesis bft, as JSON"])},
    nodes: ["${url}"],
    certificate: "",
    certificateKey: "",
    authorities: new Map(),
  });
  const submission = await ledger.submit({ price: 1, at: new Date(), terms: {} }, { publicOnly: true });
  return (await submission.committed().finally(() => ledger.close())).height;
})()`;
const IMPORT = `import { Ledger, secretKey } from "minidlt";`;
const REQUIRE = `const { Ledger, secretKey } = require("minidlt");`;
const PRINT = `${SUBMIT}.then(console.log, (error) => console.log(String(error)))`;

for (const [format, extension] of Object.entries({ esm: "mjs", cjs: "cjs" })) {
  for (const [word, head] of Object.entries({ import: IMPORT, require: REQUIRE })) {
    test(`a bundle as ${format}, by ${word}, asks for the verifier, and then submits`, async () => {
      const outfile = join(folder, `${format}-${word}`, `app.${extension}`);
      const stdin = { contents: head + PRINT, resolveDir: folder };
      await build({ stdin, bundle: true, platform: "node", format, outfile, logLevel: "error" });
      assert.match(await run(outfile), /^LedgerError: verifier.wasm cannot be read: .* beside your bundle/);
      copyFileSync(join(client, "dist/verifier.wasm"), join(outfile, "../verifier.wasm"));
      assert.equal(await run(outfile), "7");
    });
  }
}

test("require gives the classes of import, and no global require", () => {
  assert.equal(createRequire(import.meta.url)("minidlt").LedgerError, minidlt.LedgerError);
  assert.equal(globalThis.require, undefined);
});

test("a program that cannot require an ES module submits", async () => {
  writeFileSync(join(folder, "app.cjs"), REQUIRE + PRINT);
  assert.equal(await run("--no-experimental-require-module", "app.cjs"), "7");
});

const jest = process.env.TEST_JEST;
test("a test in Jest submits", { skip: !jest && "TEST_JEST must name the program of Jest" }, async () => {
  writeFileSync(join(folder, "app.test.js"), `${REQUIRE} test("it", () => expect(${SUBMIT}).resolves.toBe(7), 60000);`);
  await run(jest, "--config", "{}", "--no-cache", "--no-watchman");
});
