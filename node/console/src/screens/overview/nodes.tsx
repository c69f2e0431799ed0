import type { Identity, api } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { nameOf } from "../../formats/words.js";
import { type NodeState, isResponding } from "../../ledger/status.js";
import { voting } from "../../registry/voters.js";
import { Mark } from "../../ui/notice.js";
import { clock } from "../../ui/time.js";
import { Member } from "../../ui/values.js";
import { AsOf } from "./as-of.js";

/** Nodes with clocks that differ by more warn of it themselves. */
const TOLERATED_MS = 2000;

/** This node and all others, as this one sees them. */
export function Nodes({ nodeState, voters }: { readonly nodeState: NodeState; readonly voters: ReadonlySet<string> }) {
  const { status, gone } = nodeState;
  const { node, version, height, peers } = status;
  const isNow = isResponding(nodeState);
  const present = voting(status, voters);
  const votes = (node: Identity) =>
    present.includes(nameOf(node)) ? "yes" : voters.has(nameOf(node)) ? <Mark tone="warn">not now</Mark> : "no";
  return (
    <section class="card">
      <h2>Nodes</h2>
      <AsOf nodeState={nodeState} />
      <div class="table">
        <table class="node-list">
          <thead>
            <tr>
              <th scope="col">Node</th>
              <th scope="col">Status</th>
              <th scope="col">Block</th>
              <th scope="col">Votes</th>
            </tr>
          </thead>
          <Node
            node={node}
            about={`this node, version ${version}`}
            state={isNow ? <Mark tone="good">running</Mark> : <Mark tone="bad">not responding</Mark>}
            height={height}
            votes={votes(node)}
          />
          {peers.map((peer) => (
            <Node
              key={nameOf(peer)}
              node={peer}
              about={peer.version != null && `version ${peer.version}`}
              state={<Connection peer={peer} isNow={isNow} />}
              height={peer.height}
              votes={votes(peer)}
              trouble={peer.state !== "connected" && troubleOf(peer, gone.get(nameOf(peer)))}
            />
          ))}
        </table>
      </div>
    </section>
  );
}

interface NodeProps {
  readonly node: Identity;
  readonly about: string | false;
  readonly state: ComponentChildren;
  readonly height: number | null;
  readonly votes: ComponentChildren;
  /** Why it is not connected. It has a row of its own, as it would leave no room for the name. */
  readonly trouble?: string | false;
}

function Node({ node, about, state, height, votes, trouble }: NodeProps) {
  return (
    <tbody>
      <tr>
        <th scope="row">
          <Member of={node} kind="nodes" />
          {about && <p class="quiet small">{about}</p>}
        </th>
        <td>{state}</td>
        <td data-column="block">{height ?? "–"}</td>
        <td data-column="votes">{votes}</td>
      </tr>
      {trouble && (
        <tr>
          <td colSpan={4} class="trouble quiet small">
            {trouble}
          </td>
        </tr>
      )}
    </tbody>
  );
}

/** Writes one sentence. The node's own words begin in lower case. */
function troubleOf({ last_error }: api.Peer, since: number | undefined): string {
  const parts = [since !== undefined && `since ${clock(since)}`, last_error].filter(Boolean).join(": ");
  return parts.charAt(0).toUpperCase() + parts.slice(1);
}

function Connection({ peer, isNow }: { readonly peer: api.Peer; readonly isNow: boolean }) {
  const { state, clock_ahead_ms: ahead } = peer;
  if (state !== "connected") return <Mark tone="bad">not connected</Mark>;
  return (
    <>
      <Mark tone={isNow ? "good" : undefined}>connected</Mark>
      {ahead != null && Math.abs(ahead) > TOLERATED_MS && (
        <>
          {" "}
          <Mark tone="warn">
            clock {Math.round(Math.abs(ahead) / 1000)} s {ahead > 0 ? "ahead" : "behind"}
          </Mark>
        </>
      )}
    </>
  );
}
