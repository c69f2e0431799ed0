import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { get, send } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import { useNodeStatus } from "../../ledger/status.js";
import { quorum, useVoters, voting } from "../../registry/voters.js";
import { useResource } from "../../ui/load.js";
import { ChainComparison } from "./chain-comparison.js";
import "./screen.css";
import { Task } from "./task.js";

/** What an administrator can have this node do. */
export function Operation() {
  const { status } = useNodeStatus();
  const node = status ? nameOf(status.node) : "this node";
  return (
    <>
      <div class="head">
        <h1>Operation</h1>
        <p class="quiet">{node}</p>
      </div>
      <div class="columns wide operations">
        <Message />
        <LogLevel node={node} />
        <Backup node={node} />
        <Verify node={node} />
        <ChainComparison />
        <Stop node={node} status={status} />
      </div>
    </>
  );
}

interface NodeProps {
  /** The name of this node. */
  readonly node: string;
}

function Message() {
  const { me } = useSession();
  const [text, setText] = useState("");
  return (
    <Task
      title="Write to all logs"
      about={`All nodes write the text to their logs, with your name, ${nameOf(me.identity)}. Nobody can take it back.`}
      button="Send"
      question={{ title: "Write to the logs of all nodes?", text: `Nobody can take it back: “${text}”` }}
      act={async () => {
        await send("POST", "/v1/admin/message", { text });
        setText("");
        return text;
      }}
      outcome={(sent) => <p>Sent to all nodes that are connected: “{sent}”</p>}
    >
      <label>
        Text
        <textarea
          rows={2}
          required
          maxLength={1024}
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
    </Task>
  );
}

const LEVELS = {
  off: "nothing, not even errors",
  error: "only what fails",
  warn: "also warnings",
  info: "as usual",
  debug: "much, for developers",
  trace: "everything, and slower",
} satisfies Record<api.LogLevel["level"], string>;

function LogLevel({ node }: NodeProps) {
  const [found] = useResource((signal) => get<api.LogLevel>("/v1/admin/log-level", signal), []);
  const [chosen, setLevel] = useState<string>();
  const level = chosen ?? (found.state === "ready" ? found.value.level : "");
  return (
    <Task
      title="Log level"
      about={`Sets how much ${node} logs, until it is started again. The levels debug and trace can fill its disk.`}
      button="Set"
      question={
        level === "off"
          ? { title: `Switch off the log of ${node}?`, text: "Then nobody learns from it why something fails." }
          : undefined
      }
      act={() => send<api.LogLevel>("PUT", "/v1/admin/log-level", { level })}
      outcome={({ level }) => <p>The level is {level} now.</p>}
    >
      <label>
        Level
        <select required value={level} onChange={({ currentTarget }) => setLevel(currentTarget.value)}>
          <option value="" disabled>
            Choose a level
          </option>
          {Object.entries(LEVELS).map(([level, what]) => (
            <option key={level} value={level}>
              {level}: {what}
            </option>
          ))}
        </select>
      </label>
    </Task>
  );
}

function Backup({ node }: NodeProps) {
  const [directory, setDirectory] = useState(() => new Date().toISOString().slice(0, 10));
  return (
    <Task
      title="Back up the ledger"
      about={
        <>
          The node copies its ledger while it runs. The copy is on the same disk: move it to another machine afterwards.
          It holds no keys and no private records.
        </>
      }
      button="Back up"
      question={{
        title: `Back up ${node}?`,
        text: "Its disk has more to do meanwhile, so it may answer and vote more slowly.",
      }}
      act={() => send<api.Copied>("POST", "/v1/admin/backup", { directory })}
      outcome={({ path, height }) => (
        <p>
          The blocks up to {height} are in <code>{path}</code> on the machine of {node}.
        </p>
      )}
    >
      <label>
        Name of the copy
        <input
          required
          pattern="[A-Za-z0-9][A-Za-z0-9._\-]{0,63}"
          title="Letters, digits, dots, underscores and hyphens, at most 64"
          value={directory}
          onInput={({ currentTarget }) => setDirectory(currentTarget.value)}
        />
      </label>
    </Task>
  );
}

function Verify({ node }: NodeProps) {
  return (
    <Task
      title="Check the whole chain"
      about="The node reads every block again, and checks hashes, signatures and state. With a long chain this takes minutes."
      button="Check"
      question={{
        title: `Check the whole chain of ${node}?`,
        text: "Its disk and one processor are busy meanwhile, so it may answer and vote more slowly.",
      }}
      act={() => send<api.Verification>("POST", "/v1/admin/verify")}
      outcome={({ height, first_bad }) =>
        first_bad === null ? (
          <p>All {height} blocks are sound.</p>
        ) : (
          <p>
            <strong>Block {first_bad.height} is damaged:</strong> {first_bad.reason}. Stop the node, and restore its
            ledger from the other nodes or a backup.
          </p>
        )
      }
    />
  );
}

function Stop({ node, status }: NodeProps & { readonly status: api.Status | undefined }) {
  const voters = useVoters(status);
  return (
    <Task
      title="Stop the node"
      about={`${node} ends, and this page with it. Only somebody at its machine can start it again.`}
      button="Stop"
      isGrave
      question={{ title: `Stop ${node}?`, text: status && voters ? consequence(status, voters) : "" }}
      act={() => send("POST", "/v1/admin/stop")}
      outcome={() => <p>{node} stops. This page does not work until it is started again.</p>}
    />
  );
}

/** Says what the others can do without the node. */
function consequence(status: api.Status, voters: ReadonlySet<string>): string {
  const left = voting(status, voters).filter((name) => name !== nameOf(status.node)).length;
  const needed = quorum(status.consensus.mode, voters.size);
  return left >= needed
    ? "The other nodes go on without it. Who uses only this node cannot work until it is started again."
    : `Then nobody can commit anything: ${needed} validators are needed, and only ${left} are left without it.`;
}
