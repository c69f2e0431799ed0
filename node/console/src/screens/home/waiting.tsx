/** The beginning of the person's inbox. */

import { href } from "../../browser/router.js";
import { useInbox, useWaitingSteps } from "../../ledger/inbox.js";
import { proposalPage, useProposalResource } from "../../ledger/proposals.js";
import { Mark, ResourceView } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { InboxLimits, StepItem } from "../inbox/step-item.js";
import { AcceptanceRequest } from "../record-types/acceptance.js";
import { ProposalItem, SHOWN } from "./proposals.js";

/** Limit: how many records are shown at once. */
const PAGE = 8;

/** With `isQuiet`, it is left out while nothing waits. */
export function Waiting({ isQuiet }: { readonly isQuiet: boolean }) {
  const { inbox, count } = useInbox();
  const [asked, again] = useProposalResource((end) => proposalPage({ folder: "asks_you", limit: SHOWN }, end), []);
  const [steps, pager] = usePage(useWaitingSteps(), PAGE);
  const acceptances = inbox.state === "ready" ? (inbox.value.acceptances ?? []) : [];
  const isEmpty = inbox.state === "ready" && !inbox.value.more && acceptances.length === 0;
  if (isQuiet && !count && acceptances.length === 0) return null;
  return (
    <section class="card" aria-label="Waiting for you">
      <div class="row">
        <h2>Waiting for you</h2>
        {count && <Mark tone="warn">{count}</Mark>}
        {count && (
          <a class="small" href={href("inbox")}>
            Work through them
          </a>
        )}
      </div>
      <ResourceView of={asked} again={again}>
        {({ proposals }) =>
          count ? (
            <ul class="items">
              {proposals.map((proposal) => (
                <ProposalItem key={proposal.id} of={proposal} />
              ))}
              {steps.map((step) => (
                <StepItem key={step.id} of={step} />
              ))}
            </ul>
          ) : (
            isEmpty && <p class="quiet">Nothing is waiting for you.</p>
          )
        }
      </ResourceView>
      {pager}
      {acceptances.map((acceptance) => (
        <AcceptanceRequest key={acceptance.name} of={acceptance} />
      ))}
      <InboxLimits />
    </section>
  );
}
