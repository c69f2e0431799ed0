// What the client does when nodes fail.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import {
  ChainReplaced,
  Draft,
  Expired,
  Ledger,
  LedgerError,
  Rejected,
  Unreachable,
  encodeJson,
  hide,
  refusals,
} from "minidlt";

import {
  PUBLIC,
  block,
  closeAll,
  committed,
  committedAs,
  node,
  open,
  pending,
  problem,
  status,
  stream,
  vectors,
} from "./nodes.mjs";

const silent = () => undefined;
const busy = () => problem("mempool-full", 429);
const refusing = () => problem("unknown-author", 403);
const record = { price: 1 };
/** The status of a network that was recovered after this block. */
const recovered = (height, members) =>
  status({ network: { id: "new" }, recoveries: [{ height, before: vectors["genesis bft, id"] }], ...members });

after(closeAll);

describe("a request", () => {
  test("goes to the next node with the same bytes if an answer is lost", async () => {
    const [broken, sound] = [await node(silent), await node(committed)];
    assert.equal((await (await open([broken, sound]).submit(record, PUBLIC)).committed()).height, 7);
    assert.equal(sound.asked[0].body, broken.asked[0].body);
    assert.equal(broken.asked.length, 1);
  });

  for (const [kind, status] of [
    ["mempool-full", 429],
    ["internal", 500],
    ["gateway-not-permitted", 403],
    ["gateway-no-holder", 403],
  ]) {
    test(`goes to the next node after ${kind}`, async () => {
      const ledger = open([await node(() => problem(kind, status)), await node(committed)]);
      assert.equal((await (await ledger.submit(record, PUBLIC)).committed()).height, 7);
    });
  }

  test("still goes first to a node that was busy while no other could take its place", async () => {
    const own = await node(({ path }) => (path === "/v1/status" ? status() : busy()), "Org01");
    const other = await node(() => status(), "Org02");
    const ledger = open([own, other], { patienceMs: 0 });

    await assert.rejects(ledger.remark("0".repeat(64), "for our own node"), refusals.MempoolFull);
    await ledger.status();
    assert.equal(own.asked.at(-1).path, "/v1/status");
  });

  for (const [name, answer] of [
    ["answers", () => ({ body: { height: 7 } })],
    ["refuses for good", refusing],
  ]) {
    test(`goes first to the node that ${name} in place of a busy one`, async () => {
      const [first, other] = [await node(busy), await node(answer)];
      const ledger = open([first, other]);
      await Promise.allSettled([ledger.status()]);
      await Promise.allSettled([ledger.status()]);
      assert.deepEqual([first.asked.length, other.asked.length], [1, 2]);
    });
  }

  test("returns to a node that was busy once the other has not got a transaction committed", async () => {
    const first = await node((question, times) => (times === 2 ? busy() : committed(question)));
    const cutOff = await node(pending);
    await (await open([first, cutOff]).submit(record, PUBLIC)).committed();
    assert.deepEqual([first.asked.length, cutOff.asked.length], [3, 1]);
  });

  test("reaches the sound node also beside others", async () => {
    const sound = await node(() => ({ body: { height: 7 } }));
    const ledger = open([await node(silent), sound], { patienceMs: 0 });
    const answers = await Promise.all([1, 2, 3, 4].map(() => ledger.status()));
    assert.ok(answers.every(({ height }) => height === 7));
  });

  test("is repeated after the time that a node asks for", async () => {
    const later = problem("mempool-full", 429, {}, { "retry-after": "1" });
    const one = await node((question, times) => (times === 1 ? later : committed(question)));
    await open([one]).submit(record, PUBLIC);
    assert.ok(one.asked[1].at - one.asked[0].at > 900);
  });

  test("ends with the error of its problem, or with one if nobody answers", async () => {
    await assert.rejects(open([await node(refusing)]).submit(record, PUBLIC), refusals.UnknownAuthor);
    const failing = () => problem("internal", 500);
    await assert.rejects(open([await node(failing), await node(failing)]).status(), refusals.Internal);
    await assert.rejects(open([await node(silent)], { patienceMs: 600 }).status(), Unreachable);
  });
});

