//! Takes proposals, endorsements, notes and withdrawals, from users and from other nodes.
//!
//! A waiting proposal is kept only when its content and all its attachments are here. So the people
//! asked to sign can read them, and a node that announces the proposal can supply them.

use std::sync::Arc;

use minidlt_logic::{
    intake::{Intake, checked_for},
    stores::VaultStore as _,
};
use minidlt_protocol::{
    block::SharedTransaction,
    private::{ContentId, PrivateContents, PrivateRefused},
    proposals::{Ending, NotKept, Outcome, Proposal, ProposalCopy, SignedNote},
    transaction::{Endorsement, Refusal, SignedTransaction, Transaction, open},
    types::{Hash, Identity, Name},
    withdrawal::WithdrawalRefused,
};

use super::{Inbox, sure};
use crate::cpu_shares::Payer;

/// The user who sends a proposal to the API, not always its author.
#[derive(Debug, Clone)]
pub struct Proposer {
    pub identity: Identity,
    pub may_read_private: bool,
}

impl Inbox {
    /// Takes a proposal from a user, or endorsements for a known one. `bare` is the transaction
    /// without its endorsements.
    pub fn propose(
        &self,
        by: &Proposer,
        (bare, endorsements): (SharedTransaction, &[Endorsement]),
        content: Option<PrivateContents>,
    ) -> Result<Arc<Proposal>, NotKept> {
        let registry = self.members.registry();
        let known = self.store.get(&bare.id);
        let new = known.as_deref().cloned().map_or_else(|| Proposal::new(bare, &registry), Ok)?;

        match new.transaction().private_records().first() {
            // This needs read access, because a refusal can reveal whether a key has a tag (its
            // keyed hash on the ledger), and what the previous revision contains.
            Some(private) if private.keyed.is_some() || by.identity != new.transaction().author => {
                let is_other_tenant = !new.is_for(&by.identity.organisation)
                    && !self.contents_of(new.transaction()).is_empty();
                (by.may_read_private && !is_other_tenant)
                    .then_some(())
                    .ok_or_else(|| NotKept::NoReader(by.identity.clone()))?;
            }
            None if content.is_some() => {
                return Err(Refusal::Malformed(
                    "it holds no private record, and came with a content".into(),
                )
                .into());
            }
            _ => {}
        }

        self.check_endorsements(new.transaction(), endorsements)?;
        let own =
            endorsements.iter().map(|one| &one.endorser).find(|endorser| **endorser == by.identity);
        for signer in known.is_none().then_some(&new.transaction().author).into_iter().chain(own) {
            if sure(new.transaction().withdrawal_mark(signer, &*self.ledger.state(), &registry))
                .is_some()
            {
                return Err(Refusal::from(WithdrawalRefused::Withdrawn(signer.clone())).into());
            }
        }

        if known.is_none() {
            self.store.now().check_privacy(&new)?;
            self.conflict(&new).map_or(Ok(()), Err)?;
            self.hold(&new, content, &by.identity.organisation, Payer::direct)?;
        }

        self.store.update(&new.id(), self.now(), |known| {
            let endorsed = self.endorsed(known.map_or(&new, |known| known), endorsements)?;
            match endorsed.ending() {
                Some(ending) => Err(NotKept::Ended(ending.reason.clone())),
                None => Ok(endorsed),
            }
        })
    }

