//! The proposals that wait at the nodes for people. All nodes share one list, and holders check a
//! content only when its transaction is submitted.

use std::sync::Arc;

use minidlt_protocol::{
    private::PrivateContent,
    proposals::{Ending, NotKept, Outcome, Proposal, is_final},
    transaction::{Endorsement, open},
    types::{Hash, Identity},
};

use super::{Gateway, Network, signing::Submission};
use crate::error::{Error, Result};

#[derive(Clone)]
pub struct InboxEntry {
    pub proposal: Proposal,
    pub contents: Arc<[PrivateContent]>,
}

impl InboxEntry {
    /// Whether a person sees it, and is asked to sign it.
    pub fn asks(&self, person: &Identity, network: &Network) -> bool {
        self.proposal.is_for(&person.organisation)
            && self.proposal.asks(person, &network.chain.registry)
    }
}

impl Network {
    /// Has a transaction wait at the nodes, or adds its endorsements to the one that does.
    pub fn propose(&mut self, submission: &Submission) -> Result<()> {
        self.propose_at(&Gateway::Own, submission)
    }

    pub(crate) fn propose_at(&mut self, gateway: &Gateway, submission: &Submission) -> Result<()> {
        let mut bare = submission.clone();
        let endorsements = std::mem::take(&mut bare.transaction.endorsements);
        let transaction = self.verify_on_arrival(&bare)?;
        self.node_at(gateway, &transaction.author.organisation)?;
        if !self.inbox.contains_key(&bare.id) {
            self.check_effect(&transaction)?;
            let proposal = Proposal::new(transaction, &self.chain.registry).map_err(not_kept)?;
            self.inbox.insert(bare.id, InboxEntry { proposal, contents: bare.contents.into() });
        }
        self.add_endorsements(&bare.id, &endorsements)
    }

    /// Signs a waiting proposal. If nobody else is missing, it is submitted.
    pub fn approve(&mut self, id: &Hash, person: &Identity) -> Result<()> {
        self.node_of(&person.organisation)?;
        let entry = self.inbox.get(id).ok_or_else(|| not_kept(NotKept::Unknown(*id)))?;
        let signature = self
            .keyring
            .of(person, &self.chain.registry)?
            .sign(&entry.proposal.transaction().statement());
        self.add_endorsements(id, &[Endorsement { endorser: person.clone(), signature }])
    }

    fn add_endorsements(&mut self, id: &Hash, endorsements: &[Endorsement]) -> Result<()> {
        let registry = &self.chain.registry;
        let mut entry = self.inbox.get(id).ok_or_else(|| not_kept(NotKept::Unknown(*id)))?.clone();
        let standing = entry.proposal.transaction().not_withdrawn(
            endorsements,
            &*self.chain.state,
            registry,
        )?;
        entry.proposal = self.reviewed(entry.proposal)?.endorsed(&standing, registry)?;
        if let Some(ending) = entry.proposal.ending() {
            let refusal = not_kept(NotKept::Ended(ending.reason.clone()));
            self.inbox.remove(id);
            self.keep_ended(entry);
            return Err(refusal);
        }
        self.inbox.insert(*id, entry.clone());
        if entry.proposal.is_complete() {
            let (transaction, _) = open(entry.proposal.transaction().bytes.as_slice())?;
            self.submit(&Submission { id: *id, transaction, contents: entry.contents.to_vec() })?;
        }
        Ok(())
    }

    /// Brings the list up to date, and takes out the proposals that have ended. Call this before
    /// reading it.
    pub fn review_inbox(&mut self) -> Result<()> {
        for (id, entry) in std::mem::take(&mut self.inbox) {
            let entry = InboxEntry { proposal: self.reviewed(entry.proposal)?, ..entry };
            if entry.proposal.ending().is_none() {
                self.inbox.insert(id, entry);
            } else {
                self.keep_ended(entry);
            }
        }
        Ok(())
    }

    /// Keeps an ended proposal if it was taken back. The others are forgotten at once.
    fn keep_ended(&mut self, entry: InboxEntry) {
        if matches!(entry.proposal.outcome(), Some(Outcome::Withdrawn | Outcome::Replaced)) {
            self.ended.insert(entry.proposal.id(), entry);
        }
    }

    /// What the ledger and the time make of a proposal.
    fn reviewed(&self, mut proposal: Proposal) -> Result<Proposal> {
        let state = &*self.chain.state;
        let registry = &self.chain.registry;
        if let Some((_, result)) = self.chain.transaction(&proposal.id()) {
            let height = state.transactions[&proposal.id()].height;
            return Ok(proposal.committed(height, result, self.now).unwrap_or(proposal));
        }
        proposal = proposal.expired(self.now).unwrap_or(proposal);
        if proposal.is_outdated(registry) {
            proposal = proposal.verified_again(&self.chain.network, registry, self.now);
        }
        proposal = proposal.after_withdrawals(state, registry, self.now)?.unwrap_or(proposal);
        if let Some(waiting) = proposal.waiting()
            && let Some(conflict) = waiting.conflict(state, registry, self.now)?.filter(is_final)
        {
            return Ok(proposal.ended(Ending::new(
                Outcome::Failed,
                self.now,
                conflict.to_string(),
            )));
        }
        Ok(proposal)
    }
}

fn not_kept(cause: NotKept) -> Error {
    match cause {
        NotKept::Refused(refusal) => refusal.into(),
        other => Error::refusal("not-kept", other),
    }
}
