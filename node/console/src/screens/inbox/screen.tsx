/** What waits for signatures: first what this person is asked to sign, then what this person proposed. */

import type { api } from "minidlt/browser";

import { nameOf } from "../../formats/words.js";
import { useProposals } from "../../ledger/proposals.js";
import { useSession } from "../../ledger/session.js";
import { WithRegistry } from "../../registry/registry.js";
import { Decisions } from "./decisions.js";
import { usePastProposals } from "./past-proposals.js";
import { Proposal } from "./proposal.js";

export function Inbox() {
  const proposals = useProposals();
  return (
    <>
      <div class="head">
        <h1>Inbox</h1>
      </div>
      {proposals ? (
        <WithRegistry>
          <Parts proposals={proposals} />
        </WithRegistry>
      ) : (
        <p class="quiet loading">Loading …</p>
      )}
    </>
  );
}

function Parts({ proposals }: { readonly proposals: readonly api.WaitingProposal[] }) {
  const gone = usePastProposals(proposals);
  const own = nameOf(useSession().me.identity);
  const isOwn = ({ author }: api.WaitingProposal) => nameOf(author) === own;
  const asked = proposals.filter((proposal) => proposal.asks_you);
  const mine = proposals.filter((proposal) => !proposal.asks_you && isOwn(proposal));
  const rest = proposals.filter((proposal) => !proposal.asks_you && !isOwn(proposal));
  return (
    <>
      <Decisions gone={gone} />
      <Part title="Waits for your signature" proposals={asked} none="Nothing waits for your signature." />
      <Part title="Proposed by you" proposals={mine} />
      <Part title="Waits for others" proposals={rest} />
    </>
  );
}

interface PartProps {
  readonly title: string;
  readonly proposals: readonly api.WaitingProposal[];
  /** What to say if there are none. Default: the part is left out. */
  readonly none?: string;
}

function Part({ title, proposals, none }: PartProps) {
  if (proposals.length === 0 && none === undefined) return null;
  return (
    <section class="stack" aria-label={title}>
      <h2>{title}</h2>
      {proposals.length === 0 && <p class="quiet">{none}</p>}
      {proposals.map((proposal) => (
        <Proposal key={proposal.id} proposal={proposal} />
      ))}
    </section>
  );
}
