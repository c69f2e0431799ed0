/** What became of the proposals that were here before. */

import { useRef } from "preact/hooks";

import { useBlockFeed } from "../../ledger/feed.js";
import { outcomeOf } from "../../ledger/outcomes.js";
import { useResource } from "../../ui/load.js";
import { ResourceView, Notice } from "../../ui/notice.js";
import { TransactionLink } from "../../ui/values.js";
import type { PastProposal } from "./past-proposals.js";

export function Decisions({ gone }: { readonly gone: readonly PastProposal[] }) {
  if (gone.length === 0) return null;
  return (
    <section class="stack" aria-label="Decided lately">
      <h2>Decided lately</h2>
      {gone.map((one) => (
        <Decision key={one.id} {...one} />
      ))}
    </section>
  );
}

function Decision({ id, title }: PastProposal) {
  const { blocks } = useBlockFeed();
  const isDecided = useRef(false);
  const load = async (signal: AbortSignal) => {
    const outcome = await outcomeOf(id, signal);
    isDecided.current = outcome?.status !== "pending";
    return outcome;
  };
  const [outcome, again] = useResource(load, [id, isDecided.current || blocks[0]?.height]);
  return (
    <ResourceView of={outcome} again={again}>
      {(found) => {
        if (found?.status === "committed") {
          const { reason } = found.result;
          return (
            <Notice tone={reason === undefined ? "good" : "bad"}>
              {title}: {reason === undefined ? "everybody has signed, and it was committed" : `it failed (${reason})`}{" "}
              in block {found.height}, by transaction <TransactionLink id={id} />.
            </Notice>
          );
        }
        if (found?.status === "pending")
          return <Notice>{title}: everybody has signed, and it waits for a block.</Notice>;
        if (found?.status === "rejected")
          return (
            <Notice tone="bad">
              {title}: it was refused. {found.reason}
            </Notice>
          );
        return <Notice tone="warn">{title}: it was withdrawn, or not signed in time. Nothing has changed.</Notice>;
      }}
    </ResourceView>
  );
}
