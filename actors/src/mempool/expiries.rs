//! The transactions that expired before they were committed, and what kept each of them waiting.
//!
//! A transaction is removed by the first block that was created after its `expires`. The block
//! before that one was created earlier. Between the two lies the agreement on the earlier block,
//! for which all other transactions had to wait, and then the time until the later one was built.
//! So only the stalls of these two heights are kept, however many transactions wait. The cause
//! names the validators that were missing when the transaction expired.
//!
//! A block has the time of its proposer, but never an earlier time than the block before it. So a
//! proposer that is ahead moves the time of the ledger forward, by some seconds at most
//! (`ledger_clock`). Transactions then expire too early, and the cause names that proposer.

use std::collections::{BTreeMap, VecDeque};

use minidlt_protocol::types::{Hash, Identity, Timestamp};
use minidlt_services::messages::mempool::{Cause, PoolStatus, Stall};

/// Limit: most expired transactions that are remembered, to answer those who submitted them. The
/// oldest becomes unknown.
const MAX_EXPIRED: usize = 10_000;

/// If the last block is ahead of the time of most validators by less, this counts as no cause.
const AHEAD_MILLIS: u64 = 1_000;

/// What is known of a height that has ended.
pub struct Height {
    /// When its block was created.
    pub created: Timestamp,
    pub proposer: Identity,
    /// The time when it ended, by the clocks of most validators.
    pub now: Timestamp,
    pub stalls: Vec<Stall>,
    pub fetched: bool,
}

/// The transactions that expired lately.
#[derive(Default)]
pub struct Expiries {
    causes: BTreeMap<Hash, (Timestamp, Cause)>,
    order: VecDeque<Hash>,
    /// The stalls of the last two heights, in order, that may have ended after the last block was
    /// created.
    stalls: Vec<Stall>,
    /// Whether the previous height was fetched.
    fetched: bool,
    /// The time of the ledger, and the proposer whose block moved it there, if this node saw that.
    created: Timestamp,
    moved_by: Option<Identity>,
}

impl Expiries {
    /// `created` is the time of the last block.
    pub fn new(created: Timestamp) -> Self {
        Self { created, ..Self::default() }
    }

    /// Takes a height that has ended, and the transactions that expired before its block was
    /// created.
    pub fn add(&mut self, height: Height, expired: impl Iterator<Item = (Hash, Timestamp)>) {
        let Height { created, proposer, now, stalls, fetched } = height;
        self.stalls.extend(stalls);
        if created > self.created {
            self.created = created;
            self.moved_by = Some(proposer);
        }
        let unseen = fetched || self.fetched;
        let ahead_millis = created.millis().saturating_sub(now.millis());
        for (id, expires) in expired {
            let cause = if ahead_millis >= AHEAD_MILLIS && expires >= now {
                Cause::Clock { ahead_millis, proposer: self.moved_by.clone() }
            } else {
                self.cause(expires, unseen)
            };
            self.insert(id, expires, cause);
        }
        self.stalls.retain(|stall| stall.until >= created);
        self.fetched = fetched;
    }

    fn cause(&self, expires: Timestamp, unseen: bool) -> Cause {
        match self.stalls.iter().rev().find(|stall| stall.since <= expires) {
            Some(stall) => Cause::Missing(stall.missing.clone()),
            None if unseen => Cause::NotSeen,
            None => Cause::NobodyMissing,
        }
    }

    pub fn insert(&mut self, id: Hash, expires: Timestamp, cause: Cause) {
        self.causes.insert(id, (expires, cause));
        self.order.push_back(id);
        if self.order.len() > MAX_EXPIRED {
            self.order.pop_front().map(|oldest| self.causes.remove(&oldest));
        }
    }

    pub fn get(&self, id: &Hash) -> Option<PoolStatus> {
        self.causes
            .get(id)
            .map(|(expires, cause)| PoolStatus::Expired { expires: *expires, cause: cause.clone() })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    const T: fn(u64) -> Timestamp = Timestamp::from_millis;

    fn stall(since: u64, until: u64, who: &str) -> Stall {
        Stall { since: T(since), until: T(until), missing: Arc::from(vec![who.parse().unwrap()]) }
    }

    fn id(n: u64) -> Hash {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&n.to_be_bytes());
        Hash::from_bytes(bytes)
    }

    fn cause_of(dumped: &Expiries, n: u64) -> Cause {
        match dumped.get(&id(n)) {
            Some(PoolStatus::Expired { expires, cause }) if expires == T(n) => cause,
            other => panic!("{n}: {other:?}"),
        }
    }

