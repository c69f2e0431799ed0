//! Transactions that wait for a keeper, and the decisions with which they leave the pool.

use std::collections::BTreeMap;

use actix::{Handler, MessageResult};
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
        let held = self.pool.undecided().filter(|one| {
            one.holders()
                .is_some_and(|holders| self.registry.tenants(&holder).contains_any(holders))
        });
        // What waits for an absent keeper must not hide the rest.
        let (own, others): (Vec<_>, Vec<_>) =
            held.partition(|one| one.keeper(&self.registry) == Some(&holder));
        let own =
            fair_share(own, MAX_LISTED_UNDECIDED, |transaction| &transaction.author.organisation);
        MessageResult(own.into_iter().chain(others).take(MAX_LISTED_UNDECIDED).cloned().collect())
    }
}

/// At most `limit` items, in their order. Those left out are the last of the authors with the most,
/// so that one member's transactions that cannot be decided do not hide the others'.
fn fair_share<T, A: Ord>(items: Vec<T>, limit: usize, author: impl Fn(&T) -> A) -> Vec<T> {
    if items.len() <= limit {
        return items;
    }
    let mut counts = BTreeMap::<A, usize>::new();
    let mut ranked = Vec::new();
    for (position, item) in items.into_iter().enumerate() {
        let rank = counts.entry(author(&item)).or_default();
        *rank += 1;
        ranked.push((*rank, position, item));
    }
    ranked.sort_by_key(|(rank, ..)| *rank);
    ranked.truncate(limit);
    ranked.sort_by_key(|(_, position, _)| *position);
    ranked.into_iter().map(|(.., item)| item).collect()
}

#[cfg(test)]
mod tests {
    use super::fair_share;

    #[test]
    fn backlog_of_one_author_does_not_hide_the_others() {
        let waiting = vec!["a1", "a2", "a3", "a4", "b1", "a5", "c1"];
        assert_eq!(fair_share(waiting, 4, |name| name.chars().next()), ["a1", "a2", "b1", "c1"]);
    }
}