describe("an option that does not exist", () => {
  const next = (stream) => stream.next();
  for (const [name, misspelt, use] of [
    ["Ledger", { patience: 1 }, (ledger, options) => new Ledger(ledger.user, options)],
    ["submit", { private_to: ["Org03"] }, (ledger, options) => ledger.submit(record, options)],
    ["submitAll", { record_type: "order" }, (ledger, options) => next(ledger.submitAll([record], options))],
    ["submitAll", { privateTo: ["Org03"] }, (ledger, options) => next(ledger.submitAll([record], options))],
    ["send", { endorser: [] }, (ledger, options) => ledger.send({ record: { contents: [record] } }, options)],
    ["purge", { endorser: [] }, (ledger, options) => ledger.purge("aa", options)],
    ["call", { gas: 1 }, (ledger, options) => ledger.call("contract", "function", 1, options)],
    ["transactions", { record_type: "order" }, (ledger, options) => next(ledger.transactions(options))],
    ["blocks", { from: 1 }, (ledger, options) => next(ledger.blocks(options))],
    ["events", { event: "sold" }, (ledger, options) => next(ledger.events("contract", options))],
    ["Draft.sign", { lifetime: 1 }, ({ user }, options) => Draft.sign(user, { record: { contents: [] } }, options)],
    ["hide", { line: 1 }, (_, options) => hide(record, ["price"], silent, options)],
  ]) {
    const [option] = Object.keys(misspelt);
    test(`is refused by ${name}, which names those that do: ${option}`, async () => {
      const one = await node(committed);
      const refusal = new RegExp(`^TypeError: unknown option ${option}; there are: [a-z]+`);
      await assert.rejects(async () => use(open([one]), misspelt), refusal);
      assert.equal(one.asked.length, 0);
    });
  }

  test("is refused while somebody waits for a commit", async () => {
    const submission = await open([await node(committed)]).submit(record, PUBLIC);
    await assert.rejects(submission.committed({ timeout: 1 }), /unknown option timeout; there are: timeoutMs, signal/);
  });

  test("may also be a value without its name", async () => {
    assert.throws(() => open([{ url: "http://127.0.0.1:1" }]).blocks(5), /an object with options is expected/);
  });
});

