// Drives a network with minidlt's own TypeScript client.
//
// usage: typescript_client.mjs submit USER            submits records until its input ends, and follows the blocks
//        typescript_client.mjs follow USER            prints blocks and revisions, and resumes submissions after a recovery
//        typescript_client.mjs filter USER HEIGHT     prints the heavy lots of each block up to this one
//        typescript_client.mjs verify GENESIS FILE…   says of each proof whether it holds

import { readFile } from "node:fs/promises";

import { BadProof, Ledger, verify } from "../../node/clients/typescript/dist/index.js";

/** Prints how many records were given, their transactions' ids, and the heights of all blocks until the last. */
async function submit(user) {
  const ledger = await Ledger.open(user);
  const start = (await ledger.status()).height + 1;
  const heights = [];
  let until = Infinity;
  const following = (async () => {
    for await (const block of ledger.blocks({ start })) {
      heights.push(block.height);
      if (block.height >= until) return;
    }
  })();
  const committed = [];
  let given = 0;
  process.stdin.resume();
  function* records() {
    while (!process.stdin.readableEnded) yield { number: given++ };
  }
  for await (const done of ledger.submitAll(records())) committed.push(done);
  until = committed.reduce((last, { height }) => Math.max(last, height), 0);
  // So that there is another block after the last one.
  await (await ledger.submit({ number: "last" })).committed();
  await following;
  await ledger.close();
  console.log(JSON.stringify({ given, ids: committed.map((done) => done.id), start, heights }));
}

/** Prints each block and each revision of a lot. One record is committed before a recovery, and one only signed. */
async function follow(user) {
  const ledger = await Ledger.open(user, { patienceMs: 60_000 });
  const kept = [];
  const keep = ([one]) => kept.push(one.kept);
  await (await ledger.submit({ by: "typescript" }, { beforeSending: keep, publicOnly: true })).committed();
  const withhold = (submissions) => {
    keep(submissions);
    throw new Error("it is not to be sent");
  };
  await ledger.submit({ by: "nobody" }, { privateTo: [], beforeSending: withhold }).catch(() => undefined);
  void (async () => {
    for await (const { revision } of ledger.records("lot").follow({ start: 1 })) console.log(`revision ${revision}.`);
  })();
  for await (const { height, recovery } of ledger.blocks({ start: 1 })) {
    for (const one of recovery ? kept : []) {
      try {
        console.log(`resumed: committed in ${(await ledger.resume(one).committed()).height}`);
      } catch (error) {
        console.log(`resumed: ${error.message}`);
      }
    }
    if (recovery) await ledger.submit({ by: "nobody" }, { publicOnly: true }).catch(({ message }) => console.log(`refused: ${message}`));
    console.log(`block ${height}.`);
  }
}

/** Prints how many transactions of each block have a lot of 500 kg to 600 kg. */
async function heavyLots(user, last) {
  const ledger = await Ledger.open(user);
  const where = [
    ["kg", "ge", 500],
    ["kg", "le", 600],
  ];
  const counts = [];
  for await (const block of ledger.blocks({ start: 1, recordType: "lot", where })) {
    if (counts.push(block.transactions.length) === Number(last)) break;
  }
  await ledger.close();
  console.log(counts.join(" "));
}

/** Prints a line for each file. */
async function check(genesis, files) {
  const text = await readFile(genesis, "utf8");
  for (const file of files) {
    try {
      console.log("ok", (await verify(await readFile(file, "utf8"), text)).height);
    } catch (error) {
      if (!(error instanceof BadProof)) throw error;
      console.log("bad", error.message);
    }
  }
}

const [what, first, ...rest] = process.argv.slice(2);
if (what === "follow") await follow(first);
else if (what === "filter") await heavyLots(first, ...rest);
else await (what === "submit" ? submit(first) : check(first, rest));
