import type { api } from "minidlt/browser";

import { counted, sizeInWords } from "../../formats/words.js";
import { useLive } from "../../ledger/feed.js";
import { type Followed, isThere, useNodeStatus } from "../../ledger/status.js";
import { useVoters } from "../../registry/voters.js";
import { Time } from "../../ui/time.js";
import { useActivity, useRate } from "./activity.js";
import { Decisions, Warnings } from "./advice.js";
import { AsOf } from "./as-of.js";
import { Nodes } from "./nodes.js";
import "./screen.css";
import { Speed } from "./speed.js";
import { summaryOf } from "./summary.js";

export function Overview() {
  const followed = useNodeStatus();
  const { status } = followed;
  const { blocks } = useLive();
  const rate = useRate(blocks);
  const activity = useActivity();
  const voters = useVoters(status);
  const samples = activity.state === "ready" ? activity.value.samples : [];
  const summary = voters && summaryOf(followed, voters, samples);
  return (
    <>
      <div class="head">
        <h1>Overview</h1>
        {status && <p class="quiet">{status.network.name}</p>}
      </div>
      <p class={`verdict ${summary?.tone ?? ""}`} role="status">
        {summary?.text}
      </p>
      <Warnings followed={followed} />
      <Speed activity={activity} now={isThere(followed) ? rate : undefined} />
      {status && voters && (
        <div class="columns wide">
          <Nodes followed={followed} voters={voters} />
          <Ledger status={status} followed={followed} />
        </div>
      )}
      {status && isThere(followed) && <Decisions status={status} />}
    </>
  );
}

function Ledger({ status, followed }: { readonly status: api.Status; readonly followed: Followed }) {
  const { height, created, mempool } = status;
  return (
    <section class="card">
      <h2>Ledger</h2>
      <AsOf followed={followed} />
      <dl>
        <dt>Last block</dt>
        <dd>
          <span class="number">{height}</span>
        </dd>
        <dt>Committed</dt>
        <dd>{height > 0 ? <Time ms={created} /> : "nothing yet"}</dd>
        <dt>Waiting for a block</dt>
        <dd>
          {mempool.transactions === 0
            ? "nothing"
            : `${counted(mempool.transactions, "transaction")}, ${sizeInWords(mempool.bytes)}`}
        </dd>
      </dl>
      <p class="quiet small">Blocks are written only when there is something to commit.</p>
    </section>
  );
}
