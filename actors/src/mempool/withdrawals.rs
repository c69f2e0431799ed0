//! Keeps withdrawn signatures out of the pool. A transaction that does not need a withdrawn
//! endorsement goes on without it: anybody can add one to the transaction of another.

use minidlt_protocol::{
    block::{DecidedBlock, SharedTransaction},
    endorsement::without_withdrawn,
    state::StateReader,
    transaction::{Effect, Refusal, Transaction},
    types::Timestamp,
    withdrawal,
};
use minidlt_services::metrics::count;
use minidlt_storage::fatal;

use super::{Mempool, Source};

/// Reads the withdrawals once for this many admissions. One that is committed meanwhile is not
/// missed: its block reaches [`Mempool::follow_withdrawals`] afterwards.
pub(super) fn prefetch(state: &dyn StateReader, admissions: usize) -> impl StateReader {
    withdrawal::prefetch(state, admissions).unwrap_or_else(|error| fatal::stop(error))
}

impl Mempool {
    pub(super) fn check_not_withdrawn(
        &self,
        transaction: &Transaction,
        state: &dyn StateReader,
    ) -> Result<(), Refusal> {
        let withdrawn = transaction.withdrawn(state, &self.registry);
        withdrawn.unwrap_or_else(|error| fatal::stop(error)).map_or(Ok(()), Err)
    }

    pub(super) fn without_withdrawn(
        &self,
        transaction: SharedTransaction,
        state: &dyn StateReader,
    ) -> SharedTransaction {
        without_withdrawn(transaction, state, &self.registry)
            .unwrap_or_else(|error| fatal::stop(error))
    }

    /// Checks again the waiting transactions that the withdrawals of this block name.
    pub(super) fn follow_withdrawals(&mut self, block: &DecidedBlock, now: Timestamp) {
        let state = &*self.links.reader.state();
        for committed in &block.transactions {
            if let Effect::Withdraw(withdrawal) = &committed.effect
                && self
                    .pool
                    .get(&withdrawal.proposal)
                    .is_some_and(|named| self.check_not_withdrawn(named, state).is_err())
                && let Some(named) = self.pool.remove(&withdrawal.proposal)
                && let Err(reason) =
                    self.admit(self.without_withdrawn(named, state), Source::Peer, now, state)
            {
                count(&self.metrics.submissions_refused, &format!("waiting-{}", reason.kind()));
                // Otherwise the same bytes may be taken again, so they must not count as rejected.
                if matches!(reason, Refusal::Withdrawal(_)) {
                    self.rejections.add(withdrawal.proposal, reason);
                }
            }
        }
    }
}
