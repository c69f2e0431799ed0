// Whoever may see a private record gets it, or is told that it is not there now.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { after, describe, test } from "node:test";
import { fileURLToPath } from "node:url";

import { Unreachable } from "minidlt";

import { block, closeAll, committedAs, node, open, problem, status, stream } from "./nodes.mjs";

const content = { price: 27 };
const secret = { id: "aa", author: {}, operation: { private: { root: "", holders: ["Org01", "Org03"] } } };
const others = { ...secret, id: "bb", operation: { private: { root: "", holders: ["Org02"] } } };
const missing = () => problem("not-found", 404);
const later = () => problem("not-ready", 503);
const shown = (members) => ({
  body: { id: "aa", status: "committed", height: 7, transaction: { ...secret, ...members } },
});
const page = { next: null, partial: false, from: 1, to: 9, looked_at: 1 };
const found = (...transactions) => ({ body: { ...page, transactions } });
const placed = (transaction) => ({ height: 7, position: 0, created: 0, result: {}, matches: [], transaction });

after(closeAll);

/** Another organisation's node, which shows no private record of Org01, and has shared some with it. */
async function stranger(answer = () => shown({}), shares = []) {
  const answerAll = (question) => {
    if (question.path === "/v1/status") return status();
    if (!question.path.includes("operation=custody.share")) return answer(question);
    return found(...shares.map((share) => placed({ operation: { custody: { share } } })));
  };
  const one = await node(answerAll, "Org02");
  stream(one, [{ ...block(7), content: [others, secret] }]);
  return one;
}

/** The ways to read a transaction. Each returns its records. */
const READERS = {
  async blocks(ledger) {
    for await (const { transactions } of ledger.blocks({ start: 7 })) return transactions.at(-1).records;
  },
  async transaction(ledger) {
    return (await ledger.transaction("aa")).records;
  },
};

test("what another organisation's node makes up is dropped", async () => {
  const madeUp = { content, attachments: [{ name: "invoice" }] };
  for (const operation of [others.operation, { record: { contents: [{ price: 1 }] } }]) {
    for (const state of ["committed", "pending"]) {
      const transaction = { ...secret, operation, ...madeUp };
      const one = await node(({ path }) => {
        if (path === "/v1/status") return status();
        if (path.includes("custody.share")) return found();
        return path.includes("?") ? found(placed(transaction)) : { body: { status: state, height: 7, transaction } };
      }, "Org02");
      stream(one, [{ ...block(7), content: [transaction] }]);
      const ledger = open([one]);
      for (const { records, json } of [
        await ledger.transaction("aa"),
        (await ledger.transactions().next()).value.transaction,
        (await ledger.blocks({ start: 7 }).next()).value.transactions[0],
      ]) {
        assert.deepEqual(
          [records, json.content, json.attachments],
          [operation.record?.contents ?? [], undefined, undefined],
        );
      }
    }
  }
});

