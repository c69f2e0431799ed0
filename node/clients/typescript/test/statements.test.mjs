// Statements: the shared vectors, and nodes that answer as they should not.

import assert from "node:assert/strict";
import { mkdtemp, readFile, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, beforeEach, describe, test } from "node:test";

import { BadProof, Ledger, findDocuments, refusals, verifyBalance, verifyStatement } from "minidlt";

import { structure } from "../dist/encoding/operation.js";
import { closeAll, node, open, problem, status } from "./nodes.mjs";
import { balances, forged, genesis, sound } from "./statement-vectors.mjs";

const [trades, lots, , within, later, , lot, privateLot] = sound;

async function entriesOf(statement) {
  const entries = [];
  for await (const entry of statement.entries()) entries.push({ ...entry, created: entry.created.getTime() });
  return entries;
}

let folder, out;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "minidlt-"));
  out = join(folder, "q1.statement");
});
afterEach(() => rm(folder, { recursive: true, force: true }));
after(closeAll);

test("sound statements are accepted as bytes, as a blob and by their path", async () => {
  for (const { file, says, counts, entries } of sound) {
    await writeFile(out, file);
    for (const source of [file, new Blob([file]), out]) {
      const statement = await verifyStatement(source, genesis);
      assert.deepEqual([statement.summary.says, statement.summary.counts], [says, counts]);
      assert.deepEqual(await entriesOf(statement), entries);
    }
  }
});

test("false statements are refused", async () => {
  assert.ok(forged.length >= 100);
  for (const { line, file } of forged) {
    // A verifier that crashes has given no verdict.
    await assert.rejects(verifyStatement(file, genesis), (error) => error instanceof BadProof && !error.cause, line);
  }
});

test("a file that has changed since it was verified ends its records with an error", async () => {
  await writeFile(out, trades.file);
  const statement = await verifyStatement(out, genesis);
  await writeFile(out, trades.file.subarray(0, -1));
  await assert.rejects(entriesOf(statement), /cut off/);
  await writeFile(out, later.file);
  await assert.rejects(entriesOf(statement), /has changed/);
});

test("periods fit if no record lies between them, and none is in both", async () => {
  const verified = [trades, within, later, lots, lot].map(({ file }) => verifyStatement(file, genesis));
  const [first, part, next, ...others] = await Promise.all(verified);
  assert.deepEqual([next.follows(first), first.follows(next), next.follows(part)], [true, false, false]);
  assert.equal(part.follows(part), false, "it has no records, but overlaps");
  for (const other of others) assert.equal(next.follows(other), undefined);
});

test("a file with only the name of a document is not that document", async () => {
  const files = [new File(["abc"], "deal.pdf"), new File(["abc"], "other.pdf")];
  const [named, other] = await findDocuments(files, [await verifyStatement(trades.file, genesis)]);
  assert.deepEqual([named.name, named.isSame, other], ["deal.pdf", false, undefined]);
});

test("a tally is signed only as true", () => {
  const signed = [true, false, null].map((tally) => structure({ name: "trade", tally }).tally);
  assert.deepEqual(signed, [true, undefined, undefined]);
});

