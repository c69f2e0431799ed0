//! Takes proposals, endorsements, notes and withdrawals, from users and from other nodes.
//!
//! A waiting proposal is kept only when its content and all its attachments are here. So the people
//! asked to sign can read them, and a node that announces the proposal can supply them.

use std::sync::Arc;

use minidlt_protocol::{
    block::SharedTransaction,
    limits::MAX_PROPOSED_BYTES,
    private::{PrivateContents, PrivateRefused},
    proposals::{Ending, NotKept, NoteRefused, Outcome, Proposal, ProposalCopy, SignedNote},
    transaction::{Endorsement, Refusal, SignedTransaction, Transaction, open},
    types::{Hash, Identity, Name},
    withdrawal::WithdrawalRefused,
};

use super::inbox::{Inbox, InboxError, Result};
use crate::{
    LocalNode,
    intake::{Budget, Intake, checked_for},
};

/// The user who sends a proposal to the API, not always its author.
#[derive(Debug, Clone)]
pub struct Proposer {
    pub identity: Identity,
    pub may_read_private: bool,
}

impl Inbox<'_> {
    /// Takes a proposal from a user, or endorsements for a known one. `bare` is the transaction
    /// without its endorsements.
    pub fn propose(
        &self,
        by: &Proposer,
        (bare, endorsements): (SharedTransaction, &[Endorsement]),
        content: Option<PrivateContents>,
        budget: &Budget<'_>,
    ) -> Result<Arc<Proposal>> {
        let LocalNode { state, registry, .. } = &self.node;
        let known = self.store.get(&bare.id);
        let new = known.as_deref().cloned().map_or_else(|| Proposal::new(bare, registry), Ok)?;
        let transaction = new.transaction();

        self.check_proposer(by, &new)?;
        if content.is_some() && new.private().is_none() {
            let why = "it holds no private record, and came with a content";
            return Err(Refusal::Malformed(why.into()).into());
        }

        self.check_endorsements(transaction, endorsements)?;
        let own =
            endorsements.iter().map(|one| &one.endorser).find(|endorser| **endorser == by.identity);
        for signer in known.is_none().then_some(&transaction.author).into_iter().chain(own) {
            if transaction.withdrawal_mark(signer, &**state, registry)?.is_some() {
                return Err(Refusal::from(WithdrawalRefused::Withdrawn(signer.clone())).into());
            }
        }

        if known.is_none() {
            self.store.now().check_privacy(&new)?;
            self.conflict(&new)?.map_or(Ok(()), Err)?;
            self.hold(&new, content, &by.identity.organisation, budget)?;
        }

        self.update(&new.id(), |known| {
            let endorsed = self.endorsed(known.map_or(&new, |known| known), endorsements)?;
            match endorsed.ending() {
                Some(ending) => Err(NotKept::Ended(ending.reason.clone()).into()),
                None => Ok(endorsed),
            }
        })
    }

    /// A private proposal needs read access, because a refusal can reveal whether a key has a tag
    /// (its keyed hash on the ledger), and what the previous revision contains.
    fn check_proposer(&self, by: &Proposer, proposal: &Proposal) -> Result<(), NotKept> {
        let transaction = proposal.transaction();
        let Some(private) = proposal.private() else { return Ok(()) };
        if private.keyed.is_none() && by.identity == transaction.author {
            return Ok(());
        }

        let is_other_tenant = !proposal.is_for(&by.identity.organisation)
            && !self.node.contents_of(transaction).is_empty();
        if !by.may_read_private || is_other_tenant {
            return Err(NotKept::NoReader(by.identity.clone()));
        }
        Ok(())
    }

    /// Adds endorsements. Withdrawn ones, old or new, must not take the place of others.
    fn endorsed(&self, known: &Proposal, endorsements: &[Endorsement]) -> Result<Proposal> {
        // An older registry would drop a signature that was added with a new key meanwhile.
        let inbox = Self { node: self.node.refreshed(), ..*self };
        let LocalNode { state, registry, .. } = &inbox.node;

        let left = known.transaction().not_withdrawn(endorsements, &**state, registry)?;
        Ok(inbox.after_withdrawals(known)?.as_ref().unwrap_or(known).endorsed(&left, registry)?)
    }

    /// Refuses invalid endorsements, so that the sender learns of them. Known endorsements are
    /// skipped: one may have become invalid because its signer has a new key, which is not the
    /// sender's fault.
    fn check_endorsements(
        &self,
        known: &Transaction,
        endorsements: &[Endorsement],
    ) -> Result<(), Refusal> {
        let new: Vec<_> =
            endorsements.iter().filter(|one| !known.endorsements.contains(one)).cloned().collect();
        if new.is_empty() {
            return Ok(());
        }

        let endorsed = SignedTransaction { endorsements: new, ..open(known.bytes.as_slice())?.0 };
        Transaction::parse((&endorsed).into(), self.network)?
            .verify_all_signatures(&self.node.registry)
            .map(drop)
    }

    /// Merges the copy of a proposal that a node of organisation `from` sent. `bare` is its
    /// transaction without endorsements, or `None` if that is here already. Notes that are invalid
    /// or exceed a quota are left out: the rest is merged, and the error gives the reason.
    pub fn merge(
        &self,
        (id, from): (&Hash, &Name),
        (bare, endorsements): (Option<SharedTransaction>, &[Endorsement]),
        mut copy: ProposalCopy,
        budget: &Budget<'_>,
    ) -> Result<()> {
        let mut full = None;
        loop {
            match self.merge_whole((id, from), (bare.clone(), endorsements), &copy, budget) {
                // A note from someone whose quota is full must not hold up the proposals of others.
                Err(InboxError::NotKept(NotKept::Full(quota)))
                    if copy.notes.iter().any(|one| quota.includes(&one.note.by)) =>
                {
                    copy.notes.retain(|one| !quota.includes(&one.note.by));
                    full = Some(NotKept::Full(quota).into());
                }
                failure @ Err(InboxError::Store(_)) => return failure,
                merged => return full.map_or(merged, Err),
            }
        }
    }

    /// Makes one attempt to merge a copy with all its valid notes.
    fn merge_whole(
        &self,
        (id, from): (&Hash, &Name),
        (bare, endorsements): (Option<SharedTransaction>, &[Endorsement]),
        copy: &ProposalCopy,
        budget: &Budget<'_>,
    ) -> Result<()> {
        let LocalNode { registry, now, .. } = &self.node;

        let mut left_out = None;
        let mut merged = |known: &Proposal| -> Result<Proposal> {
            let mut merged = self.endorsed(known, endorsements)?;
            for note in &copy.notes {
                match self.noted(&merged, note) {
                    Ok(noted) => merged = noted,
                    Err(refusal) => drop(left_out.get_or_insert(refusal)),
                }
            }

            if copy.declined && merged.can_be_stopped_by(from, registry) {
                let reason = format!("declined, as a node of {from} says");
                merged = merged.ended(Ending::new(Outcome::Declined, *now, reason));
            }
            Ok(merged)
        };

        let new = match bare {
            Some(bare) => Some(self.admit_copy(
                merged(&Proposal::new(bare, registry)?)?,
                copy,
                from,
                budget,
            )?),
            None => None,
        };

        self.update(id, |known| match known {
            Some(known) => merged(known),
            None => Ok(new.ok_or(NotKept::Unknown(*id))?),
        })?;
        left_out.map_or(Ok(()), |refusal| Err(NotKept::from(refusal).into()))
    }

    /// Keeps the contents of a copy that is new here. Returns the proposal to store.
    fn admit_copy(
        &self,
        mut new: Proposal,
        copy: &ProposalCopy,
        from: &Name,
        budget: &Budget<'_>,
    ) -> Result<Proposal> {
        if let Some(conflict) = self.conflict(&new)? {
            new = self.failed(&new, conflict);
        }

        // A proposal that has ended is worth keeping without its content, unless this node serves
        // none of its holders.
        let is_optional = new.ending().is_some() && new.is_for(self.node.tenants());
        if is_optional && !self.store.now().needs_content(&new, self.node.now) {
            return Ok(new);
        }

        match self.hold(&new, copy.content.clone(), from, budget) {
            Err(InboxError::NotKept(_)) if is_optional => Ok(new),
            held => held.map(|()| new),
        }
    }

    /// Checks and keeps the contents of a new proposal, if it has any. Refuses it as long as
    /// attachments are missing.
    fn hold(
        &self,
        proposal: &Proposal,
        content: Option<PrivateContents>,
        from: &Name,
        budget: &Budget<'_>,
    ) -> Result<()> {
        let node = &self.node;
        let transaction = proposal.transaction();

        let ids = node.contents_of(transaction);
        if ids.is_empty() && proposal.is_for(node.own()) {
            return Ok(());
        }
        if ids.is_empty() {
            return Err(Refusal::from(PrivateRefused::Gateway(self.me.clone())).into());
        }

        self.store.now().check_room(proposal, node.now)?;
        let intake = Intake { node, budget };
        let contents = intake.find(transaction, content)?.ok_or(NotKept::NoContent)?;
        let holders = checked_for(from, transaction, node.tenants());
        let new = intake.check(holders, transaction, contents)??;

        let full = node.vault.keep_proposed(&new, node.now)?;
        intake.complete(transaction, &full)??;
        if let Some(holders) = proposal.holders() {
            for id in &ids {
                node.vault.offer_attachments(id, holders, transaction.expires)?;
            }
        }
        Ok(())
    }

    /// Takes a note from a user.
    pub fn add_note(&self, id: &Hash, note: &SignedNote) -> Result<Arc<Proposal>> {
        self.change(id, |known| {
            let current = self.after_withdrawals(known)?;
            let known = current.as_ref().unwrap_or(known);

            known.check_new_note(note, &self.node.registry)?;
            if let Some(new) = &note.note.replacement {
                self.store.now().check_replacement(known, new).map_err(NotKept::from)?;
            }
            Ok(self.noted(known, note).map_err(NotKept::from)?)
        })
    }

    fn noted(&self, proposal: &Proposal, note: &SignedNote) -> Result<Proposal, NoteRefused> {
        let node = &self.node;
        proposal.noted(note, (self.network, node.own()), &node.registry, node.now)
    }

    /// Withdraws a proposal, and discards its content unless that is still needed. The caller must
    /// have checked that the request comes from the author's organisation.
    pub fn withdraw(&self, id: &Hash) -> Result<()> {
        let withdrawn = self.change(id, |known| Ok(known.withdrawn(self.node.now)?))?;
        self.discard_content(&withdrawn, self.node.now)
    }

    /// Returns the copies that a node of `organisation` may have, as many as fit into a message.
    pub fn copies_for(&self, ids: &[Hash], organisation: &Name) -> Result<Vec<ProposalCopy>> {
        let mut copies = Vec::new();
        let mut bytes = 0;
        for id in ids {
            let Some(copy) = self.copy_for(id, organisation)? else { continue };
            bytes += copy.size();
            if bytes > MAX_PROPOSED_BYTES && !copies.is_empty() {
                break;
            }
            copies.push(copy);
        }
        Ok(copies)
    }

    /// Returns a copy with only the parts that are for `organisation`.
    fn copy_for(&self, id: &Hash, organisation: &Name) -> Result<Option<ProposalCopy>> {
        let tenants = self.node.registry.tenants(organisation);
        let is_given = |one: &Arc<Proposal>| {
            one.is_told_to(tenants) && one.digest_for(tenants).endorsers.is_some()
        };
        let Some(proposal) = self.store.get(id).filter(is_given) else { return Ok(None) };

        let transaction = proposal.transaction();
        let declined = matches!(proposal.outcome(), Some(Outcome::Declined | Outcome::Replaced));
        let mut content = None;
        if proposal.holders().is_some() && (declined || proposal.ending().is_none()) {
            content = self.node.vault.get_all(&transaction.contents_for(tenants))?;
        }

        let notes = proposal.notes_for(tenants).cloned().collect();
        Ok(Some(ProposalCopy { transaction: transaction.bytes.clone(), notes, content, declined }))
    }
}
