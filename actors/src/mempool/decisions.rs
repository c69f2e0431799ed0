//! Transactions that wait for a keeper, and the decisions with which they leave the pool.

use actix::{Handler, MessageResult};
use minidlt_protocol::{
    decision::KeeperEntry,
    types::{Name, Timestamp},
};
use minidlt_services::messages::mempool::{ListUndecided, MAX_LISTED_UNDECIDED};
use minidlt_storage::fatal;
use tokio::sync::watch;

use super::Mempool;

impl Mempool {
    /// Changes when a transaction that this node's organisation is to decide arrives or leaves.
    pub fn undecided(&self) -> watch::Receiver<()> {
        self.undecided.subscribe()
    }

    /// Tells the pool what the next decision of a keeper must follow.
    pub(super) fn follow_keeper(&mut self, keeper: &Name) {
        let entry = KeeperEntry::read(&*self.links.reader.state(), keeper).unwrap_or_else(|error| fatal::stop(error));
        self.pool.set_follows(keeper.clone(), entry.last);
    }

    /// Drops the decisions that a block has made stale.
    pub(super) fn follow_decisions(&mut self, now: Timestamp) {
        self.pool.deciding().iter().for_each(|keeper| self.follow_keeper(keeper));
        self.pool.drop_stale_decisions(now);
        if self.pool.undecided().next().is_some() {
            self.undecided.send_replace(());
        }
    }
}

impl Handler<ListUndecided> for Mempool {
    type Result = MessageResult<ListUndecided>;

    fn handle(&mut self, ListUndecided { holder }: ListUndecided, _: &mut Self::Context) -> Self::Result {
        let held = self
            .pool
            .undecided()
            .filter(|one| one.holders().is_some_and(|holders| self.registry.tenants(&holder).contains_any(holders)));
        // What waits for an absent keeper must not hide the rest.
        let (own, others): (Vec<_>, Vec<_>) = held.partition(|one| one.keeper(&self.registry) == Some(&holder));
        MessageResult(own.into_iter().chain(others).take(MAX_LISTED_UNDECIDED).cloned().collect())
    }
}