    fn missing(who: &str) -> Cause {
        Cause::Missing(Arc::from(vec![who.parse().unwrap()]))
    }

    fn proposer() -> Identity {
        "a@Org".parse().unwrap()
    }

    #[test]
    fn expired_by_a_fast_clock_names_its_proposer() {
        let mut dumped = Expiries::new(T(1_000));
        let mut end = |created, now, who: &str, expired: u64| {
            let created = T(created);
            let now = T(now);
            let proposer = who.parse().unwrap();
            let height = Height { created, now, proposer, stalls: vec![], fetched: false };
            dumped.add(height, [(id(expired), T(expired))].into_iter());
            cause_of(&dumped, expired)
        };
        let clock = |ahead_millis, who: &str| Cause::Clock {
            ahead_millis,
            proposer: Some(who.parse().unwrap()),
        };
        assert_eq!(end(27_000, 2_000, "b@Org", 9_000), clock(25_000, "b@Org"));
        assert_eq!(
            end(27_000, 3_000, "c@Org", 9_001),
            clock(24_000, "b@Org"),
            "who follows has not moved it"
        );
        assert_eq!(end(27_000, 3_000, "c@Org", 2_999), Cause::NobodyMissing, "its time was over");
        assert_eq!(
            end(28_500, 28_000, "c@Org", 28_100),
            Cause::NobodyMissing,
            "clocks are never quite the same"
        );
    }

    /// The id of each transaction is the time at which it expired.
    fn dump(dumped: &mut Expiries, created: u64, stalls: Vec<Stall>, expired: &[u64]) {
        let height = Height {
            created: T(created),
            now: T(created),
            proposer: proposer(),
            stalls,
            fetched: false,
        };
        dumped.add(height, expired.iter().map(|at| (id(*at), T(*at))));
    }

    #[test]
    fn expired_during_a_stall_names_the_missing_validators() {
        let mut dumped = Expiries::default();
        dump(&mut dumped, 10, vec![stall(10, 40, "c@Org"), stall(40, 80, "d@Org")], &[]);
        dump(&mut dumped, 90, vec![], &[12, 39, 41, 85]);
        for (expired, who) in [(12, "c@Org"), (39, "c@Org"), (41, "d@Org"), (85, "d@Org")] {
            assert_eq!(cause_of(&dumped, expired), missing(who), "{expired}");
        }
    }

    #[test]
    fn expired_after_a_later_block_ignores_an_old_stall() {
        let mut dumped = Expiries::default();
        dump(&mut dumped, 10, vec![stall(10, 80, "c@Org")], &[]);
        dump(&mut dumped, 90, vec![], &[]);
        dump(&mut dumped, 100, vec![], &[95]);
        assert_eq!(cause_of(&dumped, 95), Cause::NobodyMissing);
        assert!(dumped.stalls.is_empty());
    }

    #[test]
    fn expired_before_a_stall_ignores_that_stall() {
        let mut dumped = Expiries::default();
        dump(&mut dumped, 10, vec![], &[]);
        dump(&mut dumped, 60, vec![stall(30, 50, "c@Org")], &[20, 35]);
        assert_eq!(cause_of(&dumped, 20), Cause::NobodyMissing);
        assert_eq!(cause_of(&dumped, 35), missing("c@Org"));
    }

    #[test]
    fn expired_while_this_node_was_away_has_no_known_cause() {
        let mut dumped = Expiries::default();
        let fetched = |created| {
            let (created, now) = (T(created), T(created));
            Height { created, now, proposer: proposer(), stalls: vec![], fetched: true }
        };
        dumped.add(fetched(10), [(id(5), T(5))].into_iter());
        assert_eq!(cause_of(&dumped, 5), Cause::NotSeen);
        dump(&mut dumped, 20, vec![], &[15]);
        assert_eq!(
            cause_of(&dumped, 15),
            Cause::NotSeen,
            "it waited for a block that others decided"
        );
        dump(&mut dumped, 30, vec![], &[25]);
        assert_eq!(cause_of(&dumped, 25), Cause::NobodyMissing);
    }

    #[test]
    fn expired_transactions_are_remembered_up_to_a_limit() {
        let mut dumped = Expiries::default();
        let all: Vec<u64> = (1..=MAX_EXPIRED as u64 + 1).collect();
        dump(&mut dumped, 1_000_000, vec![], &all);
        assert!(dumped.get(&id(1)).is_none());
        assert_eq!(cause_of(&dumped, 2), Cause::NobodyMissing);
        assert_eq!(dumped.causes.len(), MAX_EXPIRED);
    }
}
