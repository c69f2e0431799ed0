/** What became of the proposals that were here before. */

import { useRef } from "preact/hooks";

import { useLive } from "../../ledger/feed.js";
import { outcomeOf } from "../../ledger/outcomes.js";
import { useLoaded } from "../../ui/load.js";
import { Fetched, Notice } from "../../ui/notice.js";
import { TransactionLink } from "../../ui/values.js";
import type { Gone } from "./past-proposals.js";

export function Decided({ gone }: { readonly gone: readonly Gone[] }) {
  if (gone.length === 0) return null;
  return (
    <section class="stack" aria-label="Decided lately">
      <h2>Decided lately</h2>
      {gone.map((one) => (
        <One key={one.id} {...one} />
      ))}
    </section>
  );
}

function One({ id, title }: Gone) {
  const { blocks } = useLive();
  const isDecided = useRef(false);
  const load = async (signal: AbortSignal) => {
    const outcome = await outcomeOf(id, signal);
    isDecided.current = outcome?.status !== "pending";
    return outcome;
  };
  const [outcome, again] = useLoaded(load, [id, isDecided.current || blocks[0]?.height]);
  return (
    <Fetched of={outcome} again={again}>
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
    </Fetched>
  );
}