describe("what a node gives", () => {
  const ledgers = [];
  after(() => Promise.all(ledgers.map((ledger) => ledger.close())));
  const at = (...nodes) => inNetwork(genesis, ...nodes);
  function inNetwork(genesis, ...nodes) {
    ledgers.push(new Ledger({ ...open(nodes).user, genesis }, { patienceMs: 0 }));
    return ledgers.at(-1);
  }
  const giving = (body, organisation) =>
    node(
      ({ path }) =>
        path === "/v1/status" ? status() : { body: path === "/v1/record-types" ? { record_types: [] } : body },
      organisation,
    );
  const period = async () => {
    const { organisation, since, until, disclosed } = (await verifyStatement(trades.file, genesis)).summary;
    return { organisation, since, until, disclose: disclosed };
  };

  test("is kept only if it holds, and is about what was asked", async () => {
    const [asked, ledger] = [await period(), at(await giving(trades.file, "Org01"))];
    const moved = (time) => new Date(time.getTime() + 1);
    await writeFile(out, "earlier");
    for (const other of [{ organisation: "Org01" }, { since: moved(asked.since) }, { until: moved(asked.until) }]) {
      await assert.rejects(ledger.statement("trade", { ...asked, ...other, out }), /about something other/);
    }
    await assert.rejects(ledger.statement("lot", { ...asked, out }), /about something other/);
    await assert.rejects(ledger.records("trade").statement("L-1", { out }), /about something other/);
    const cut = at(await giving(trades.file.subarray(0, -1), "Org01"));
    await assert.rejects(cut.statement("trade", { ...asked, out }), BadProof);
    await assert.rejects(at(await giving(Buffer.alloc(1 << 20))).statement("trade", { out }), /not a statement/);
    const lacking = await node(() => problem("wrong-operation", 422));
    await assert.rejects(at(lacking).statement("trade", { out }), refusals.WrongOperation);
    await assert.rejects(ledger.statement("trade", { ...asked, out: folder }), /not a regular file/);
    assert.deepEqual([await readdir(folder), await readFile(out, "utf8")], [["q1.statement"], "earlier"]);

    const records = at(await giving(lot.file)).records("lot");
    for (const name of ["L-1", "L-1@Org01"]) assert.equal((await records.statement(name)).summary.says, lot.says);
    for (const name of ["L-2", "L-1@Org02"]) await assert.rejects(records.statement(name), /about something other/);
  });

  test("proves a balance only for the account, asset and times that were asked", async () => {
    const asked = { account: "Org01", asset: "EUR", since: "2023-11-14T22:13:22Z", at: new Date(1_700_000_004_000) };
    const ledger = inNetwork(balances.genesis, await giving(balances.statement));
    await ledger.balanceProof("cash", { ...asked, out });
    const proof = await verifyBalance(out, balances.genesis);
    assert.deepEqual(proof.summary.closing, { balance: "1800", reserved: "50" });
    assert.deepEqual(
      (await entriesOf(proof)).map(({ amount }) => amount),
      ["-100.5", "-99.5", "0"],
    );
    for (const other of [{ account: undefined }, { asset: "USD" }, { since: undefined }, { at: "2023-11-14" }]) {
      await assert.rejects(ledger.balanceProof("cash", { ...asked, ...other }), /about something other/);
    }
    await assert.rejects(ledger.balanceProof("gold", asked), /about something other/);
    await assert.rejects(ledger.balanceProof("cash", { ...asked, at: "2023-02-30" }), /at: the date is invalid/);
    await assert.rejects(verifyBalance(balances.incomplete, balances.genesis), BadProof);
    await assert.rejects(verifyStatement(out, balances.genesis), /use verifyBalance/);
  });

  test("is refused if it is about another private record", async () => {
    const type = { name: "lot", keyed: { key: ["number"], private: { holders: ["buyer"] } } };
    const answers = { "/v1/status": status(), "/v1/record-types": { body: { record_types: [type] } } };
    const ledger = at(await node(({ path }) => answers[path] ?? { body: privateLot.file }, "Org01"));
    const { summary } = await verifyStatement(privateLot.file, genesis);
    const refusal = { name: "BadProof", message: /about something other/ };

    for (const records of [ledger.records("lot"), ledger.records("lot", { privateTo: ["Org03"] })]) {
      for (const name of ["P-2", "P-2@Org01"]) await assert.rejects(records.statement(name, { out }), refusal);
      await assert.rejects(records.statement("P-1", { out, disclose: ["note"] }), refusal);
      assert.deepEqual(await readdir(folder), []);

      for (const name of ["P-1", "P-1@Org01"]) assert.deepEqual((await records.statement(name)).summary, summary);
    }
  });

  test("begins anew at another node if it breaks off", async () => {
    const breaking = await node(() => undefined);
    breaking.server.removeAllListeners("request").on("request", (_, response) => {
      // More than the other node has.
      response.write(later.file, () => response.socket.end());
    });
    const { organisation, since, until } = (await verifyStatement(within.file, genesis)).summary;
    for (const where of [{ out }, {}]) {
      const ledger = at(breaking, await giving(within.file));
      const { file } = await ledger.statement("trade", { organisation, since, until, ...where });
      assert.deepEqual(where.out ? await readFile(file) : Buffer.from(await file.arrayBuffer()), within.file);
    }
    assert.equal((await stat(out)).mode & 0o777, 0o600);
  });

  test("of private records is asked only of the user's organisation", async () => {
    const stranger = await giving(trades.file, "Org02");
    const ledger = at(stranger, await giving(trades.file, "Org01"));
    await ledger.statement("trade", await period());
    for (const disclose of [["price"], ["deal.pdf", "note", "price"]]) {
      await assert.rejects(ledger.statement("trade", { ...(await period()), disclose }), BadProof);
    }
    const holder = at(stranger, await giving(privateLot.file, "Org01"));
    await holder.records("lot", { privateTo: ["Org03"] }).statement("P-1");
    await assert.rejects(holder.records("lot", { privateTo: ["Org02"] }).statement("P-1"), BadProof);
    assert.deepEqual(new Set(stranger.asked.map(({ path }) => path)), new Set(["/v1/status"]));
  });
});
