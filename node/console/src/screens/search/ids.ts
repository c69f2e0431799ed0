/** Finds transactions, blocks and proposals by their ids. The node has no index for the beginning of one. */

import type { api } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { pagesOf } from "../../ledger/lookups.js";
import { outcomeOf } from "../../ledger/outcomes.js";
import { get, getIfThere } from "../../ledger/requests.js";
import type { Hit, Question } from "./hits.js";

/** Fewer digits than these are the beginning of too many ids, and of many words and numbers. */
const SHORTEST = 6;
const WHOLE = 64;
/** Limit: most transactions, blocks or proposals of one request. */
const PAGE = 100;

export function byId(text: string): readonly Question[] {
  const [, word, height] = /^(block |#)?(\d{1,15})$/i.exec(text) ?? [];
  const id = text.toLowerCase();
  const isId = /^[0-9a-f]+$/.test(id) && id.length >= SHORTEST && id.length <= WHOLE;
  return [
    // A number alone is more likely a value, so its block is not opened.
    ...(height ? [decisive("the blocks", (signal) => blockAt(height, word !== undefined, signal))] : []),
    ...(isId ? (id.length === WHOLE ? [decisive("the ids", (signal) => byWhole(id, signal))] : byBeginning(id)) : []),
  ];
}

function decisive(about: string, find: (signal: AbortSignal) => Promise<readonly Hit[]>): Question {
  return { about, isDecisive: true, ask: async (signal) => ({ hits: await find(signal) }) };
}

async function byWhole(id: string, signal: AbortSignal): Promise<readonly Hit[]> {
  const outcome = await outcomeOf(id, signal);
  const transaction = {
    is: "name",
    kind: "transaction",
    title: id,
    href: href("transaction", id),
    isExact: true,
  } as const;
  if (outcome?.status === "committed") return [transaction];
  if (await getIfThere(`/v1/proposals/${id}?ended=true`, signal)) return [{ ...proposalHit(id), isExact: true }];
  return outcome ? [transaction] : blockAt(id, true, signal);
}

async function blockAt(at: string, isExact: boolean, signal: AbortSignal): Promise<readonly Hit[]> {
  const block = await getIfThere<api.Block>(`/v1/blocks/${at}`, signal, [400, 404, 410]);
  return block ? [{ ...blockHit(block.height), isExact }] : [];
}

function byBeginning(start: string): readonly Question[] {
  const transactions = ({ transactions }: api.FoundTransactions) => ({
    hits: transactions
      .filter(({ id }) => id.startsWith(start))
      .map(({ transaction }): Hit => ({ is: "transaction", transaction })),
    read: transactions.length,
  });
  const proposals = ({ proposals }: api.WaitingProposals) => ({
    // One that was committed is found as a transaction.
    hits: proposals
      .filter(({ id, ended }) => id.startsWith(start) && ended?.outcome !== "committed")
      .map(({ id }) => proposalHit(id)),
    read: proposals.length,
  });
  const newestBlocks: Question["ask"] = async (signal) => {
    const { height } = await get<api.Status>("/v1/status", signal);
    return blocksUpTo(height, start)(signal);
  };
  return [
    {
      about: "the ids of transactions",
      ask: pagesOf("/v1/transactions", { order: "desc", limit: PAGE }, transactions),
    },
    { about: "the ids of proposals", ask: pagesOf("/v1/proposals", { limit: PAGE }, proposals) },
    { about: "the ids of ended proposals", ask: pagesOf("/v1/proposals", { folder: "ended", limit: PAGE }, proposals) },
    { about: "the ids of blocks", ask: newestBlocks },
  ];
}

/** Goes back a page at a time. The node gives the oldest first, and ends a page of large blocks early. */
function blocksUpTo(last: number, start: string, from = Math.max(0, last - PAGE + 1)): Question["ask"] {
  return async (signal) => {
    const { blocks, next } = await get<api.Blocks>(`/v1/blocks?from=${from}&limit=${last - from + 1}`, signal);
    const earlier = last >= PAGE ? blocksUpTo(last - PAGE, start) : undefined;
    return {
      hits: blocks.filter(({ hash }) => hash.startsWith(start)).map(({ height }) => blockHit(height)),
      read: blocks.length,
      next: next !== null && next <= last ? blocksUpTo(last, start, next) : earlier,
    };
  };
}

function blockHit(height: number): Hit {
  return { is: "name", kind: "block", title: `Block ${height}`, href: href("ledger", "block", String(height)) };
}

function proposalHit(id: string): Hit {
  return { is: "name", kind: "proposal", title: id, href: href("inbox", id) };
}
