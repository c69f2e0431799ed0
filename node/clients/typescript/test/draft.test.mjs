// Files of transactions are read and written as the command line does it.

import assert from "node:assert/strict";
import { chmod, mkdtemp, readdir, readFile, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";

import { BadDraft, Draft, readDraft, secretKey, writeDraft } from "minidlt";

import { closeAll, committed, node, open, vectors } from "./nodes.mjs";

const genesis = vectors["genesis bft, as JSON"];
const file = vectors["transaction, endorsed, as a file"];
const member = (name, byte) => ({
  identity: { name, organisation: "Org01" },
  key: secretKey("secp256k1", new Uint8Array(32).fill(byte)),
});
const trader = { ...member("trader", 0x0b), genesis };
const admin = member("admin", 0x0e);
const record = { record: { contents: [{ price: 27.5 }] } };

after(closeAll);

describe("a draft", () => {
  test("shows what the command line wrote", async () => {
    const draft = await Draft.of(file, genesis);
    assert.equal(draft.id, vectors["transaction, id"]);
    assert.deepEqual(draft.operation, { record: { contents: [{ ISIN: "CH0012005267", quantity: 1 }] } });
    assert.deepEqual([draft.author, draft.endorsers], [trader.identity, [admin.identity]]);
    assert.equal(draft.expires.getTime(), 1700000060000);
    assert.equal(Buffer.from(draft.signed.item).toString("hex"), vectors["transaction, endorsed"]);
  });

  test("of a private record is shown to its endorsers, and to nobody else", async (context) => {
    const draft = await Draft.of(vectors["private record, as a file"], genesis);
    assert.deepEqual(draft.record, { ISIN: "CH0012005267", price: 27.18 });
    const folder = await mkdtemp(join(tmpdir(), "minidlt-"));
    context.after(() => rm(folder, { recursive: true }));
    const path = join(folder, "deal.json");
    for (let times = 0; times < 2; times++) {
      await writeDraft(draft, path);
      assert.equal((await stat(path)).mode & 0o777, 0o600);
      await chmod(path, 0o644);
    }
    const answer = (question) => (question.method === "POST" ? committed(question) : { body: {} });
    const [others, ours] = [await node(answer, "Org02"), await node(answer, "Org01")];
    await open([others, ours]).send(draft);
    const sent = (one) => one.asked.filter(({ method }) => method === "POST").length;
    assert.deepEqual([sent(others), sent(ours)], [0, 1]);
  });

  test("is refused if somebody edited it, or if it is of another network", async () => {
    for (const edited of [file.replace('"quantity": 1', '"quantity": 2'), file.replace('"trader"', '"broker"'), "{}"]) {
      assert.notEqual(edited, file);
      await assert.rejects(Draft.of(edited, genesis), BadDraft);
    }
    await assert.rejects(Draft.of(file, genesis.replace('"network":"', '"network":"other-')), BadDraft);
  });

  test("is endorsed by each user once, and goes through a file", async () => {
    const folder = await mkdtemp(join(tmpdir(), "minidlt-"));
    const path = join(folder, "change.json");
    const draft = await Draft.sign(trader, record);
    assert.ok(draft.expires - Date.now() > 86_000_000);
    await writeDraft(draft, path);
    await writeDraft(await (await readDraft(path, genesis)).endorse(admin), path);
    const endorsed = await readDraft(path, genesis);
    assert.deepEqual([endorsed.id, endorsed.endorsers], [draft.id, [admin.identity]]);
    assert.equal(await readFile(path, "utf8"), endorsed.text);
    assert.deepEqual(await readdir(folder), ["change.json"]);
    await rm(folder, { recursive: true });
    await assert.rejects(endorsed.endorse(admin), /admin@Org01 has signed it already/);
    await assert.rejects(endorsed.endorse(trader), BadDraft);
  });

  test("with a CA that is none is not signed", async () => {
    const change = { change_organisation: { organisation: "Org01", revision: 1, ca: "no certificate" } };
    await assert.rejects(Draft.sign(trader, { change }), /the CA that it gives Org01 holds no certificate/);
  });

  test("is sent with its endorsements", async () => {
    const one = await node(committed);
    const draft = await Draft.sign(trader, record);
    const submission = await open([one]).send(draft, { endorsers: [admin] });
    assert.equal(submission.id, draft.id);
    const { signed } = await draft.endorse(admin);
    assert.equal(one.asked[0].body, Buffer.from(signed.item).toString("hex"));
  });
});
