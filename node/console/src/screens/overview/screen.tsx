import type { api } from "minidlt/browser";

import { counted, sizeInWords } from "../../formats/words.js";
import { useBlockFeed } from "../../ledger/feed.js";
import { type NodeState, isResponding, useNodeStatus } from "../../ledger/status.js";
import { useVoters } from "../../registry/voters.js";
import { Fact } from "../../ui/fact.js";
import { Time } from "../../ui/time.js";
import { useActivity, useRate } from "./activity.js";
import { Decisions, Warnings } from "./advice.js";
import { AsOf } from "./as-of.js";
import { Nodes } from "./nodes.js";
import "./screen.css";
import { Speed } from "./speed.js";
import { summaryOf } from "./summary.js";

export function Overview() {
  const nodeState = useNodeStatus();
  const { status } = nodeState;
  const { blocks } = useBlockFeed();
  const rate = useRate(blocks);
  const activity = useActivity();
  const voters = useVoters(status);
  const samples = activity.state === "ready" ? activity.value.samples : [];
  const summary = voters && summaryOf(nodeState, voters, samples);
  return (
    <>
      <div class="head">
        <h1>Overview</h1>
        <p class="quiet">{status.network.name}</p>
      </div>
      <p class={`verdict ${summary?.tone ?? ""}`} role="status">
        {summary?.text}
      </p>
      <Warnings nodeState={nodeState} />
      <Speed activity={activity} now={isResponding(nodeState) ? rate : undefined} />
      {voters && (
        <div class="columns wide">
          <Nodes nodeState={nodeState} voters={voters} />
          <Ledger status={status} nodeState={nodeState} />
        </div>
      )}
      {isResponding(nodeState) && <Decisions status={status} />}
    </>
  );
}

function Ledger({ status, nodeState }: { readonly status: api.Status; readonly nodeState: NodeState }) {
  const { height, created, mempool } = status;
  const { next, renewal } = status.certificates;
  return (
    <section class="card">
      <h2>Ledger</h2>
      <AsOf nodeState={nodeState} />
      <dl>
        <Fact name="Last block">
          <span class="number">{height}</span>
        </Fact>
        <Fact name="Committed">{height > 0 ? <Time ms={created} /> : "nothing yet"}</Fact>
        <Fact name="Waiting for a block">
          {mempool.transactions === 0
            ? "nothing"
            : `${counted(mempool.transactions, "transaction")}, ${sizeInWords(mempool.bytes)}`}
        </Fact>
        {next && (
          <Fact name="Next to expire">
            {next.of}, <Time ms={next.expires} short />
          </Fact>
        )}
        {renewal && (
          <Fact name="Certificate renewal">
            automatic, due <Time ms={renewal.due} short />
          </Fact>
        )}
      </dl>
      <p class="quiet small">Blocks are written only when there is something to commit.</p>
    </section>
  );
}
