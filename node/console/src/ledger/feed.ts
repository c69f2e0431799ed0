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
  /** The newest first. */
  readonly blocks: readonly Block[];
  /** The height of the newest block that changed members, rules or contracts. Left out until there is one. */
  readonly changed?: number | undefined;
}

export const BlockFeedContext = createContext<BlockFeed>({ blocks: [] });

export function useBlockFeed(): BlockFeed {
  return useContext(BlockFeedContext);
}

/** Follows the chain for as long as the component is there, also after an error. */
export function useBlockStream({ ledger }: Session): BlockFeed {
  const [live, setLive] = useState<BlockFeed>({ blocks: [] });
  const [changed, setChanged] = useState<number>();
  // As soon as the screens ask for anything, so that no change comes between their answers and the first block.
  useLayoutEffect(() => {
    const end = new AbortController();
    const throttle = new Throttle<Block>(SHOWN_EVERY_MS, (fresh) =>
      setLive(({ blocks }) => ({ blocks: [...fresh.toReversed(), ...blocks].slice(0, KEPT) })),
    );
    void (async () => {
      let start: number | undefined;
      while (!end.signal.aborted) {
        try {
          // The last one may be the empty block that follows a change.
          start ??= Math.max(1, (await ledger.status()).height - 1);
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
  return useMemo(() => ({ ...live, changed }), [live, changed]);
}
