// The options of books: what is signed of them, and which answers are accepted.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";

import { Ledger } from "minidlt";

import { structure } from "../dist/encoding/operation.js";
import { closeAll, node, open, status } from "./nodes.mjs";

const vectors = JSON.parse(
  readFileSync(new URL("../../../../protocol/tests/value-dates.json", import.meta.url), "utf8"),
);

after(closeAll);

const answering = (answer) => node(({ path }) => (path === "/v1/status" ? status() : { body: answer(path) }));

test("unused options are not signed", () => {
  assert.deepEqual(structure({ name: "cash", authority: null, dated: false }), { name: "cash" });
  const move = { book: "cash", to: "Org01", amount: "1" };
  const unused = { when: null, date: null, control: null, signed: false, forced: false };
  assert.deepEqual(structure({ moves: [{ ...move, ...unused }] }), { moves: [move] });
});

async function assertAnswersOnly(t, name, asked, ...others) {
  const { user } = open([await answering(() => Buffer.from(vectors.files[name], "base64"))]);
  const ledger = new Ledger({ ...user, genesis: vectors.genesis }, { patienceMs: 0 });
  t.after(() => ledger.close());
  const prove = (other) => ledger.balanceProof("clearing", { asset: "EUR", ...asked, ...other });
  await prove();
  for (const other of others) await assert.rejects(prove(other), /about something other/);
}

test("a proof is of the value date that was asked for", async (t) => {
  const asked = { account: "Org02", valueDate: "2023-12-01" };
  await assertAnswersOnly(t, "open", asked, { valueDate: "2023-11-30" }, { valueDate: undefined });
});

test("a limit does not pass for a balance", async (t) => {
  await assertAnswersOnly(
    t,
    "limit",
    { account: "Org01", since: "1970-01-01", control: "limit" },
    { control: undefined },
  );
});

test("a statement waits for the sums", async () => {
  const summing = { summing: true, closing: { balance: "0" }, movements: [], next: "more" };
  const summed = { closing: { balance: "-7" }, movements: [{ amount: "-7" }], next: null };
  const ledger = open([await answering((path) => (path.includes("after=more") ? summed : summing))]);
  const { closing, movements } = await ledger.book("cash").movements("Org01", "EUR", { valueDate: "2023-11-30" });
  assert.deepEqual([closing.balance, (await movements.next()).value.amount], ["-7", "-7"]);
});
