// The decimals of checks in WebAssembly, on the cases that protocol/cel runs natively.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { bundled } from "./bundled.mjs";

const { Reader } = await bundled(`export { Reader } from "./screens/submit/reader.js"`);
const read = (path) => readFileSync(new URL(path, import.meta.url));

test("arithmetic agrees with Python's decimal", async ({ mock }) => {
  mock.method(globalThis, "fetch", async () => new Response(read("../../clients/wasm/reader.wasm")));
  const input = read("../../../protocol/cel/tests/arithmetic.py");
  const { schema, rules } = JSON.parse(execFileSync("python3", ["-"], { input, maxBuffer: 1 << 28 }));
  const reader = await Reader.load();
  for (const [rule, cases] of Object.entries(rules)) {
    reader.want({ schema, private: null, checks: [{ rule }] });
    for (const [record, code] of cases) {
      const text = JSON.stringify(record);
      const { errors, fault } = reader.check(text);
      assert.equal(errors?.[0]?.code ?? fault, code, `${rule}: ${text}: ${fault}`);
    }
  }
});
