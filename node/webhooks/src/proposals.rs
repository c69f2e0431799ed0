//! Announces the proposals that wait for the user's organisation. Also announces how those
//! proposals, and the organisation's own, end.
//!
//! Proposals are not on the ledger. So a node is trusted about who must still sign and how a
//! proposal ended, and a proposal that arrives and ends while the sender is down is missed. The
//! content and the author of a proposal are verified.

use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    slice,
    time::Duration,
};

use minidlt_client_base::{
    ClientError, NodeClient, Session, api::proposals::Proposal, proofs::state, proposals::Review,
    time::now,
};
use minidlt_protocol::{
    registry::{EntryKey, SignerRole, User},
    transaction::Readable,
    types::{Hash, Identity, Name},
};
use minidlt_wire::{Explanation, ProblemKind};
use serde_json::json;
use tokio::time::sleep;

use super::{
    event::{ENDED, Event, PROPOSAL},
    positions::{Bookmark, Positions},
    receiver::Receiver,
    status::Work,
};

/// Limit: the time for the list or for one proposal. A node waits for a change for 20 s.
const ANSWER_TIME: Duration = Duration::from_secs(60);
/// Limit: the least time between two questions for the list.
const PAUSE: Duration = Duration::from_millis(250);
/// Limit: while a receiver does not take a proposal, it is asked so often whether that still waits.
const LOOK_AGAIN: Duration = Duration::from_secs(5);

/// Polls the list of proposals indefinitely, and sends the receiver an event when a proposal begins
/// to wait or has ended.
pub async fn announce(receiver: &Receiver, session: &Session, positions: &Positions) -> Infallible {
    let own = &session.user.identity.organisation;
    let mut changes = None;
    let turn = Cell::new(0);
    loop {
        let list = async || {
            let node = &session.nodes[turn.get() % session.nodes.len()];
            // A lost private record must not hold up the events of other proposals.
            let asked = node.within(ANSWER_TIME, node.accepting_gaps().proposals(changes)).await;
            Ok((asked.inspect_err(|_| turn.set(turn.get() + 1))?, node))
        };
        let (listed, node) = receiver.reporter.insist(Work::Proposals, list).await;
        changes = Some(listed.changes);

        // Only a node of the user's organisation shows private proposals, so any other node stands
        // in for only one round at a time.
        let is_own = |node: &NodeClient| {
            node.identity().is_some_and(|node| node.organisation == *session.user.home())
        };
        let back = session.nodes.iter().position(is_own).filter(|_| !is_own(node));
        back.into_iter().for_each(|at| turn.set(at));
        let mut round = Round {
            receiver,
            session,
            positions,
            node,
            is_stand_in: back.is_some(),
            authors: BTreeMap::new(),
        };

        let ids: BTreeSet<Hash> = listed.proposals.iter().map(|one| one.id).collect();
        let is_watched = |one: &&Proposal| {
            round.wants(ENDED) && (one.author.organisation == *own || waits_for(one, own))
        };
        positions.change(&receiver.name, |bookmark| {
            bookmark.proposals.retain(|id| ids.contains(id));
            bookmark.watched.extend(listed.proposals.iter().filter(is_watched).map(|one| one.id));
        });

        let Bookmark { proposals: announced, watched, .. } = positions.of(&receiver.name);
        // A failed announcement is retried in the next round, and does not hold up the others.
        for id in watched.difference(&ids) {
            if let Err(error) = round.tell_end(id).await {
                receiver
                    .reporter
                    .warn(format!("the end of proposal {id} is not announced yet: {error}"));
            }
        }

        for Proposal { id, .. } in listed
            .proposals
            .iter()
            .filter(|one| !announced.contains(&one.id) && waits_for(one, own))
        {
            if let Err(error) = round.tell_waiting(id).await {
                receiver.reporter.warn(format!("proposal {id} is not announced yet: {error}"));
            }
        }

        sleep(PAUSE).await;
    }
}

/// The work on one list of proposals.
struct Round<'a> {
    receiver: &'a Receiver,
    session: &'a Session,
    positions: &'a Positions,
    node: &'a NodeClient,
    is_stand_in: bool,
    /// A cache of the authors' proven registry entries. Thousands of proposals have few authors.
    authors: BTreeMap<Identity, User>,
}

