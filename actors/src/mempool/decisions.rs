//! Transactions that wait for a keeper, and the decisions with which they leave the pool.

use actix::{Handler, MessageResult};
use minidlt_logic::custody::undecided;
use minidlt_services::messages::mempool::{ListUndecided, MAX_LISTED_UNDECIDED};
use tokio::sync::watch;

use super::Mempool;

impl Mempool {
    /// Changes when a transaction that this node's organisation is to decide arrives or leaves.
    pub fn undecided(&self) -> watch::Receiver<()> {
        self.undecided.subscribe()
    }
}

impl Handler<ListUndecided> for Mempool {
    type Result = MessageResult<ListUndecided>;

    fn handle(
        &mut self,
        ListUndecided { holder }: ListUndecided,
        _: &mut Self::Context,
    ) -> Self::Result {
        MessageResult(undecided::list(&self.pool, &holder, &self.registry, MAX_LISTED_UNDECIDED))
    }
}
