// The options of books: what is signed of them, and which answers are accepted.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Ledger } from "minidlt";

import { structure } from "../dist/encoding/operation.js";
import { closeAll, node, open, status } from "./nodes.mjs";
import { balances } from "./statement-vectors.mjs";

after(closeAll);

const answering = (answer) => node(({ path }) => (path === "/v1/status" ? status() : { body: answer(path) }));

test("unused options are not signed", () => {
  assert.deepEqual(structure({ name: "cash", authority: null, dated: false }), { name: "cash" });
  const move = { book: "cash", to: "Org01", amount: "1" };
  const unused = { when: null, date: null, control: null, signed: false, forced: false };
  assert.deepEqual(structure({ moves: [{ ...move, ...unused }] }), { moves: [move] });
});

test("a balance by commit answers no other question", async (t) => {
  const { user } = open([await answering(() => balances.balance)]);
  const ledger = new Ledger({ ...user, genesis: balances.genesis }, { patienceMs: 0 });
  t.after(() => ledger.close());
  const asked = { account: "Org01", asset: "EUR", at: "2023-11-14T22:13:22Z" };
  await ledger.balanceProof("cash", asked);
  for (const other of [{ valueDate: "2023-11-14" }, { control: "limit" }]) {
    await assert.rejects(ledger.balanceProof("cash", { ...asked, ...other }), /about something other/);
  }
});

test("a statement waits for the sums", async () => {
  const summing = { summing: true, closing: { balance: "0" }, movements: [], next: "more" };
  const summed = { closing: { balance: "-7" }, movements: [{ amount: "-7" }], next: null };
  const ledger = open([await answering((path) => (path.includes("after=more") ? summed : summing))]);
  const { closing, movements } = await ledger.book("cash").movements("Org01", "EUR", { valueDate: "2023-11-30" });
  assert.deepEqual([closing.balance, (await movements.next()).value.amount], ["-7", "-7"]);
});
