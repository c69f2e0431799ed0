// What is done with proposals if nodes lie or fail. agreement.test.mjs has real ones.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import { decode } from "cbor2";
import {
  BadDraft,
  BadProof,
  Draft,
  IncompleteBatch,
  Unreachable,
  changesOf,
  secretKey,
  toHex,
  verifyNote,
} from "minidlt";

import { signNote } from "../dist/proposals/note.js";
import { vectors as shared } from "./core-vectors.mjs";
import { closeAll, node, open, problem, status, vectors } from "./nodes.mjs";

/** Returns the results of a batch that must fail. */
async function resultsOf(batch) {
  const error = await batch.catch((error) => error);
  assert.ok(error instanceof IncompleteBatch, error);
  return error.results;
}

const genesis = vectors["genesis bft, as JSON"];
const admin = {
  identity: { name: "admin", organisation: "Org01" },
  key: secretKey("p256", new Uint8Array(32).fill(1)),
};
const HOUR = { lifetimeMs: 3_600_000 };

after(closeAll);

/** Returns a private proposal with a file, as a node tells it. */
async function privateProposal() {
  const how = { privateTo: ["Org02"], attachments: [new File(["ten"], "order.pdf")], ...HOUR };
  const { id, text, signed, record, attachments } = await open([await node(status)]).draft({ price: 10 }, how);
  const { author, seed } = decode(signed.item).content;
  return { id, transaction: JSON.parse(text), content: { author, seed: toHex(seed), record, attachments } };
}

/** Starts a node of the user's organisation that has this proposal, and this file. */
const showing = (proposal, file = "ten") =>
  node(({ path }) => ({ body: path.includes("/attachments/") ? Buffer.from(file) : proposal }), "Org01");
const posts = ({ asked }) => asked.filter(({ method }) => method === "POST");

describe("a private proposal", () => {
  test("is signed only with the content and the files that its author signed", async () => {
    const { content, ...bare } = await privateProposal();
    const read = async (content, file) => {
      const ledger = open([await showing({ ...bare, content }, file)]);
      const draft = await (await ledger.proposal(bare.id)).endorse(admin);
      return [draft.record, (await ledger.proposalAttachment(draft, "order.pdf")).length];
    };
    assert.deepEqual(await read(content), [{ price: 10 }, 3]);
    await assert.rejects(read({ ...content, record: { price: 1 } }), /is not the one that proposal/);
    await assert.rejects(read({ ...content, attachments: [] }), /is not the one that proposal/);
    await assert.rejects(read(content, "one"), /another file/);
    await assert.rejects(read(undefined), /lacks its private content/);
  });

  test("is listed again after a failover", async () => {
    let answer = undefined;
    const other = await node(() => ({ body: { proposals: ["public"] } }), "Org02");
    const ledger = open([await node(() => answer, "Org01"), other]);
    assert.deepEqual([await ledger.proposals(), await ledger.proposals()], [["public"], ["public"]]);
    answer = { body: { proposals: ["public", "private"] } };
    assert.deepEqual(await ledger.proposalPage(), answer.body);
  });

  test("is looked for and answered at the organisation's own nodes", async () => {
    const proposal = await privateProposal();
    const other = await node(({ path }) => (path === "/v1/status" ? status() : problem("not-found", 404)), "Org02");
    const own = await showing(proposal);
    const ledger = open([other, own]);
    await ledger.decline(proposal.id, "too dear");
    await ledger.remark(proposal.id, "sorry");
    await ledger.propose(await (await ledger.proposal(proposal.id)).endorse(admin));
    assert.deepEqual([posts(other).length, posts(own).length], [0, 3]);
    assert.deepEqual(Object.keys(decode(posts(own)[2].body, { encoding: "hex" })), [
      "body",
      "signature",
      "endorsements",
    ]);
  });
});

describe("many proposals", () => {
  test("are read through all pages", async () => {
    const pages = { "": { proposals: [1], next: "a" }, a: { proposals: [], next: "b" }, b: { proposals: [2] } };
    const one = await node(({ path }) => ({ body: pages[path.split("after=")[1] ?? ""] }));
    assert.deepEqual(await open([one]).proposals(), [1, 2]);
  });

  test("are not signed if the node answers with another one", async () => {
    const one = await showing(await privateProposal());
    const [{ error }] = await resultsOf(open([one]).signAll(["0".repeat(64)]));
    assert.deepEqual([error.message, posts(one)], ["the node answered with another proposal", []]);
  });

  test("are not all waited for if no node answers, or if the user stops", async () => {
    const ledger = open([await node(() => undefined)], { patienceMs: 0 });
    const ids = [..."0123456789"].map((digit) => digit.repeat(64));
    const errors = (await resultsOf(ledger.signAll(ids))).map(({ error }) => error);
    assert.equal(errors.filter((error) => error instanceof Unreachable).length, 4);
    assert.match(errors[9].message, /^it was not tried/);
    const signal = AbortSignal.abort(new Error("enough"));
    assert.equal((await resultsOf(ledger.declineAll(ids, "no", { signal })))[0].error, signal.reason);
  });
});

test("a proposal waits for a day under retired rules", async () => {
  for (const [rules, days] of [
    [{ retired: true }, 1],
    [{ retired: false }, 14],
  ]) {
    assert.equal(await open([await node(() => status({ rules }))]).proposalLifetimeMs(), days * 86_400_000);
  }
});

test("a note holds only for its key, its proposal and its text", async () => {
  const [network, id] = [Buffer.from(vectors["genesis bft, id"], "hex"), "1".repeat(64)];
  for (const kind of ["secp256k1", "ed25519", "p256"]) {
    const [key, other] = [1, 2].map((byte) => secretKey(kind, new Uint8Array(32).fill(byte)));
    const { note, signature } = await signNote({ ...admin, key, network }, id, { kind: "decline", text: "no" });
    const signed = { note, signature: Buffer.from(signature, "base64").toString("hex") };
    await verifyNote(signed, id, key.publicKey, genesis);
    await assert.rejects(verifyNote(signed, id, other.publicKey, genesis), BadProof);
    await assert.rejects(verifyNote(signed, "2".repeat(64), key.publicKey, genesis), BadProof);
    await assert.rejects(
      verifyNote({ ...signed, note: { ...note, text: "yes" } }, id, key.publicKey, genesis),
      BadProof,
    );
  }
});

test("the changes of a correction are all that differs, and no more", async () => {
  for (const { name, before, after, keys, changes } of shared.changes) {
    const drafts = await Promise.all([before, after].map((operation) => Draft.sign({ ...admin, genesis }, operation)));
    assert.deepEqual(changesOf(...drafts, keys), changes, name);
  }
  const destroyed = await Draft.ofTransaction((await privateProposal()).transaction, genesis);
  assert.throws(() => changesOf(destroyed, destroyed), BadDraft);
});

test("another organisation's node must prove that a type is public", async () => {
  const other = await node(() => status({ record_types: [{ name: "lot", keyed: { key: ["id"] } }] }), "Org02");
  const ledger = open([other]);
  await assert.rejects(ledger.records("lot").load([{ id: "A" }]), /no proof that type lot is public/);
  await assert.rejects(ledger.submit({}, { recordType: "lot" }), /no proof that type lot is public/);
  assert.ok(other.asked.every(({ method }) => method === "GET"));
});