for (const [name, read] of Object.entries(READERS)) {
  describe(`a private record that is read by ${name}`, () => {
    const readBehind = async (answer, options) => {
      const [first, own] = [await stranger(), await node(answer, "Org01")];
      return [await read(open([first, own], options)), own.asked.map(({ path }) => path)];
    };

    test("comes from a node of the own organisation if another one is asked first", async () => {
      assert.deepEqual(await readBehind(() => shown({ content })), [[content], ["/v1/status", "/v1/transactions/aa"]]);
    });

    test("is waited for while this node has not got its block", async () => {
      const [records] = await readBehind((_, times) => (times < 4 ? missing() : shown({ content })));
      assert.deepEqual(records, [content]);
    });

    test("is waited for while this node is still getting it", async () => {
      const answers = [
        shown({ content: null }),
        later(),
        { body: { id: "aa", holders: [], content: { record: content } } },
      ];
      const [records] = await readBehind(({ path }) => (path === "/v1/status" ? { body: {} } : answers.shift()));
      assert.deepEqual(records, [content]);
    });

    test("is an error that says how to go on if it is lost for good", async () => {
      const answer = ({ path }) => (path.endsWith("/private") ? later() : shown({ content: null }));
      const advice = /lost for good, continue with blocks\({ withoutLost: true }\), or have it purged$/;
      await assert.rejects(readBehind(answer, { patienceMs: 100 }), { constructor: Unreachable, message: advice });
    });

    test("is left out if it was destroyed, or if the user may not read it", async () => {
      assert.deepEqual((await readBehind(() => shown({})))[0], []);
    });

    test("is an error if no node of the own organisation answers in time", async () => {
      await assert.rejects(
        readBehind(() => undefined, { patienceMs: 100 }),
        Unreachable,
      );
      await assert.rejects(read(open([await stranger()])), /none of the user's nodes is one of Org01/);
    });
  });
}

describe("a private record that is lost", () => {
  const reading = async (answer) => {
    const first = await node(() => status(), "Org02");
    const content = [secret, { ...secret, id: "bb" }, { id: "cc", operation: { record: { contents: [27] } } }];
    stream(first, [
      { ...block(7), content },
      { ...block(8), content },
      { ...block(9), content },
    ]);
    const own = await node(answer, "Org01");
    return [open([first, own], { patienceMs: 500 }).blocks({ start: 7, withoutLost: true }), own];
  };
  const lacking = (question) => {
    if (question.path === "/v1/status") return status({ height: 8 });
    return question.path.endsWith("/private") ? later() : shown({ content: null });
  };

  test("is marked if the reader goes on without it, and waited for once in all blocks that there were", async () => {
    const [blocks, own] = await reading(lacking);
    const isWaitedFor = [];
    for (const height of [7, 8, 9]) {
      const before = own.asked.length;
      const { value } = await blocks.next();
      // It is asked for the transactions, and then for their records.
      isWaitedFor.push(own.asked.length - before > 4);
      assert.equal(value.height, height);
      assert.deepEqual(
        value.transactions.map(({ records, isLost }) => [records, isLost]),
        [
          [[], true],
          [[], true],
          [[27], false],
        ],
      );
    }
    assert.deepEqual(isWaitedFor, [true, false, true]);
    await blocks.return();
  });

  test("is not taken for lost while no node of the own organisation answers", async () => {
    const [blocks] = await reading(({ path }) => (path === "/v1/status" ? status() : undefined));
    await assert.rejects(blocks.next(), { constructor: Unreachable, message: /^only nodes of Org01 can show/ });
  });
});

test("a private record that was shared comes from a node of the own organisation, too", async () => {
  const shared = { ...others, id: "aa" };
  const answer = { id: "aa", status: "committed", height: 7 };
  const share = { record: "aa", with: "Org01" };
  const own = () => ({ body: { ...answer, transaction: { ...shared, content } } });
  for (const [shares, records] of [
    [[share], [content]],
    [[{ ...share, with: "Org03" }], []],
  ]) {
    const first = await stranger(() => ({ body: { ...answer, transaction: shared } }), shares);
    assert.deepEqual((await open([first, await node(own, "Org01")]).transaction("aa")).records, records);
  }
});

describe("a search by what records hold", () => {
  const search = async (other, own, options) => {
    const records = [];
    const ledger = open([await stranger(other), await node(own, "Org01")], options);
    for await (const { transaction } of ledger.transactions({ where: [["price", "eq", 27]] })) {
      records.push(...transaction.records);
    }
    return records;
  };
  const hiding = () => problem("forbidden", 403, { gaps: { missing: 0, written_off: 0, records: [], hidden: true } });

  test("also finds private records if another organisation's node answers first", async () => {
    const own = () => found(placed({ ...secret, content }));
    assert.deepEqual(await search(hiding, own), [content]);
    await assert.rejects(
      search(hiding, () => undefined, { patienceMs: 100 }),
      Unreachable,
    );
  });

  test("needs no other node if there are no private records of the own organisation", async () => {
    assert.deepEqual(
      await search(
        () => found(),
        () => assert.fail("it was asked"),
      ),
      [],
    );
  });
});

describe("a private record that was kept as JSON", () => {
  const keep = async (answer, attachments) => {
    const one = await node(answer, "Org01");
    let text;
    const beforeSending = ([{ kept }]) => void (text = JSON.stringify(kept));
    await open([one]).submit(content, { privateTo: ["Org03"], attachments, beforeSending });
    return [one, text];
  };

  test("is sent again with its attachments", async () => {
    const path = fileURLToPath(import.meta.url);
    const [one, text] = await keep(({ ids }) => ({ body: { id: ids[0], status: "pending" } }), [path]);
    const name = basename(path);
    const answers = [problem("attachment-missing", 409, { missing: [name] }), { body: {} }];
    const again = await node((question) => {
      if (question.path === "/v1/status") return { body: {} };
      return answers.shift() ?? { body: committedAs(one.asked.at(-1).ids[0]) };
    }, "Org01");
    await open([again]).resume(JSON.parse(text)).committed();
    assert.equal(again.asked.find(({ method }) => method === "PUT").body, readFileSync(path).toString("hex"));
  });

  test("is not sent if JSON cannot hold an attachment", async () => {
    const refusal = /JSON cannot hold the attachment invoice.txt: attach it by its path/;
    await assert.rejects(
      keep(() => assert.fail("it was sent"), [new File(["27"], "invoice.txt")]),
      refusal,
    );
  });
});
