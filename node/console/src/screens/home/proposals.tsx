/** This person's proposals: those that wait, and what came of the last ones. */

import { type api, visible } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { clipped } from "../../formats/json.js";
import { nameOf } from "../../formats/words.js";
import { proposalPage, useProposalResource } from "../../ledger/proposals.js";
import { useSession } from "../../ledger/session.js";
import { ResourceView } from "../../ui/notice.js";
import { Time } from "../../ui/time.js";
import { Member } from "../../ui/values.js";
import { ProposalTitle } from "../inbox/proposal-title.js";
import { State } from "../inbox/state.js";

/** Limit: how many of a folder are shown. */
export const SHOWN = 5;
/** Limit: so many of all that ended last are looked at. */
const ENDED = 200;
const LONGEST_REASON = 140;

export function OwnProposals() {
  const { me } = useSession();
  const [own, again] = useProposalResource(async (signal) => {
    const [waiting, ended] = await Promise.all([
      proposalPage({ folder: "yours", limit: SHOWN }, signal),
      proposalPage({ folder: "ended", limit: ENDED }, signal),
    ]);
    const mine = ended.proposals.filter(({ author }) => nameOf(author) === nameOf(me.identity));
    return { shown: [...mine.slice(0, SHOWN), ...waiting.proposals], isWaiting: waiting.proposals.length > 0 };
  }, []);
  if (own.state === "loading" || (own.state === "ready" && own.value.shown.length === 0)) return null;
  const folder = own.state === "ready" && own.value.isWaiting ? "yours" : "ended";
  return (
    <section class="card" aria-label="Your proposals">
      <div class="head">
        <h2>Your proposals</h2>
        <a class="small" href={href("inbox", folder)}>
          See all
        </a>
      </div>
      <ResourceView of={own} again={again}>
        {({ shown }) => (
          <ul class="items">
            {shown.map((proposal) => (
              <ProposalItem key={proposal.id} of={proposal} />
            ))}
          </ul>
        )}
      </ResourceView>
    </section>
  );
}

export function ProposalItem({ of }: { readonly of: api.WaitingProposal }) {
  const { id, author, created, ended, asks_you, waits_for, refusal } = of;
  const reason =
    (ended?.outcome === "committed" ? "" : ended?.reason) ??
    refusal?.detail ??
    (waits_for && `waiting for ${waits_for}`);
  return (
    <li>
      <div>
        <a href={href("inbox", id)}>
          <ProposalTitle of={of} />
        </a>
        <p class="quiet small">
          <Time ms={ended?.time ?? created} short />
          {(asks_you || reason) && " · "}
          {asks_you ? <Member of={author} /> : <bdi>{visible(clipped(reason, LONGEST_REASON))}</bdi>}
        </p>
      </div>
      <State of={of} />
    </li>
  );
}
