import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { counted, nameOf } from "../../formats/words.js";
import { useBlockFeed } from "../../ledger/feed.js";
import { get } from "../../ledger/requests.js";
import { useResource } from "../../ui/load.js";
import { Time } from "../../ui/time.js";
import { BlockLink } from "../../ui/values.js";
import { RecoveryNotice } from "./recovery.js";

const SHOWN = 5;

type Block = api.Block | api.GenesisBlock;

/** The newest blocks, which appear by themselves. They stand still for whoever is about to click one. */
export function NewestBlocks() {
  const newest = useNewest();
  const [held, setHeld] = useState<readonly Block[]>();
  const hold = () => setHeld(held ?? newest);
  const release = () => setHeld(undefined);
  return (
    <section class="card newest" aria-labelledby="newest">
      <div class="row">
        <h2 id="newest">Newest blocks</h2>
        <span class="quiet small">{held ? "paused" : "live"}</span>
      </div>
      <ol class="bare" onPointerEnter={hold} onPointerLeave={release} onFocusIn={hold} onFocusOut={release}>
        {(held ?? newest).map((block) => (
          <li key={block.height}>
            <BlockLink height={block.height}>
              <strong>Block {block.height}</strong>
              <span>{block.content.length === 0 ? "empty" : counted(block.content.length, "transaction")}</span>
              <Time ms={block.created} short />
              {"proposer" in block && <span>{nameOf(block.proposer)}</span>}
            </BlockLink>
          </li>
        ))}
      </ol>
      <RecoveryNotice among={held ?? newest} />
    </section>
  );
}

/** Those that came since the console was opened, and at first those before them. */
function useNewest(): readonly Block[] {
  const live = useBlockFeed().blocks.map(({ json }) => json);
  const first = live.at(-1)?.height ?? 0;
  const missing = Math.min(Math.max(SHOWN - live.length, 0), Math.max(first - 1, 0));
  const [before] = useResource(
    (signal) =>
      Promise.all(Array.from({ length: missing }, (_, at) => get<api.Block>(`/v1/blocks/${first - 1 - at}`, signal))),
    [first > 0],
  );
  return [...live, ...(before.state === "ready" ? before.value : [])].slice(0, SHOWN);
}