impl Round<'_> {
    fn wants(&self, kind: &str) -> bool {
        self.receiver.settings.events.iter().any(|one| one.covers(kind))
    }

    async fn fetch(&self, id: &Hash) -> Result<Review, ClientError> {
        self.node
            .within(ANSWER_TIME, Review::fetch(self.node, id, &self.session.user.network))
            .await
    }

    /// Verifies a proposal, and announces that it waits. Stops sending if the proposal ends before
    /// the receiver accepts the event.
    async fn tell_waiting(&mut self, id: &Hash) -> Result<(), ClientError> {
        if !self.wants(PROPOSAL) {
            return Ok(());
        }
        let draft = self.fetch(id).await?.draft;
        let receiver = self.receiver;
        let node = self.node;
        let body = &draft.body;

        if !self.authors.contains_key(&body.author) {
            let author = state::entry_from_any(
                &self.session.nodes,
                &EntryKey::User(body.author.clone()),
                &self.session.user.genesis,
            )
            .await?;
            self.authors.insert(body.author.clone(), author);
        }
        let author = &self.authors[&body.author];
        if author.public_key.verify(&draft.statement(), &draft.signed.signature).is_err() {
            return Err(node.unexpected("a proposal that its author's key has not signed"));
        }
        if body.expires < now() || !author.standing.is_active() {
            return Err(
                node.unexpected("a proposal that has expired, or whose author is not active")
            );
        }

        // The operation has only the root hash of a private record, and none of its content.
        let operation = Readable(&body.operation);
        let data = json!({
            "transaction": id,
            "author": body.author,
            "expires": body.expires,
            "operation": operation,
        });
        let event = Event::new(
            receiver.ledger,
            format!("{id}_proposal"),
            PROPOSAL,
            body.created,
            None,
            data,
        );

        if !receiver.skips(&event.id) {
            tokio::select! {
                () = receiver.send(slice::from_ref(&event)) => {}
                () = ended(node, id) => {
                    receiver.reporter.mend(Work::Sending);
                    // The receiver has not accepted this event, and would not accept one about the
                    // proposal's end either.
                    self.forget(id);
                }
            }
        }
        self.positions.change(&receiver.name, |bookmark| bookmark.proposals.extend([*id]));
        Ok(())
    }

    /// Announces how a proposal ended, and stops watching it.
    async fn tell_end(&self, id: &Hash) -> Result<(), ClientError> {
        let found = match self.fetch(id).await {
            Err(error) if error.is(ProblemKind::NotFound) && self.is_stand_in => return Ok(()),
            Err(error) if error.is(ProblemKind::NotFound) => None,
            found => Some(found?),
        };

        if let Some(Review { proposal, draft, .. }) = found.filter(|_| self.wants(ENDED)) {
            let Some(ending) = proposal.ended else { return Ok(()) };
            let mut data = json!({
                "transaction": id,
                "author": draft.body.author,
                "outcome": ending.outcome,
            });
            // The reason may reveal private content.
            if draft.body.operation.private_records().is_empty() {
                data["reason"] = ending.reason.into();
            }

            let event = Event::new(
                self.receiver.ledger,
                format!("{id}_ended"),
                ENDED,
                ending.time,
                None,
                data,
            );
            if !self.receiver.skips(&event.id) {
                self.receiver.send(slice::from_ref(&event)).await;
            }
        }

        self.forget(id);
        Ok(())
    }

    fn forget(&self, id: &Hash) {
        self.positions.change(&self.receiver.name, |bookmark| {
            bookmark.watched.remove(id);
        });
    }
}

/// Returns once the proposal is no longer pending. This limits how long a proposal that the
/// receiver does not accept holds up the receiver's other events.
async fn ended(node: &NodeClient, id: &Hash) {
    loop {
        sleep(LOOK_AGAIN).await;
        if node
            .within(ANSWER_TIME, node.proposal(id))
            .await
            .is_err_and(|error| error.is(ProblemKind::NotFound))
        {
            return;
        }
    }
}

fn waits_for(proposal: &Proposal, own: &Name) -> bool {
    proposal.refusal.is_none()
        && proposal.policies.iter().any(|needed| asks(&needed.explanation, own))
}

/// Whether the signature of a person of this organisation would help.
fn asks(part: &Explanation, own: &Name) -> bool {
    let is_person = |role| matches!(role, Some(SignerRole::User(_)));
    let names_it = is_person(part.role) && part.organisation.as_ref() == Some(own);
    let lacks_its_vote =
        is_person(part.majority) && part.by.iter().all(|signer| signer.organisation != *own);
    !part.met && (names_it || lacks_its_vote || part.parts.iter().any(|part| asks(part, own)))
}
