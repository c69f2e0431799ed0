/** The proposals of a folder, a page at a time. Of those that ask the person, many can be signed or declined at once. */

import type { Folder, api } from "minidlt/browser";
import { useEffect, useState } from "preact/hooks";

import { useInbox } from "../../ledger/inbox.js";
import { INBOX_PAGE } from "../../ledger/prefetch.js";
import { proposalPage, useProposalResource } from "../../ledger/proposals.js";
import { get } from "../../ledger/requests.js";
import { Action } from "../../ui/action.js";
import { GapNotice } from "../../ui/gap-notice.js";
import { ResourceView } from "../../ui/notice.js";
import { type Report, ReportNotice, Review } from "./review.js";
import { ProposalTable, type Selection } from "./table.js";

export const FOLDERS: Readonly<Record<Folder, { readonly title: string; readonly none: string }>> = {
  asks_you: { title: "Waiting for you", none: "Nothing is waiting for your signature." },
  yours: { title: "Proposed by you", none: "You have no pending proposals." },
  others: { title: "Waiting for others", none: "There are no other pending proposals." },
  ended: { title: "Ended", none: "No proposals have ended recently." },
};

/** Limit: most proposals that “Select all” takes: the oldest. */
const MAX_SELECTED = 1000;

/** Where a page begins. */
export interface Place {
  readonly after: string;
  /** How many came before it when the person turned to it. */
  readonly first: number;
}

interface FolderProps extends Selection {
  readonly folder: Folder;
  /** Of the pages from the second to the one that is shown. */
  readonly places: readonly Place[];
  readonly turn: (places: readonly Place[]) => void;
}

export function FolderView({ folder, places, turn, selected, select }: FolderProps) {
  const place = places.at(-1);
  const hasSteps = useInbox().count !== "" && folder === "asks_you";
  const [page, again] = useProposalResource(
    async (signal) => {
      const after = place ? `&after=${encodeURIComponent(place.after)}` : "";
      const path = `/v1/proposals?folder=${folder}&limit=${INBOX_PAGE}${after}&complete=false`;
      return { ...(await get<api.WaitingProposals>(path, signal)), of: place };
    },
    [place],
  );
  const isGone = page.state === "ready" && page.value.of === place && page.value.proposals.length === 0;
  useEffect(() => {
    if (isGone && place) turn([]);
  }, [isGone, place]);
  const [report, setReport] = useState<Report>();
  const selection = folder === "asks_you" ? { selected, select } : undefined;
  return (
    <section class="stack" aria-label={FOLDERS[folder].title}>
      {report && <ReportNotice of={report} />}
      {page.state === "ready" && <GapNotice of={page.value.gaps} subject="This folder" />}
      <ResourceView of={page} again={again}>
        {({ proposals, counts, next, of }) => {
          const [first, count] = [of?.first ?? 0, counts[folder]];
          const end = first + proposals.length;
          return (
            <>
              {proposals.length === 0 ? (
                !hasSteps && <p class="quiet">{FOLDERS[folder].none}</p>
              ) : (
                <div class="card">
                  <ProposalTable proposals={proposals} isEnded={folder === "ended"} selection={selection} />
                  {(of ?? next) && (
                    <div class="row">
                      <button disabled={!place} onClick={() => turn(places.slice(0, -1))}>
                        Previous
                      </button>
                      <span class="quiet small" role="status">
                        {(first + 1).toLocaleString()} to {end.toLocaleString()} of {count.toLocaleString()}
                      </span>
                      <button
                        disabled={!next}
                        onClick={() => next && of === place && turn([...places, { after: next, first: end }])}
                      >
                        Next
                      </button>
                    </div>
                  )}
                </div>
              )}
            </>
          );
        }}
      </ResourceView>
      {selection && (
        <Choice {...selection} count={page.state === "ready" ? page.value.counts.asks_you : 0} report={setReport} />
      )}
    </section>
  );
}

interface ChoiceProps extends Selection {
  readonly count: number;
  readonly report: (report: Report) => void;
}

/** What can be done with those that are selected. */
function Choice({ selected, select, count, report }: ChoiceProps) {
  const [review, setReview] = useState<{ readonly ids: readonly string[]; readonly verb: Report["verb"] }>();
  // Those of this moment: what comes later is not selected.
  const selectAll = async () => {
    const { proposals } = await proposalPage({ folder: "asks_you", limit: MAX_SELECTED });
    select(new Set(proposals.map(({ id }) => id)));
  };
  const opener = (verb: Report["verb"]) => ({
    disabled: selected.size === 0,
    onClick: () => setReview({ ids: [...selected], verb }),
  });
  return (
    <>
      {count > 0 && (
        <div class="selection row">
          <span role="status">{selected.size.toLocaleString()} selected</span>
          <Action class="plain" run={selectAll}>
            Select {count > MAX_SELECTED ? "the first" : "all"} {Math.min(count, MAX_SELECTED).toLocaleString()}
          </Action>
          <button class="plain" disabled={selected.size === 0} onClick={() => select(new Set())}>
            Select none
          </button>
          <span class="row">
            <button class="main" {...opener("sign")}>
              Read and sign
            </button>
            <button {...opener("decline")}>Decline</button>
          </span>
        </div>
      )}
      {review && (
        <Review
          {...review}
          end={(done) => {
            setReview(undefined);
            if (done === undefined) return;
            select(new Set());
            report(done);
          }}
        />
      )}
    </>
  );
}
