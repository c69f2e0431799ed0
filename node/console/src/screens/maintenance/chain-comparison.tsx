import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { get } from "../../ledger/requests.js";
import { useNodeStatus } from "../../ledger/status.js";
import { InputField } from "../../ui/inputs.js";
import { Mark } from "../../ui/notice.js";
import { Task } from "./task.js";

/** How many blocks are looked at to find a signature of each validator. */
const MOST_BLOCKS = 10;

interface Chain {
  readonly height: number;
  readonly hash: string;
  /** The last block that each node signed, of those that were looked at. */
  readonly signed: ReadonlyMap<string, number>;
}

/** Compares the chain of this node with those of the others, by what they signed. */
export function ChainComparison() {
  const { status } = useNodeStatus();
  const [height, setHeight] = useState("");
  const [theirs, setTheirs] = useState("");
  const names = status.peers.map(nameOf);
  return (
    <Task
      title="Compare blocks"
      about={
        <>
          Shows which nodes signed a block. Each block contains the hash of the previous one, so its signers have the
          same chain up to that block. This does not contact other nodes or change anything.
        </>
      }
      button="Compare"
      act={() => chain(height === "" ? status.height : Number(height), names)}
      outcome={({ height, hash, signed }: Chain) => (
        <div class="stack">
          <p>
            Block {height} has the hash <code>{hash}</code>
          </p>
          <ul class="bare">
            {names.map((name) => (
              <li key={name}>
                {name} <LastSignature last={signed.get(name)} height={height} />
              </li>
            ))}
          </ul>
          {names.some((name) => signed.get(name) !== height) && (
            <p class="quiet small">
              A block does not include every signature, so other nodes may have it too. Compare its hash with theirs.
            </p>
          )}
          <InputField
            label="Hash of this block on another node"
            class="mono"
            value={theirs}
            spellcheck={false}
            set={(text) => setTheirs(text.trim().toLowerCase())}
          />
          {theirs !== "" && (
            <p>
              {theirs === hash ? (
                <Mark tone="good">the same chain up to block {height}</Mark>
              ) : (
                <Mark tone="bad">not the same block</Mark>
              )}
            </p>
          )}
        </div>
      )}
    >
      <InputField
        label="Block height"
        type="number"
        min="1"
        max={status.height}
        placeholder="latest"
        value={height}
        set={setHeight}
      />
    </Task>
  );
}

/** The last block that a node signed, up to the one that was asked for. */
function LastSignature({ last, height }: { readonly last: number | undefined; readonly height: number }) {
  if (last === undefined) return <Mark>no signature in recent blocks</Mark>;
  return <Mark tone={last === height ? "good" : undefined}>signed block {last}</Mark>;
}

/** A block needs not everybody's signature, so earlier ones are looked at for those who are missing. */
async function chain(height: number, names: readonly string[]): Promise<Chain> {
  const signed = new Map<string, number>();
  let hash = "";
  for (let at = height; at > Math.max(0, height - MOST_BLOCKS); at -= 1) {
    const block = await get<api.Block>(`/v1/blocks/${at}?certificate=true`);
    hash ||= block.hash;
    for (const { voter } of block.certificate?.signatures ?? []) {
      if (!signed.has(nameOf(voter))) signed.set(nameOf(voter), at);
    }
    if (names.every((name) => signed.has(name))) break;
  }
  if (hash === "") ({ hash } = await get<api.Block>(`/v1/blocks/${height}`));
  return { height, hash, signed };
}
