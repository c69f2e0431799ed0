//! Announces the proposals that wait for the user's organisation. They are not on the ledger: who is still asked is a node's
//! word, and one that comes and goes while the sender is away is missed. What is proposed, and by whom, is verified.

use std::{cell::Cell, convert::Infallible, slice, time::Duration};

use minidlt_protocol::{
    draft::Draft,
    registry::{EntryKey, SignerRole, User},
    transaction::Readable,
    types::{Hash, Name},
};
use minidlt_wire::Explanation;
use serde_json::json;
use tokio::time::sleep;

use super::{
    event::{Event, PROPOSAL},
    positions::Positions,
    receiver::Receiver,
    status::Work,
};
use crate::{
    api::proposals::Proposal, error::ClientError, proofs::state, session::Session, time::now,
    transport::node::NodeClient,
};

/// Limit: the time for the list or for one proposal. A node waits for a change for 20 s.
const ANSWER_TIME: Duration = Duration::from_secs(60);
/// Limit: the least time between two questions for the list.
const PAUSE: Duration = Duration::from_millis(250);
/// Limit: while a receiver does not take a proposal, it is asked so often whether that still waits.
const LOOK_AGAIN: Duration = Duration::from_secs(5);

pub async fn announce(receiver: &Receiver, session: &Session, positions: &Positions) -> Infallible {
    let (own, mut changes, turn) = (&session.user.identity.organisation, None, Cell::new(0));
    loop {
        let list = async || {
            let node = &session.nodes[turn.get() % session.nodes.len()];
            let asked = node.within(ANSWER_TIME, node.proposals(changes)).await;
            Ok((asked.inspect_err(|_| turn.set(turn.get() + 1))?, node))
        };
        let (listed, node) = receiver.reporter.insist(Work::Proposals, list).await;
        changes = Some(listed.changes);
        let is_listed = |id: &Hash| listed.proposals.iter().any(|one| one.id == *id);
        positions.change(&receiver.name, |bookmark| bookmark.proposals.retain(is_listed));
        let announced = positions.of(&receiver.name).proposals;
        for proposal in listed.proposals.iter().filter(|one| !announced.contains(&one.id) && waits_for(one, own)) {
            match event(receiver, session, node, &proposal.id).await {
                // It is tried again in the next round, and holds up no other.
                Err(error) => receiver.reporter.warn(format!("proposal {} is not announced yet: {error}", proposal.id)),
                Ok(event) => {
                    if !receiver.skips(&event.id) {
                        tokio::select! {
                            () = receiver.send(slice::from_ref(&event)) => {}
                            () = ended(node, &proposal.id) => receiver.reporter.mend(Work::Sending),
                        }
                    }
                    positions.change(&receiver.name, |bookmark| bookmark.proposals.extend([proposal.id]));
                }
            }
        }
        sleep(PAUSE).await;
    }
}

/// A proposal that a receiver does not take holds up its other events only as long as it waits.
async fn ended(node: &NodeClient, id: &Hash) {
    loop {
        sleep(LOOK_AGAIN).await;
        let listed = node.within(ANSWER_TIME, node.proposals(None)).await;
        if listed.is_ok_and(|listed| listed.proposals.iter().all(|one| one.id != *id)) {
            return;
        }
    }
}

fn waits_for(proposal: &Proposal, own: &Name) -> bool {
    proposal.refusal.is_none() && proposal.policies.iter().any(|needed| asks(&needed.explanation, own))
}

/// Whether the signature of a person of this organisation would help.
fn asks(part: &Explanation, own: &Name) -> bool {
    let is_person = |role| matches!(role, Some(SignerRole::User(_)));
    let names_it = is_person(part.role) && part.organisation.as_ref() == Some(own);
    let lacks_its_vote = is_person(part.majority) && part.by.iter().all(|signer| signer.organisation != *own);
    !part.met && (names_it || lacks_its_vote || part.parts.iter().any(|part| asks(part, own)))
}

async fn event(receiver: &Receiver, session: &Session, node: &NodeClient, id: &Hash) -> Result<Event, ClientError> {
    let signed = json!(node.within(ANSWER_TIME, node.proposal(id)).await?.transaction);
    let draft = Draft::from_json(signed, &session.user.network).map_err(|error| node.unexpected(&error.to_string()))?;
    let Draft { body, signed, .. } = &draft;
    let author: User = state::entry_from_any(session, &EntryKey::User(body.author.clone())).await?;
    if draft.id != *id || author.public_key.verify(&draft.statement(), &signed.signature).is_err() {
        return Err(node.unexpected("a proposal that its author's key has not signed"));
    }
    if body.expires < now() || !author.standing.is_active() {
        return Err(node.unexpected("a proposal that has expired, or whose author is not active"));
    }
    let operation = Readable(&body.operation);
    let data = json!({ "transaction": id, "author": body.author, "expires": body.expires, "operation": operation });
    Ok(Event::new(receiver.ledger, format!("{id}_proposal"), PROPOSAL, body.created, None, data))
}