describe("a transaction", () => {
  test("is not lost with an answer, whatever the next node says", async () => {
    const first = await node((question, times) => (times === 1 ? undefined : committed(question)));
    const ledger = open([first, await node(refusing)]);
    const error = await ledger.submit(record, PUBLIC).catch((error) => error);
    assert.ok(error instanceof Unreachable, error);
    const [submission] = error.submissions;
    assert.equal(submission.record, record);
    assert.equal((await submission.committed()).id, first.asked[0].ids[0]);
  });

  test("is the one that was asked about", async () => {
    const lying = await node(() => ({ body: committedAs("aa") }));
    const committed_ = await (await open([lying, await node(committed)]).submit(record, PUBLIC)).committed();
    assert.equal(committed_.id, lying.asked[0].ids[0]);
  });

  test("goes to another node if the first one does not get it committed", async () => {
    const [cutOff, sound] = [await node(pending), await node(committed)];
    assert.equal((await (await open([cutOff, sound]).submit(record, PUBLIC)).committed()).height, 7);
    assert.equal(cutOff.asked.at(-1).body, sound.asked[0].body);
  });

  test("is in the error if the ledger is closed while it is sent", async () => {
    const one = await node(() => new Promise(silent));
    const ledger = open([one]);
    const submitted = assert.rejects(ledger.submit(record, PUBLIC), ({ submissions }) => submissions.length === 1);
    while (one.asked.length === 0) await new Promise((resolve) => setTimeout(resolve, 5));
    await ledger.close();
    await submitted;
  });

  test("waits at its node while its attachments are on their way", async () => {
    const first = await node((question, times) =>
      times === 1 ? problem("attachments-on-their-way", 503) : committed(question),
    );
    const other = await node(committed);
    await open([first, other]).submit(record, PUBLIC);
    assert.deepEqual([first.asked.length, other.asked.length], [2, 0]);
  });

  test("may have been committed by another chain", async () => {
    const successor = await node((question) => {
      if (question.path === "/v1/status") return { body: { height: 7, created: Date.now() + 1e9 } };
      return question.method === "GET" ? problem("not-found", 404) : problem("wrong-network", 422);
    });
    const { kept } = await open([await node(pending)]).submit(record, PUBLIC);
    await assert.rejects(open([successor]).resume(kept).committed(), Unreachable);
  });

  test("from before a recovery is committed, or never will be", async () => {
    const lost = () => problem("not-found", 404);
    const { kept } = await open([await node(pending)]).submit(record, PUBLIC);
    const resumed = async (height, found) => {
      const one = await node((question) => {
        if (question.path === "/v1/status") return recovered(7, { height, created: Date.now() + 1e9 });
        return question.method === "GET" ? found(question) : problem("wrong-network", 422);
      });
      const timeoutMs = height < 7 ? 300 : 10_000;
      return open([one]).resume(kept).committed({ timeoutMs });
    };
    assert.equal((await resumed(7, committed)).height, 7);
    await assert.rejects(resumed(7, lost), { constructor: Rejected, message: /never will be: .* after block 7; sign/ });
    await assert.rejects(resumed(6, lost), Unreachable);
  });

  test("that a node refuses, since it was committed meanwhile, is looked up there", async () => {
    const asked = (question) => {
      if (question.method === "GET") return committed(question);
      return question.path.includes("wait") ? problem("private-not-held", 403) : pending(question);
    };
    const [one, behind] = [await node(asked), await node(silent)];
    assert.equal((await (await open([one, behind]).submit(record, PUBLIC)).committed()).height, 7);
    assert.equal(behind.asked.length, 0);
  });

  test("has the contents that the record had when it was submitted", async () => {
    const one = await node(committed);
    const changing = { price: 1 };
    const submission = open([one]).submit(changing, PUBLIC);
    changing.price = "changed";
    await submission;
    assert.ok(!Buffer.from(one.asked[0].body, "hex").includes("changed"));
  });

  const expired = (created, found) => (question) => {
    if (question.path === "/v1/status") return { body: { height: 7, created } };
    if (question.method === "GET") return found(question);
    return question.path.includes("wait") ? problem("expired-transaction", 422) : pending(question);
  };
  const missing = () => problem("not-found", 404);

  test("that expired is looked up before anybody signs it again", async () => {
    const late = open([await node(expired(Date.now() + 1e9, committed))]);
    assert.equal((await (await late.submit(record, PUBLIC)).committed()).height, 7);
    const lost = open([await node(expired(Date.now() + 1e9, missing))]);
    await assert.rejects((await lost.submit(record, PUBLIC)).committed(), Expired);
    const behind = open([await node(expired(0, missing))]);
    await assert.rejects((await behind.submit(record, PUBLIC)).committed({ timeoutMs: 100 }), Unreachable);
  });

  const named = (organisation) => ({ name: "node", organisation });
  const validator = (organisation) => ({ ...named(organisation), roles: ["peer", "orderer"] });
  const peer = (organisation) => ({ ...named(organisation), roles: ["peer"] });
  const others = (...heights) => heights.map((height, at) => ({ ...named(`Org0${at + 2}`), height }));
  const idle = { consensus: { active: false }, mempool: { transactions: 0 }, peers: others(7, 7, 7) };
  const four = ["Org01", "Org02", "Org03", "Org04"].map(validator);
  const onlyLast = [...["Org01", "Org02", "Org03"].map(peer), validator("Org04")];
  const suspended = { ...validator("Org04"), standing: "suspended" };
  for (const [state, members, error, nodes = four] of [
    ["idle", { peers: others(7, 7, null) }, Expired],
    ["agreeing on a block", { consensus: { active: true } }, /has expired, but may already be in a block/],
    ["about to begin one", { mempool: { transactions: 1 } }, Unreachable],
    ["split", { peers: others(7, 8, null) }, Unreachable],
    ["cut off from its only validator", { peers: others(7, 7, null) }, Unreachable, onlyLast],
    ["idle, and its only validator is there", { peers: others(null, null, 7) }, Expired, onlyLast],
    ["idle without a suspended validator", { peers: others(7, null, null) }, Expired, [...four.slice(0, 2), suspended]],
  ]) {
    test(`that expired while nothing else came is looked up: the network is ${state}`, async () => {
      const status = { ...idle, node: named("Org01"), height: 7, created: 0, ...members };
      const one = await node((question) => {
        if (question.path === "/v1/nodes") return { body: { nodes } };
        return question.path === "/v1/status" ? { body: status } : expired(0, missing)(question);
      });
      const { kept } = await open([one]).submit(record, PUBLIC);
      const resumed = open([one]).resume({ ...kept, expires: Date.now() - 31_000 });
      // Whoever learns that it has expired does not wait any longer.
      await assert.rejects(resumed.committed({ timeoutMs: error === Expired ? 10_000 : 1000 }), error);
    });
  }

  for (const [name, answer] of [
    ["nobody answers", silent],
    ["answers do not end", () => new Promise(silent)],
    ["nodes are busy", busy],
  ]) {
    test(`is waited for no longer than asked if ${name}`, { timeout: 30_000 }, async (t) => {
      const one = await node((question, times) => (times === 1 ? pending(question) : answer()));
      const submission = await open([one]).submit(record, PUBLIC);
      // Pauses and watchdogs never end now, so only the caller's limit can end a wait.
      t.mock.timers.enable({ apis: ["setTimeout"] });
      const limit = t.mock.method(AbortSignal, "timeout");
      await assert.rejects(submission.committed({ timeoutMs: 500 }), Unreachable);
      assert.deepEqual(limit.mock.calls[0].arguments, [500]);
    });
  }

  test("has a receipt, also if the next node is behind", async () => {
    const one = await node((question, times) => (times === 3 ? missing() : committed(question)));
    const done = await (await open([one]).submit(record, PUBLIC)).committed();
    assert.equal((await done.receipt()).about, done.id);
    assert.equal(one.asked.length, 4);
  });

  for (const [how, stored] of [
    ["as it was", structuredClone],
    ["as JSON", (kept) => JSON.parse(JSON.stringify({ ...kept }))],
  ]) {
    test(`that was kept ${how} is sent again with the same bytes`, async () => {
      const one = await node(committed);
      let kept;
      const beforeSending = async ([submission]) => {
        await new Promise((resolve) => setTimeout(resolve, 200));
        kept = stored(submission.kept);
        assert.equal(one.asked.length, 0);
      };
      const { id } = await open([one]).submit(record, { ...PUBLIC, beforeSending });
      const resumed = await open([one]).resume(kept, "mine").committed();
      assert.deepEqual([resumed.id, resumed.record], [id, "mine"]);
      assert.equal(one.asked[1].body, one.asked[0].body);
    });
  }

  test("is resumed by nothing else", async () => {
    const ledger = open([await node(committed)]);
    const submission = await ledger.submit(record, PUBLIC);
    for (const other of [submission, { ...submission.kept, item: { 0: 1 } }]) {
      assert.throws(() => ledger.resume(other), /^TypeError: the `kept` of a submission is expected/);
    }
  });

  test("is no longer waited for if the caller says so", async () => {
    const one = await node((question, times) => (times === 1 ? pending(question) : new Promise(silent)));
    const submission = await open([one]).submit(record, PUBLIC);
    const reason = new Error("enough");
    await assert.rejects(submission.committed({ signal: AbortSignal.abort(reason) }), reason);
  });
});

