//! Which signatures of a transaction were [withdrawn](crate::withdrawal): in earlier blocks, or
//! earlier in its own.

use std::collections::BTreeMap;

use super::{Effect, Endorsement, Refusal, Transaction};
use crate::{
    registry::Registry,
    withdrawal::{Mark, Withdrawal, WithdrawalRefused, find_mark, voids},
};
use minidlt_core::types::{Hash, Identity};
use minidlt_state::{StateError, StateReader};

impl Transaction {
    /// How this member's signature on it was withdrawn, by the latest state. `None` if it stands.
    pub fn withdrawal_mark(
        &self,
        signer: &Identity,
        reader: &(impl StateReader + ?Sized),
        registry: &Registry,
    ) -> Result<Option<Mark>, StateError> {
        find_mark(&self.id, signer, || self.is_offer_of(signer), reader, registry)
    }

    /// Whether this user is its author, and it only revises one record, with a consent. That need
    /// not list the user's organisation: a wrong row can name other parties. No type is read, so a
    /// change of types revives no offer.
    fn is_offer_of(&self, user: &Identity) -> bool {
        let edits = self.edits().unwrap_or_default();
        let is_offer = match (&edits[..], self.private_records()) {
            ([edit], []) => edit.replaces.is_some() && edit.consent.is_some(),
            ([], [private]) => {
                private.keyed.is_some_and(|keyed| keyed.replaces().is_some())
                    && private.consent.is_some()
            }
            _ => false,
        };
        self.author == *user && is_offer
    }

    /// The refusal for the first of its signatures that the latest state has as withdrawn. A rule
    /// of blocks.
    pub fn withdrawn(
        &self,
        reader: &(impl StateReader + ?Sized),
        registry: &Registry,
    ) -> Result<Option<Refusal>, StateError> {
        for signer in self.signed_by() {
            if self.withdrawal_mark(signer, reader, registry)?.is_some() {
                return Ok(Some(WithdrawalRefused::Withdrawn(signer.clone()).into()));
            }
        }
        Ok(None)
    }

    /// Returns the given endorsements of this transaction, except the withdrawn ones.
    pub fn not_withdrawn(
        &self,
        endorsements: &[Endorsement],
        reader: &(impl StateReader + ?Sized),
        registry: &Registry,
    ) -> Result<Vec<Endorsement>, StateError> {
        let mut left = Vec::new();
        for endorsement in endorsements {
            if self.withdrawal_mark(&endorsement.endorser, reader, registry)?.is_none() {
                left.push(endorsement.clone());
            }
        }
        Ok(left)
    }
}

/// A block's withdrawals so far, each with its author, by the id that they name.
#[derive(Default)]
pub struct BlockWithdrawals(BTreeMap<Hash, Vec<(Withdrawal, Identity)>>);

impl BlockWithdrawals {
    /// Takes the block's next transaction, unless an earlier one withdraws a signature of it.
    pub fn admit(&mut self, next: &Transaction, registry: &Registry) -> Result<(), Refusal> {
        for (withdrawal, author) in self.0.get(&next.id).into_iter().flatten() {
            let is_replaced =
                withdrawal.replaces_offer(author, registry) && next.is_offer_of(&withdrawal.user);
            let void = next.signed_by().find(|signer| voids(author, signer, registry));
            if let Some(signer) = void.or(is_replaced.then_some(&next.author)) {
                return Err(WithdrawalRefused::Withdrawn(signer.clone()).into());
            }
        }
        if let Effect::Withdraw(withdrawal) = &next.effect {
            self.0
                .entry(withdrawal.proposal)
                .or_default()
                .push((Withdrawal::clone(withdrawal), next.author.clone()));
        }
        Ok(())
    }
}