    /// Adds endorsements. Withdrawn ones, old or new, must not take the place of others.
    fn endorsed(
        &self,
        known: &Proposal,
        endorsements: &[Endorsement],
    ) -> Result<Proposal, Refusal> {
        let registry = self.members.registry();
        let left =
            sure(known.transaction().not_withdrawn(endorsements, &*self.ledger.state(), &registry));
        self.after_withdrawals(known).as_ref().unwrap_or(known).endorsed(&left, &registry)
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
        Transaction::parse((&endorsed).into(), &self.network)?
            .verify_all_signatures(&self.members.registry())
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
    ) -> Result<(), NotKept> {
        let mut full = None;
        loop {
            match self.merge_whole((id, from), (bare.clone(), endorsements), &copy) {
                // A note from someone whose quota is full must not hold up the proposals of others.
                Err(NotKept::Full(quota))
                    if copy.notes.iter().any(|one| quota.includes(&one.note.by)) =>
                {
                    copy.notes.retain(|one| !quota.includes(&one.note.by));
                    full = Some(NotKept::Full(quota));
                }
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
    ) -> Result<(), NotKept> {
        let registry = self.members.registry();
        let now = self.now();

        let mut left_out = None;
        let mut merged = |known: &Proposal| {
            let mut merged = self.endorsed(known, endorsements)?;
            for note in &copy.notes {
                match merged.noted(note, (&self.network, &self.me.organisation), &registry, now) {
                    Ok(noted) => merged = noted,
                    Err(refusal) => drop(left_out.get_or_insert(refusal)),
                }
            }

            if copy.declined && merged.can_be_stopped_by(from, &registry) {
                merged = merged.ended(Ending::new(
                    Outcome::Declined,
                    now,
                    format!("declined, as a node of {from} says"),
                ));
            }
            Ok::<_, NotKept>(merged)
        };

        let new = match bare {
            None => None,
            Some(bare) => {
                let new = merged(&Proposal::new(bare, &registry)?)?;
                let new = self
                    .conflict(&new)
                    .map_or_else(|| new.clone(), |conflict| self.failed(&new, conflict));
                let is_needed = self.store.now().needs_content(&new, now);
                // A proposal that has ended is worth keeping without its content, unless this node
                // serves none of its holders.
                let is_optional =
                    new.ending().is_some() && new.is_for(registry.tenants(&self.me.organisation));
                if is_needed || !is_optional {
                    self.hold(&new, copy.content.clone(), from, Payer::relayed)
                        .or_else(|error| if is_optional { Ok(()) } else { Err(error) })?;
                }
                Some(new)
            }
        };

        self.store.update(id, now, |known| match known {
            Some(known) => merged(known),
            None => new.ok_or(NotKept::Unknown(*id)),
        })?;
        left_out.map_or(Ok(()), |refusal| Err(refusal.into()))
    }

    /// Checks and keeps the contents of a new proposal, if it has any. Refuses it as long as
    /// attachments are missing.
    fn hold(
        &self,
        proposal: &Proposal,
        content: Option<PrivateContents>,
        from: &Name,
        payer: fn(&Name) -> Payer,
    ) -> Result<(), NotKept> {
        let transaction = proposal.transaction();
        let vault = &self.vault;
        let own = &self.me.organisation;
        let refused = |refusal: PrivateRefused| Err(NotKept::Refused(refusal.into()));

        let ids = self.contents_of(transaction);
        if ids.is_empty() {
            return if proposal.is_for(own) {
                Ok(())
            } else {
                refused(PrivateRefused::Gateway(self.me.clone()))
            };
        }

        self.store.now().check_room(proposal, self.now())?;
        let node = &self.node();
        let budget = &self.members.cpu_shares().budget(payer(from), &node.registry);
        let intake = Intake { node, budget };
        let contents = sure(intake.find(transaction, content)).ok_or(NotKept::NoContent)?;
        let holders = checked_for(from, transaction, node.tenants());
        let new = sure(intake.check(holders, transaction, contents))?;

        let full = sure(vault.keep_proposed(&new, self.now()));
        sure(intake.complete(transaction, &full))?;
        if let Some(holders) = proposal.holders() {
            ids.iter()
                .for_each(|id| sure(vault.offer_attachments(id, holders, transaction.expires)));
        }
        Ok(())
    }

    /// The contents of a transaction that this node keeps.
    pub fn contents_of(&self, transaction: &Transaction) -> Vec<ContentId> {
        transaction.contents_for(self.members.registry().tenants(&self.me.organisation))
    }

    /// Takes a note from a user.
    pub fn add_note(&self, id: &Hash, note: &SignedNote) -> Result<Arc<Proposal>, NotKept> {
        let registry = self.members.registry();
        let now = self.now();
        self.change(id, |known| {
            let current = self.after_withdrawals(known);
            let known = current.as_ref().unwrap_or(known);
            known.check_new_note(note, &registry)?;
            note.note
                .replacement
                .iter()
                .try_for_each(|new| self.store.now().check_replacement(known, new))?;
            Ok(known.noted(note, (&self.network, &self.me.organisation), &registry, now)?)
        })
    }

    /// Withdraws a proposal, and discards its content unless that is still needed. The caller must
    /// have checked that the request comes from the author's organisation.
    pub fn withdraw(&self, id: &Hash) -> Result<(), NotKept> {
        let withdrawn = self.change(id, |known| known.withdrawn(self.now()))?;
        self.discard_content(&withdrawn, self.now());
        Ok(())
    }

    /// Returns a copy of a proposal with only the parts that a node of `organisation` may have.
    pub fn copy_for(&self, id: &Hash, organisation: &Name) -> Option<ProposalCopy> {
        let registry = self.members.registry();
        let tenants = registry.tenants(organisation);
        let is_given = |one: &Arc<Proposal>| {
            one.is_told_to(tenants) && one.digest_for(tenants).endorsers.is_some()
        };
        let proposal = self.store.get(id).filter(is_given)?;

        let transaction = proposal.transaction();
        let declined = matches!(proposal.outcome(), Some(Outcome::Declined | Outcome::Replaced));
        let holders = proposal.holders().filter(|_| declined || proposal.ending().is_none());
        let content =
            holders.and_then(|_| sure(self.vault.get_all(&transaction.contents_for(tenants))));
        let notes = proposal.notes_for(tenants).cloned().collect();
        Some(ProposalCopy { transaction: transaction.bytes.clone(), notes, content, declined })
    }
}
