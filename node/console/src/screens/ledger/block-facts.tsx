import type { api } from "minidlt/browser";
import { Fragment } from "preact";

import { useBlockFeed } from "../../ledger/feed.js";
import { get } from "../../ledger/requests.js";
import { CopyableText } from "../../ui/copy.js";
import { Fact } from "../../ui/fact.js";
import { useResource } from "../../ui/load.js";
import { Notice } from "../../ui/notice.js";
import { Time } from "../../ui/time.js";
import { BlockLink, Member } from "../../ui/values.js";
import { RecoveryNotice } from "./recovery.js";

type Block = api.Block | api.GenesisBlock;

/** Which block it is, who made and signed it, and the way to those beside it. */
export function BlockFacts({ height }: { readonly height: number }) {
  const head = useBlockFeed().height;
  const [block] = useResource(
    async (signal) => (head < height ? undefined : get<Block>(`/v1/blocks/${height}?certificate=true`, signal)),
    [height, head < height],
  );
  // What was fetched before stays until the next block is there.
  const found = block.state === "ready" && block.value?.height === height ? block.value : undefined;
  return (
    <section class="card" aria-label={`Block ${height}`}>
      <div class="head">
        <h2>Block {height}</h2>
        <div class="row">
          {height > 0 && height <= head && <BlockLink height={height - 1}>Previous block</BlockLink>}
          {height < head && <BlockLink height={height + 1}>Next block</BlockLink>}
        </div>
      </div>
      {found && <Header of={found} />}
    </section>
  );
}

function Header({ of: block }: { readonly of: Block }) {
  const { height, hash, previous, created, content } = block;
  return (
    <>
      <dl>
        <Fact name="Time">
          <Time ms={created} />
        </Fact>
        <Fact name="Transactions">{content.length.toLocaleString()}</Fact>
        <Fact name="Hash">
          <CopyableText text={hash} name="the hash" />
        </Fact>
        {"proposer" in block && (
          <>
            <Fact name="Previous block">
              <BlockLink height={height - 1}>
                <span class="mono">{previous}</span>
              </BlockLink>
            </Fact>
            <Fact name="Proposed by">
              <Member of={block.proposer} kind="nodes" />
            </Fact>
            <Fact name="Signed by">
              {block.certificate?.signatures.map(({ voter }, at) => (
                <Fragment key={at}>
                  {at > 0 && ", "}
                  <Member of={voter} kind="nodes" />
                </Fragment>
              ))}
            </Fact>
          </>
        )}
      </dl>
      <RecoveryNotice among={[block]} />
      {content.length === 0 && <Notice>{reasonOf(block)}</Notice>}
    </>
  );
}

/** Why a block is empty. */
function reasonOf({ height }: Block): string {
  if (height === 0) return "This is the genesis block, the first of the network. It contains no transactions.";
  return (
    `This block is empty. It confirms the results of block ${height - 1}, which receipts require. ` +
    "There were no other transactions to commit."
  );
}