describe("many records", () => {
  const answers = (entryOf) => (question) => {
    if (question.method === "GET") return { body: { height: 0 } };
    return { body: { transactions: question.ids.map(entryOf) } };
  };

  test("are sent as they come, and told apart", async () => {
    // The last two mostly come together, but need not.
    let count = 0;
    const refuseThird = (id) => (++count < 3 ? committedAs(id) : { problem: problem("record-does-not-fit", 422).body });
    const one = await node(answers(refuseThird));
    stream(one, []);
    const [done, told] = [[], []];
    async function* slow() {
      yield "first";
      while (done.length === 0) await new Promise((resolve) => setTimeout(resolve, 5));
      yield* ["second", "third", NaN];
    }
    const onRefused = (record, reason) => told.push([record, reason.constructor]);
    for await (const { record } of open([one]).submitAll(slow(), { ...PUBLIC, onRefused })) done.push(record);
    assert.deepEqual(done, ["first", "second"]);
    assert.deepEqual(told, [
      [NaN, TypeError],
      ["third", refusals.RecordDoesNotFit],
    ]);
  });

  test("end with the first refusal if nobody is told, after all others are committed", async () => {
    const one = await node(answers((id) => committedAs(id)));
    stream(one, []);
    const done = [];
    const submitting = async () => {
      for await (const { record } of open([one]).submitAll([1, 2, NaN, 4], PUBLIC)) done.push(record);
    };
    await assert.rejects(submitting, TypeError);
    assert.deepEqual(done, [1, 2]);
  });

  test("end with an error that says which record was refused", async () => {
    const detail = "record 0 does not fit the schema";
    const errors = [{ code: "type", index: 0, field: "/price", values: {}, message: "want number" }];
    const refuse = (id, at) =>
      at === 1 ? { problem: problem("record-does-not-fit", 422, { detail, errors }).body } : committedAs(id);
    const one = await node(answers(refuse));
    stream(one, []);
    const [good, bad] = [{ price: 1 }, { price: "none" }];
    const submitting = async () => {
      for await (const { record } of open([one]).submitAll([good, bad], PUBLIC)) assert.equal(record, good);
    };
    const error = await submitting().catch((error) => error);
    assert.equal(error.message, "records[1]: No: at /price: want number");
    assert.deepEqual(error.errors, errors);
    assert.ok(error.stack.includes(error.message));
    assert.equal(error.record, bad);
  });

  test("are sent again if a node may have lost them", async () => {
    const one = await node(answers((id) => (one.asked.length < 3 ? { id, status: "pending" } : committedAs(id))));
    stream(one, []);
    for await (const committed of open([one]).submitAll([record], PUBLIC)) assert.equal(committed.record, record);
  });

  test("are kept before they are sent, each once, or not sent", async () => {
    const one = await node(answers((id) => (one.asked.length < 3 ? { id, status: "pending" } : committedAs(id))));
    stream(one, []);
    const [kept, told] = [[], []];
    const beforeSending = async (submissions) => {
      await new Promise((resolve) => setTimeout(resolve, 20));
      for (const { id, record } of submissions) {
        if (record === "full") throw new Error("no room");
        assert.ok(!one.asked.some(({ ids }) => ids.includes(id)));
        kept.push(record);
      }
    };
    async function* slow() {
      yield* ["first", "second"];
      while (one.asked.length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
      yield "full";
    }
    const onRefused = (record, { message }) => told.push([record, message]);
    const done = [];
    for await (const { record } of open([one]).submitAll(slow(), { ...PUBLIC, beforeSending, onRefused }))
      done.push(record);
    assert.deepEqual([done, kept, told], [["first", "second"], ["first", "second"], [["full", "no room"]]]);
  });

  test("are all committed when the call has been awaited", async () => {
    const one = await node(answers((id) => committedAs(id)));
    stream(one, []);
    const committed = await open([one]).submitAll(["first", "second"], PUBLIC);
    assert.deepEqual(
      committed.map(({ record }) => record),
      ["first", "second"],
    );
  });

  test("are all known to whoever keeps them, also if the loop is left", async () => {
    const one = await node(answers((id) => committedAs(id)));
    stream(one, []);
    const kept = [];
    const beforeSending = (submissions) => void kept.push(...submissions.map(({ id }) => id));
    const records = Array.from({ length: 700 }, (_, number) => ({ number }));
    for await (const { id } of open([one]).submitAll(records, { ...PUBLIC, beforeSending })) {
      assert.ok(kept.includes(id));
      break;
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
    const sent = one.asked.flatMap(({ ids }) => ids);
    assert.ok(sent.every((id) => kept.includes(id)));
  });

  test("are waited for after an outage if they were sent, or if nobody kept any", async () => {
    const waitedFor = async (options) => {
      const one = await node((question) => (question.method === "GET" ? { body: { height: 0 } } : new Promise(silent)));
      stream(one, []);
      const ledger = open([one]);
      async function* source() {
        yield "sent";
        while (one.asked.length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
        yield* ["signed", "signed, too"];
        void ledger.close();
      }
      const error = await ledger
        .submitAll(source(), { ...PUBLIC, ...options })
        .next()
        .catch((error) => error);
      return error.submissions.map(({ record }) => record);
    };
    const kept = [];
    const beforeSending = (submissions) => void kept.push(...submissions.map(({ record }) => record));
    assert.deepEqual(await waitedFor({ beforeSending }), ["sent"]);
    assert.deepEqual(kept, ["sent"]);
    assert.deepEqual(await waitedFor({}), ["sent", "signed", "signed, too"]);
  });

  test("are waited for if an outage comes while they are kept", async () => {
    const one = await node(answers(silent));
    stream(one, []);
    const ledger = open([one]);
    const kept = [];
    const beforeSending = async (submissions) => {
      void ledger.close();
      await new Promise((resolve) => setTimeout(resolve, 20));
      kept.push(...submissions);
    };
    const results = ledger.submitAll([record], { ...PUBLIC, beforeSending });
    const { submissions } = await results.next().catch((error) => error);
    assert.equal(kept.length, 1);
    assert.deepEqual(submissions, kept);
    assert.ok(one.asked.every(({ method }) => method === "GET"));
  });

  test("may be none", async () => {
    const one = await node(answers(silent));
    stream(one, []);
    for await (const committed of open([one]).submitAll([], PUBLIC)) assert.fail(committed);
  });

  test("are not lost if all nodes fail", async () => {
    const one = await node((question) => (question.method === "GET" ? { body: { height: 0 } } : undefined));
    stream(one, []);
    const error = await open([one], { patienceMs: 100 })
      .submitAll([record], PUBLIC)
      .next()
      .catch((error) => error);
    assert.ok(error instanceof Unreachable, error);
    assert.deepEqual(
      error.submissions.map((submission) => submission.record),
      [record],
    );
  });
});

describe("an answer in pages", () => {
  const page = { transactions: [], partial: false, from: 1, to: 9, looked_at: 0 };

  test("goes on past an empty page and an unfinished index", async () => {
    const pages = [
      { ...page, next: "more" },
      { ...page, next: null, partial: true },
      { ...page, next: null },
    ];
    const one = await node((_, times) => ({ body: pages[times - 1] }));
    for await (const found of open([one]).transactions({ where: [["date", "ge", "2005"]] })) assert.fail(found);
    assert.equal(one.asked.length, 3);
    assert.match(one.asked[2].path, /where=date%3Age%3A%222005%22.*after=more/);
  });

  test("does not end at a node with fewer blocks than the one before", async () => {
    const pages = [
      { ...page, next: "more" },
      { ...page, next: null, to: 8 },
      { ...page, next: null },
    ];
    const one = await node((_, times) => ({ body: pages[times - 1] }));
    assert.equal((await open([one]).transactions().next()).done, true);
    assert.equal(one.asked.length, 3);
  });

  test("comes from the next node if one lacks the index, and is refused if all do", async () => {
    const lacking = () => problem("not-indexed", 409, { fields: ["price"] });
    const sound = await node(() => ({ body: { ...page, next: null } }));
    const search = (...nodes) => open(nodes).transactions({ where: [["price", "ge", 27]] });
    assert.equal((await search(await node(lacking), sound).next()).done, true);
    assert.equal(sound.asked.length, 1);
    await assert.rejects(search(await node(lacking), await node(lacking)).next(), refusals.NotIndexed);
  });

  test("is an error if it would lack some blocks", async () => {
    const one = await node(() => ({ body: { ...page, next: null, partial: true } }));
    await assert.rejects(open([one], { patienceMs: 0 }).transactions().next(), LedgerError);
  });
});

describe("the stream of blocks", () => {
  test("has each block once, also if connections break", async () => {
    const one = await node(() => status());
    const starts = stream(one, [block(1), block(2)], [block(2), block(3), block(3)], [block(4)]);
    const heights = [];
    for await (const { height } of open([one]).blocks({ start: 1 })) {
      heights.push(height);
      if (height === 4) break;
    }
    assert.deepEqual(heights, [1, 2, 3, 4]);
    assert.deepEqual(starts, ["1", "3", "4"]);
  });

  test("goes to the next node if blocks are missing", async () => {
    const [lacking, sound] = [await node(() => status()), await node(() => status())];
    stream(lacking, [block(1), block(3)]);
    const starts = stream(sound, [block(2)]);
    const blocks = open([lacking, sound]).blocks({ start: 1 });
    assert.equal((await blocks.next()).value.height, 1);
    assert.equal((await blocks.next()).value.height, 2);
    assert.deepEqual(starts, ["2"]);
    await blocks.return();
  });

  test("goes to the next node if one does not answer", async (context) => {
    context.mock.timers.enable({ apis: ["setTimeout"] });
    const [frozen, sound] = [await node(() => new Promise(silent)), await node(() => status())];
    stream(sound, [block(1)]);
    const next = open([frozen, sound]).blocks({ start: 1 }).next();
    while (frozen.asked.length === 0) await new Promise((resolve) => setImmediate(resolve));
    context.mock.timers.tick(10_000);
    assert.equal((await next).value.height, 1);
  });

  test("ends if nodes take connections, and send nothing", async () => {
    const one = await node(() => status());
    stream(one, ...Array.from({ length: 9 }, () => []));
    await assert.rejects(open([one], { patienceMs: 100 }).blocks({ start: 1 }).next(), Unreachable);
  });

  test("begins where the ledger was at the call", async () => {
    let height = 3;
    const one = await node(() => status({ height }));
    const starts = stream(one, [block(4)]);
    const blocks = open([one]).blocks();
    while (one.asked.length === 0) await new Promise((resolve) => setTimeout(resolve, 5));
    height = 9;
    assert.equal((await blocks.next()).value.height, 4);
    assert.deepEqual(starts, ["4"]);
    await blocks.return();
  });

  test("ends with the reason if the node refuses it", async () => {
    const one = await node(() => status());
    one.server.on("upgrade", (_, socket) => {
      const body = JSON.stringify(problem("unknown-contract", 404).body);
      socket.end(`HTTP/1.1 404 Not Found\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
    });
    await assert.rejects(open([one]).events("none", { start: 1 }).next(), refusals.UnknownContract);
  });

  test("tells what came of a change that failed", async () => {
    const one = await node(() => status());
    const result = { status: "failed", reason: "there is no such user" };
    stream(one, [{ ...block(1), content: [{ id: "aa", operation: { change: {} }, result }] }]);
    const { value } = await open([one]).blocks({ start: 1 }).next();
    assert.deepEqual(value.transactions[0].result, result);
  });
});

describe("a chain that was replaced", { timeout: 10_000 }, () => {
  const other = { ...block(3), previous: "another" };
  const replaced = (url) => ({
    constructor: ChainReplaced,
    message:
      `${url}: block 2 has the hash another, but hash 2 was expected; what was read before may not be on the ledger any ` +
      "more: rebuild the copy from block 1",
  });

  test("ends the stream of its blocks, whichever node tells", async () => {
    const [one, two] = [await node(() => status()), await node(() => status())];
    stream(one, [block(1), block(2)], [other]);
    const again = open([one]).blocks({ start: 1 });
    for (const height of [1, 2]) assert.equal((await again.next()).value.height, height);
    await assert.rejects(again.next(), replaced(one.url));

    const first = await node(() => status());
    stream(first, [block(1), block(2)], []);
    stream(two, [other]);
    const elsewhere = open([first, two]).blocks({ start: 1 });
    for (const height of [1, 2]) assert.equal((await elsewhere.next()).value.height, height);
    await assert.rejects(elsewhere.next(), replaced(two.url));
  });

  test("is noticed at the first block by the hash that the reader has stored", async () => {
    const one = await node(() => status());
    stream(one, [block(3)], [other], []);
    const read = (options) => open([one]).blocks(options).next();
    assert.equal((await read({ start: 3, previous: "hash 2" })).value.height, 3);
    await assert.rejects(read({ start: 3, previous: "hash 2" }), replaced(one.url));
    assert.throws(
      () => open([one]).blocks({ previous: "hash 2" }),
      /^TypeError: previous is the hash of the block before/,
    );
  });

  test("is noticed before the first block by the network's id, also after a break", async () => {
    const ours = vectors["genesis bft, id"];
    const one = await node((_, times) => status(times > 1 && { network: { id: "another" } }));
    stream(one, [block(1)], []);
    const blocks = open([one]).blocks({ start: 1 });
    assert.equal((await blocks.next()).value.height, 1);
    const message = new RegExp(
      `^${one.url} serves network another, but the user's files are for network ${ours}; .* new files;`,
    );
    await assert.rejects(blocks.next(), { constructor: ChainReplaced, message });
  });

  test("is not one that was recovered, which is told once", async (context) => {
    const told = context.mock.method(process, "emitWarning", () => undefined);
    const recovery = { height: 2 };
    // The third node was not recovered, and has a block of its own.
    const nodes = await Promise.all([0, 2, 0, 2].map((after) => node(() => (after ? recovered(after) : status()))));
    const lists = [[block(1), block(2)], [{ ...block(3), recovery }], [{ ...block(4), hash: "own" }], [block(4)]];
    nodes.forEach((one, at) => stream(one, lists[at], []));
    const blocks = open(nodes).blocks({ start: 1 });
    for (const height of [1, 2, 3, 4]) {
      const { value } = await blocks.next();
      assert.deepEqual([value.hash, value.recovery], [`hash ${height}`, height === 3 ? recovery : undefined]);
    }
    assert.equal(told.mock.callCount(), 1);
    assert.match(told.mock.calls[0].arguments[0], /recovered after block 2: this stream continues/);
  });

  test("is one of which a recovery left out what was read", async () => {
    const [old, now] = [await node(() => status()), await node(() => recovered(2))];
    stream(old, [{ height: 3, events: [{}] }], []);
    stream(now, [{ height: 5, events: [{}] }]);
    const events = open([old, now]).events("escrow", { start: 1 });
    assert.equal((await events.next()).value.height, 3);
    await assert.rejects(events.next(), { constructor: ChainReplaced, message: /after block 2, without the later/ });
  });

  test("is not asked about without a genesis file", async () => {
    const one = await node(silent);
    stream(one, [block(1)]);
    const ledger = new Ledger({ ...open([one]).user, genesis: "" });
    assert.equal((await ledger.blocks({ start: 1 }).next()).value.height, 1);
    assert.equal(one.asked.length, 0);
    await ledger.close();
  });
});

describe("a stream without frames", { timeout: 20_000 }, () => {
  const SILENT_MS = 15_000;
  const turn = () => new Promise((resolve) => setImmediate(resolve));
  const connected = () => status({ height: 1, peers: [{ state: "connected" }] });
  const cutOff = () => status({ height: 1, peers: [{ state: "connected" }], stale: "it hears no validator" });

  /** Reads the first block, and waits for the next one until this holds. */
  async function silence(context, nodes, isOver) {
    context.mock.timers.enable({ apis: ["setTimeout"] });
    const told = context.mock.method(process, "emitWarning", () => undefined);
    const blocks = open(nodes).blocks({ start: 1 });
    assert.equal((await blocks.next()).value.height, 1);
    const next = blocks.next();
    next.catch(silent);
    for (let times = 0; times < 3; times++) {
      const before = nodes[0].asked.length;
      await turn();
      context.mock.timers.tick(SILENT_MS);
      while (nodes[0].asked.length === before && !isOver?.()) await turn();
      for (let turns = 0; turns < 50; turns++) await turn();
    }
    return { next, texts: told.mock.calls.map(({ arguments: [text] }) => text) };
  }

  test("goes on at another node if its own is cut off, and misses nothing", async (context) => {
    const [first, second, third] = [await node(cutOff), await node(cutOff), await node(connected)];
    stream(first, [block(1)]);
    stream(second, []);
    const starts = stream(third, [block(2)]);
    const { next, texts } = await silence(context, [first, second, third], () => starts.length > 0);
    assert.equal((await next).value.height, 2);
    assert.deepEqual([starts, texts], [["2"], []]);
  });

  test("ends if no node has the last block any more", async (context) => {
    const one = await node(() => status());
    stream(one, [block(1)]);
    const { next } = await silence(context, [one], () => one.asked.length > 1);
    await assert.rejects(next, ChainReplaced);
  });

  for (const [name, answers] of [
    ["stays with the only node, although it is cut off", [cutOff]],
    ["stays if all nodes are cut off, or do not answer", [cutOff, cutOff, silent]],
    ["stays with a node that is current", [connected, connected]],
  ]) {
    test(name, async (context) => {
      const nodes = await Promise.all(answers.map((answer) => node(answer)));
      const starts = nodes.map((one) => stream(one, [block(1)]));
      const { texts } = await silence(context, nodes);
      assert.deepEqual(starts, [["1"], ...answers.slice(1).map(() => [])]);
      assert.deepEqual(texts, []);
    });
  }
});

test("certified blocks are neither repeated nor skipped", async () => {
  const page = (...heights) => Buffer.concat(heights.map((height) => encodeJson({ block: { header: { height } } })));
  for (const body of [page(1, 2), page(1, 3)]) {
    const blocks = open([await node(() => ({ body }))], { patienceMs: 100 }).certifiedBlocks();
    await assert.rejects(async () => {
      for await (const { block } of blocks) assert.ok(block.header.height < 3);
    }, /does not have block \d in its place/);
  }
});
