/** The newest blocks, followed once for all screens. */

import type { Block } from "minidlt/browser";
import { createContext } from "preact";
import { useContext, useLayoutEffect, useMemo, useState } from "preact/hooks";

import { checkSession } from "./requests.js";
import type { Session } from "./session.js";
import { Throttle } from "./throttle.js";

/** How many blocks are kept. They come one by one: the last ones together could hold up the page when it opens. */
const KEPT = 50;
const PAUSE_MS = 2000;
/** After so long without a block, a page may have missed very many. */
const AWAY_MS = 30_000;
/** A busy network commits more blocks a second than anybody can read. */
const SHOWN_EVERY_MS = 400;

export interface BlockFeed {
  /** The latest known height, also before the first block arrives. */
  readonly height: number;
  /** The newest first. */
  readonly blocks: readonly Block[];
  /** The height of the newest block that changed members, rules or contracts. Left out until there is one. */
  readonly changed?: number | undefined;
}

export const BlockFeedContext = createContext<BlockFeed>({ height: 0, blocks: [] });

export function useBlockFeed(): BlockFeed {
  return useContext(BlockFeedContext);
}

/** Follows the chain for as long as the component is there, also after an error. */
export function useBlockStream({ ledger, initialStatus }: Session): BlockFeed {
  const [blocks, setBlocks] = useState<readonly Block[]>([]);
  const [changed, setChanged] = useState<number>();
  useLayoutEffect(() => {
    const end = new AbortController();
    const throttle = new Throttle<Block>(SHOWN_EVERY_MS, (fresh) =>
      setBlocks((blocks) => [...fresh.toReversed(), ...blocks].slice(0, KEPT)),
    );
    void (async () => {
      // The last block may be the empty one that follows a change.
      let start = Math.max(1, initialStatus.height - 1);
      while (!end.signal.aborted) {
        try {
          let heard = Date.now();
          for await (const block of ledger.blocks({ start, signal: end.signal })) {
            const wasAway = Date.now() - heard > AWAY_MS;
            heard = Date.now();
            const { height } = wasAway ? await ledger.status() : block;
            if (height - block.height > KEPT) {
              // Nobody looks at all that came while a laptop was closed. It may have changed anything.
              setChanged(height);
              start = height - KEPT + 1;
              break;
            }
            if (block.transactions.some(({ operation }) => operation.change ?? operation.contract)) {
              setChanged(block.height);
            }
            start = block.height + 1;
            throttle.add(block);
          }
        } catch {
          // The connection's state is shown elsewhere.
          if (end.signal.aborted) return;
          checkSession();
          await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
        }
      }
    })();
    return () => {
      end.abort();
      throttle.end();
    };
  }, [ledger]);
  const height = Math.max(initialStatus.height, blocks[0]?.height ?? 0);
  return useMemo(() => ({ height, blocks, changed }), [blocks, changed]);
}
