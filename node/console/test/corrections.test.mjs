// What the inbox shows of a corrected proposal, for the vectors of the client core.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { vectors } from "../../clients/typescript/test/core-vectors.mjs";
import { bundled } from "./bundled.mjs";

globalThis.fetch = async (url) => new Response(await readFile(url));
globalThis.addEventListener = globalThis.removeEventListener = () => undefined;

const { Draft, changesOf, described, secretKey } = await bundled(`
  export { described } from "./screens/inbox/differences.js";
  export { Draft, changesOf, secretKey } from "minidlt/browser";
`);

const pinned = JSON.parse(await readFile(new URL("../../../protocol/tests/vectors.json", import.meta.url), "utf8"));
const user = {
  identity: { name: "admin", organisation: "Org01" },
  key: secretKey("p256", new Uint8Array(32).fill(1)),
  genesis: pinned["genesis bft, as JSON"],
};

test("every difference is shown, with its field and both values", async () => {
  for (const { name, before, after, keys, changes } of vectors.changes) {
    const drafts = await Promise.all([before, after].map((operation) => Draft.sign(user, operation)));
    const shown = described(...drafts, changesOf(...drafts, keys), () => []);
    assert.deepEqual(
      shown.map((one) => [one.before.value, one.after.value]),
      changes.map(({ from, to }) => [from, to]),
      name,
    );
    shown.forEach(({ title }, at) => assert.ok(title.toLowerCase().endsWith(changes[at].field), `${name}: ${title}`));
  }
});
