import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { type Session, hasRole, useSession } from "../../ledger/session.js";
import { Comparison } from "../../operations/comparison.js";
import { useTitle } from "../../operations/use-title.js";
import { SignaturesTree } from "../../registry/policy-tree.js";
import { useSigning } from "../../signing/provider.js";
import { asError, useResource } from "../../ui/load.js";
import { ResourceView, Mark, Notice } from "../../ui/notice.js";
import { Question } from "../../ui/question.js";
import { Time } from "../../ui/time.js";
import { Member } from "../../ui/values.js";
import "./proposal.css";

/** One proposal: what it changes, who signed it, and what this person can do. */
export function Proposal({ proposal }: { readonly proposal: api.WaitingProposal }) {
  const { id, author, expires } = proposal;
  const { operation, whole, again, want } = useOperation(proposal);
  const title = useTitle(operation) ?? "A large change";
  return (
    <article class="card" aria-label={title} data-id={id}>
      <div class="head">
        <h3>{title}</h3>
        <State of={proposal} />
      </div>
      <p class="quiet">
        Proposed by <Member of={author} />. It can be signed until <Time ms={expires} />.
      </p>
      {operation ? (
        <div class="proposed">
          <Comparison operation={operation} isComplete={proposal.complete} />
        </div>
      ) : (
        <ResourceView of={whole} again={again}>
          {() => null}
        </ResourceView>
      )}
      {!operation && want && (
        <div>
          <button onClick={want}>Show what it does</button>
        </div>
      )}
      <div class="stack">
        <h4>Signatures that it needs</h4>
        {proposal.policies.map((policy) => (
          <SignaturesTree key={policy.policy} explained={policy} />
        ))}
      </div>
      <Actions proposal={proposal} />
    </article>
  );
}

function State({ of: { asks_you, complete, refusal } }: { readonly of: api.WaitingProposal }) {
  if (refusal) return <Mark tone="bad">refused</Mark>;
  if (complete) return <Mark tone="good">everybody has signed</Mark>;
  return asks_you ? <Mark tone="warn">needs your signature</Mark> : <Mark>waits for others</Mark>;
}

/** What it does. Lists leave that out of large proposals; then it is fetched, at once for whom is asked to sign it. */
function useOperation({ id, operation, asks_you }: api.WaitingProposal) {
  const { ledger } = useSession();
  const [isWanted, setWanted] = useState(asks_you);
  const isFetched = operation === null && isWanted;
  const [whole, again] = useResource(async () => (isFetched ? ledger.proposal(id) : undefined), [id, isFetched]);
  const fetched = whole.state === "ready" ? whole.value?.operation : undefined;
  return { operation: operation ?? fetched, whole, again, want: isWanted ? undefined : () => setWanted(true) };
}

function Actions({ proposal }: { readonly proposal: api.WaitingProposal }) {
  const session = useSession();
  const sign = useSigning();
  const [isAsking, setAsking] = useState(false);
  const [error, setError] = useState<Error>();
  const { id, asks_you, complete, refusal } = proposal;
  const withdraw = () => session.ledger.withdraw(id).catch((error: unknown) => setError(asError(error)));
  return (
    <>
      {complete && !refusal && <Notice>Everybody has signed. The nodes commit it now, by themselves.</Notice>}
      {refusal && <Notice tone="bad">It would be refused: {refusal.detail}</Notice>}
      {error && <Notice tone="bad">{error.message}</Notice>}
      <div class="row">
        {asks_you && (
          <button class="main" onClick={() => void sign({ what: { proposal: id } })}>
            Read and sign
          </button>
        )}
        {mayWithdraw(session, proposal) && <button onClick={() => setAsking(true)}>Withdraw</button>}
      </div>
      {isAsking && (
        <Question
          title="Withdraw this proposal?"
          text="It leaves all inboxes, and nobody can sign it any more."
          button="Withdraw"
          isGrave
          answer={(isYes) => {
            setAsking(false);
            if (isYes) void withdraw();
          }}
        />
      )}
    </>
  );
}

/** Its author may, and admins of the author's organisation. */
function mayWithdraw(session: Session, { author }: api.WaitingProposal): boolean {
  const { identity } = session.me;
  if (author.organisation !== identity.organisation) return false;
  return author.name === identity.name || hasRole(session, "admin");
}
