import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { get, send } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import { useNodeStatus } from "../../ledger/status.js";
import { quorum, useVoters, voting } from "../../registry/voters.js";
import { InputField } from "../../ui/inputs.js";
import { useResource } from "../../ui/load.js";
import { ChainComparison } from "./chain-comparison.js";
import "./screen.css";
import { Task } from "./task.js";

/** What an administrator can have this node do. */
export function Maintenance() {
  const { status } = useNodeStatus();
  const node = nameOf(status.node);
  return (
    <>
      <div class="head">
        <h1>Maintenance</h1>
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
      about={`All nodes write the text to their logs with your name, ${nameOf(me.identity)}. This cannot be undone.`}
      button="Send"
      question={{ title: "Write to the logs of all nodes?", text: `This cannot be undone: “${text}”` }}
      act={async () => {
        await send("POST", "/v1/admin/message", { text });
        setText("");
        return text;
      }}
      outcome={(sent) => <p>Sent to all connected nodes: “{sent}”</p>}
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
  error: "errors only",
  warn: "errors and warnings",
  info: "default",
  debug: "detailed, for developers",
  trace: "everything; slows the node",
} satisfies Record<api.LogLevel["level"], string>;

function LogLevel({ node }: NodeProps) {
  const [found] = useResource((signal) => get<api.LogLevel>("/v1/admin/log-level", signal), []);
  const [chosen, setLevel] = useState<string>();
  const level = chosen ?? (found.state === "ready" ? found.value.level : "");
  return (
    <Task
      title="Log level"
      about={`Sets how much ${node} logs until its next restart. The debug and trace levels can fill the disk.`}
      button="Set"
      question={
        level === "off"
          ? { title: `Switch off the log of ${node}?`, text: "Even errors will no longer be logged." }
          : undefined
      }
      act={() => send<api.LogLevel>("PUT", "/v1/admin/log-level", { level })}
      outcome={({ level }) => <p>The level is now {level}.</p>}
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
          The node copies its ledger while running. The backup is on the same disk, so move it to another machine
          afterwards. It contains no keys or private records.
        </>
      }
      button="Back up"
      question={{
        title: `Back up ${node}?`,
        text: "The extra disk load may slow down the node’s responses and votes.",
      }}
      act={() => send<api.Copied>("POST", "/v1/admin/backup", { directory })}
      outcome={({ path, height }) => (
        <p>
          The blocks up to {height} are in <code>{path}</code> on the machine of {node}.
        </p>
      )}
    >
      <InputField
        label="Backup name"
        required
        pattern="[A-Za-z0-9][A-Za-z0-9._\-]{0,63}"
        title="Letters, digits, dots, underscores and hyphens, at most 64"
        value={directory}
        set={setDirectory}
      />
    </Task>
  );
}

function Verify({ node }: NodeProps) {
  return (
    <Task
      title="Check the whole chain"
      about="The node rereads every block and verifies hashes, signatures and state. A long chain takes several minutes."
      button="Check"
      question={{
        title: `Check the whole chain of ${node}?`,
        text: "The extra disk and CPU load may slow down the node’s responses and votes.",
      }}
      act={() => send<api.Verification>("POST", "/v1/admin/verify")}
      outcome={({ height, first_bad }) =>
        first_bad === null ? (
          <p>All {height} blocks are valid.</p>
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

function Stop({ node, status }: NodeProps & { readonly status: api.Status }) {
  const voters = useVoters(status);
  return (
    <Task
      title="Stop the node"
      about={`Shuts down ${node}, including this console. Restarting it requires access to its machine.`}
      button="Stop"
      isDestructive
      question={{ title: `Stop ${node}?`, text: voters ? consequence(status, voters) : "" }}
      act={() => send("POST", "/v1/admin/stop")}
      outcome={() => <p>{node} is stopping. This page will not work until the node is restarted.</p>}
    />
  );
}

/** Says what the others can do without the node. */
function consequence(status: api.Status, voters: ReadonlySet<string>): string {
  const left = voting(status, voters).filter((name) => name !== nameOf(status.node)).length;
  const needed = quorum(status.consensus.mode, voters.size);
  return left >= needed
    ? "The other nodes continue without it. Users who depend on this node cannot work until it is restarted."
    : `The network will stop committing: it needs ${needed} validators, and only ${left} will be left.`;
}
