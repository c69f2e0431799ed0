//! Which signatures of a transaction were [withdrawn](crate::withdrawal): in earlier blocks, or earlier in its own.

use std::collections::BTreeMap;

use super::{Effect, Endorsement, Refusal, Transaction};
use crate::{
    registry::Registry,
    withdrawal::{WithdrawalRefused, mark_of, voids},
};
use minidlt_core::types::{Hash, Identity};
use minidlt_state::{StateError, StateReader};

impl Transaction {
    /// The refusal for the first of its signatures that the latest state has as withdrawn. A rule of blocks.
    pub fn withdrawn(
        &self,
        reader: &(impl StateReader + ?Sized),
        registry: &Registry,
    ) -> Result<Option<Refusal>, StateError> {
        for signer in self.signed_by() {
            if mark_of(&self.id, signer, reader, registry)?.is_some() {
                return Ok(Some(WithdrawalRefused::Withdrawn(signer.clone()).into()));
            }
        }
        Ok(None)
    }

    /// Those of these endorsements of it that are not withdrawn.
    pub fn not_withdrawn(
        &self,
        endorsements: &[Endorsement],
        reader: &(impl StateReader + ?Sized),
        registry: &Registry,
    ) -> Result<Vec<Endorsement>, StateError> {
        let mut left = Vec::new();
        for endorsement in endorsements {
            if mark_of(&self.id, &endorsement.endorser, reader, registry)?.is_none() {
                left.push(endorsement.clone());
            }
        }
        Ok(left)
    }
}

/// The authors of a block's withdrawals so far, by the id that they name.
#[derive(Default)]
pub struct BlockWithdrawals(BTreeMap<Hash, Vec<Identity>>);

impl BlockWithdrawals {
    /// Takes the block's next transaction, unless an earlier one withdraws a signature of it.
    pub fn admit(&mut self, next: &Transaction, registry: &Registry) -> Result<(), Refusal> {
        for author in self.0.get(&next.id).into_iter().flatten() {
            if let Some(signer) = next.signed_by().find(|signer| voids(author, signer, registry)) {
                return Err(WithdrawalRefused::Withdrawn(signer.clone()).into());
            }
        }
        if let Effect::Withdraw(withdrawal) = &next.effect {
            self.0.entry(withdrawal.proposal).or_default().push(next.author.clone());
        }
        Ok(())
    }
}
