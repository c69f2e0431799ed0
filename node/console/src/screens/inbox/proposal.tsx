/** One proposal: what it does, who signed it, what was said, and what this person can do. */

import { type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { withContents } from "../../formats/operation.js";
import { nameOf } from "../../formats/words.js";
import { useProposalResource } from "../../ledger/proposals.js";
import { get } from "../../ledger/requests.js";
import { type Session, hasRole, useSession } from "../../ledger/session.js";
import { DraftView } from "../../operations/draft-view.js";
import { EditedRecords } from "../../operations/edited-records.js";
import { usePrivateTitle } from "../../operations/use-title.js";
import { SignaturesTree } from "../../registry/policy-tree.js";
import { WithRegistry } from "../../registry/registry.js";
import { useSigning } from "../../signing/provider.js";
import { ResourceView, Notice } from "../../ui/notice.js";
import { Time } from "../../ui/time.js";
import { Member, TransactionLink } from "../../ui/values.js";
import { Conversation, NoteDialog } from "./conversation.js";
import { Correction, isCorrectable } from "./correction.js";
import { Differences } from "./differences.js";
import { State } from "./state.js";
import { useDraft } from "./use-draft.js";

export function Proposal({ id }: { readonly id: string }) {
  const path = `/v1/proposals/${encodeURIComponent(id)}?ended=true`;
  const [proposal, again] = useProposalResource((signal) => get<api.WholeProposal>(path, signal), [id]);
  return (
    <ResourceView of={proposal} again={again}>
      {(proposal) => <Card proposal={proposal} />}
    </ResourceView>
  );
}

function Card({ proposal }: { readonly proposal: api.WaitingProposal }) {
  const { id, author, created, expires, ended, replaces, notes = [] } = proposal;
  const policies = proposal.policies.filter((policy) => !isOfPeers(policy));
  const [loaded, again] = useDraft(id);
  const draft = loaded.state === "ready" ? loaded.value : undefined;
  const title = usePrivateTitle(draft?.operation, draft?.record) ?? "Proposal";
  const [isCorrecting, setCorrecting] = useState(false);
  if (isCorrecting && draft) return <Correction of={draft} close={() => setCorrecting(false)} />;
  const canCorrect = draft !== undefined && isCorrectable(draft);
  return (
    <article class="card" aria-label={title} data-id={id}>
      <div class="head">
        <h2>{title}</h2>
        <State of={proposal} />
      </div>
      <p class="quiet">
        Proposed by <Member of={author} /> on <Time ms={created} />.{" "}
        {!ended && (
          <>
            It can be signed until <Time ms={expires} />.
          </>
        )}
      </p>
      <Standing of={proposal} />
      <ResourceView of={loaded} again={again}>
        {(draft) => (
          <div class="proposed">
            {replaces && <Differences before={replaces} after={draft} />}
            <DraftView draft={draft} isSettled={proposal.complete || Boolean(ended)} />
            <EditedRecords of={withContents(draft, draft.record)} isCommitted={ended?.outcome === "committed"} />
          </div>
        )}
      </ResourceView>
      {policies.length > 0 && (
        <WithRegistry>
          <div class="stack">
            <h3>Required signatures</h3>
            {policies.map((policy) => (
              <SignaturesTree key={policy.policy} explained={policy} />
            ))}
          </div>
        </WithRegistry>
      )}
      <Conversation notes={notes} />
      {draft && <Actions proposal={proposal} title={title} correct={canCorrect && (() => setCorrecting(true))} />}
    </article>
  );
}

/** Peers sign by themselves, after the people. Until then they would look as if they were missing. */
function isOfPeers({ role, majority, parts = [] }: api.Explanation): boolean {
  return parts.length > 0 ? parts.every(isOfPeers) : (role ?? majority) === "peer";
}

/** Whom it waits for, or why it waits no more. */
function Standing({ of: { id, ended, complete, refusal, waits_for, notes } }: { readonly of: api.WaitingProposal }) {
  if (ended?.outcome === "committed") {
    return (
      <Notice tone="good">
        Everybody has signed, and it was committed by transaction <TransactionLink id={id} />.
      </Notice>
    );
  }
  if (ended) {
    const replacement = notes?.find(({ note }) => note.replacement)?.note.replacement;
    return (
      <Notice tone="warn">
        It ended on <Time ms={ended.time} />: <bdi>{visible(ended.reason)}</bdi>.{" "}
        {replacement && <a href={href("inbox", replacement)}>See the corrected one</a>}
      </Notice>
    );
  }
  if (refusal) return <Notice tone="bad">It would be refused: {refusal.detail}</Notice>;
  if (complete) return <Notice>Everybody has signed. It will be committed automatically.</Notice>;
  return <Notice>Waiting for {waits_for}.</Notice>;
}

interface ActionsProps {
  readonly proposal: api.WaitingProposal;
  readonly title: string;
  readonly correct: false | (() => void);
}

function Actions({ proposal, title, correct }: ActionsProps) {
  const session = useSession();
  const sign = useSigning();
  const [asked, ask] = useState<"decline" | "remark">();
  const { id, author, endorsers, asks_you, ended, notes = [] } = proposal;
  const isOwn = nameOf(author) === nameOf(session.me.identity);
  const isDone = ended?.outcome === "committed" || notes.some(({ note }) => note.kind === "replace");
  // A decline does not void the signatures.
  const isOpen = !ended || ended.outcome === "declined";
  const user = isOpen && [author, ...endorsers].find((one) => mayWithdraw(session, one));
  return (
    <>
      <div class="row">
        {asks_you && (
          <button class="main" onClick={() => void sign({ what: { proposal: id } })}>
            Read and sign
          </button>
        )}
        {asks_you && <button onClick={() => ask("decline")}>Decline</button>}
        {isOwn && !isDone && correct && <button onClick={correct}>Correct</button>}
        <button onClick={() => ask("remark")}>Add a comment</button>
        {user && (
          <button onClick={() => void sign({ what: { withdraw: { proposal: id, user } } })}>
            {user === author ? "Withdraw" : "Withdraw the signature"}
          </button>
        )}
      </div>
      {asked && <NoteDialog kind={asked} id={id} title={title} close={() => ask(undefined)} />}
    </>
  );
}

/** The signer may, and admins of the signer's organisation. */
function mayWithdraw(session: Session, signer: api.Identity): boolean {
  const { identity } = session.me;
  if (signer.organisation !== identity.organisation) return false;
  return signer.name === identity.name || hasRole(session, "admin");
}
