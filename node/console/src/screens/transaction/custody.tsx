import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { privateEditOf } from "../../formats/keys.js";
import { type PrivateRow, firstHolders, holdersAfter } from "../../formats/operation.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { useEntryNames } from "../../registry/entries.js";
import { useKnownTypes } from "../../registry/record-types.js";
import { useSigning } from "../../signing/provider.js";
import { useResource } from "../../ui/load.js";
import { recordsOf } from "../record/reading.js";

interface CustodyProps {
  readonly id: string;
  readonly row: PrivateRow;
  readonly again: () => void;
}

/** Gives a private record to others, or has it destroyed. */
export function Custody({ id, row: { terms: secret, key, owner }, again }: CustodyProps) {
  const { root, type = "" } = secret;
  const isKeyed = privateEditOf(secret) !== undefined;
  const session = useSession();
  const sign = useSigning();
  const { keyed } = useKnownTypes().find(({ name }) => name === type) ?? {};
  // Only the current holders may act, and in a private type they can change.
  const [current] = useResource(async () => {
    if (!keyed?.private || key === undefined) return undefined;
    const name = keyed.common ? key : `${key}@${owner}`;
    return (await recordsOf(session.ledger, { type, name, holders: firstHolders(secret) }).get(name)).holders;
  }, [keyed, key]);
  const holders = (current.state === "ready" && current.value) || holdersAfter(secret);
  const others = useEntryNames("organisations").filter((name) => !secret.holders.includes(name));
  const [to, setTo] = useState("");
  if (!hasRole(session, "submitter", "admin") || !holders.includes(session.me.identity.organisation)) return null;
  const ask = async (custody: api.CustodyChange) => {
    const { state } = await sign({ what: { custody } });
    if (state === "committed") again();
  };
  return (
    <section class="card" aria-labelledby="custody">
      <h2 id="custody">Share or destroy</h2>
      {hasRole(session, "submitter") && (
        <form
          class="row"
          onSubmit={(event) => {
            event.preventDefault();
            void ask({ share: { record: id, root, with: to } });
          }}
        >
          <label>
            Organisation
            <select required value={to} onChange={({ currentTarget: { value } }) => setTo(value)}>
              <option value="">Choose one</option>
              {others.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
          <button>Share</button>
          <span class="quiet small">
            The organisation receives {isKeyed ? "this revision only, with all its fields" : "the whole record"}. This
            cannot be undone.
          </span>
        </form>
      )}
      <div class="row">
        <button class="danger" onClick={() => void ask({ purge: { record: id, holders: [...holders] } })}>
          Destroy
        </button>
        <span class="quiet small">
          Permanently deletes the record {isKeyed && "and all its revisions "}from all holders. An admin of each must
          approve: {holders.join(", ")}. {isKeyed && "Former holders keep their revisions."}
        </span>
      </div>
    </section>
  );
}
