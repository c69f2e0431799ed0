//! Checks the metrics of the honest nodes after each invalid message.

use std::{cell::RefCell, collections::BTreeMap};

use minidlt_integration::{Cluster, Samples, counted, until};

use super::HONEST;

pub const REFUSED: &str = "minidlt_messages_refused_total";
/// Only reasons that begin with `gossip-` are checked. Clients cause other refusals when they
/// submit a transaction again.
const SUBMISSIONS: &str = "minidlt_submissions_refused_total";
const CONNECTIONS: &str = "minidlt_connections_refused_total";
const ENDED: &str = "minidlt_sessions_ended_total";
/// Reasons that also occur in normal operation: an honest proposer repeats its block if a height
/// takes long, and a node that is a block behind may ask the Byzantine node, which answers nothing.
/// On a busy machine, honest nodes answer late, and some are asked once more.
const ORDINARY: [&str; 5] =
    ["unasked-body", "catch-up-stalled", "catch-up-slow", "asked-too-soon", "unasked-standing"];

/// The metrics of each honest node after the previous check.
pub struct Counts<'a> {
    cluster: &'a Cluster,
    before: RefCell<Vec<Samples>>,
}

impl<'a> Counts<'a> {
    pub fn of(cluster: &'a Cluster) -> Self {
        let before = HONEST.map(|node| samples(cluster, node)).into();
        Self { cluster, before: RefCell::new(before) }
    }

    /// Checks that each node refused the message `times` times, under this reason and no other.
    pub fn refused(&self, what: &str, reason: &str, times: u32) {
        self.all(what, &[counted(REFUSED, reason)], times);
    }

    /// Like [`Self::refused`], for a transaction.
    pub fn transaction_refused(&self, what: &str, reason: &str) {
        let name = counted(SUBMISSIONS, reason);
        for (i, node) in HONEST.into_iter().enumerate() {
            let before = self.before.borrow()[i].value(&name);
            let value = || self.cluster.samples(node, &[SUBMISSIONS]).value(&name);
            until(&format!("node {node} counts {what}: {reason}"), || value() > before);
        }
        self.all(what, &[], 1);
    }

    /// Like [`Self::refused`], for a connection.
    pub fn connection_refused(&self, what: &str, reason: &str) {
        self.all(what, &[counted(CONNECTIONS, reason)], 1);
    }

    /// Checks that each node refused the message at least once under this reason.
    pub fn refused_some(&self, what: &str, reason: &str) {
        let name = counted(REFUSED, reason);
        for (i, node) in HONEST.into_iter().enumerate() {
            let before = self.before.borrow()[i].value(&name);
            let value = || samples(self.cluster, node).value(&name);
            until(&format!("node {node} counts {what}: {reason}"), || value() > before);
            self.before.borrow_mut()[i] = samples(self.cluster, node);
        }
    }

    /// Checks that each node refused exactly `times` messages, for any reason, and then ended the
    /// session.
    pub fn all_refused(&self, what: &str, times: u32) {
        let ended = counted(ENDED, "too-many-refused");
        for (i, node) in HONEST.into_iter().enumerate() {
            let now = || samples(self.cluster, node);
            let before = self.before.borrow()[i].clone();
            until(&format!("node {node} ends the session"), || {
                now().value(&ended) > before.value(&ended)
            });
            let changes = now().since(&before);
            let refused: f64 =
                changes.iter().filter(|(name, _)| is_exact(name)).map(|(_, times)| times).sum();
            assert_eq!(refused, f64::from(times), "node {node}: {what}: {changes:?}");
            self.before.borrow_mut()[i] = now();
        }
    }

    /// Leaves out what was counted until now.
    pub fn begin_anew(&self) {
        *self.before.borrow_mut() = HONEST.map(|node| samples(self.cluster, node)).into();
    }

    /// Checks that no node refused anything.
    pub fn nothing(&self, what: &str) {
        self.all(what, &[], 0);
    }

    fn all(&self, what: &str, names: &[String], times: u32) {
        let expected: BTreeMap<String, f64> =
            names.iter().map(|name| (name.clone(), f64::from(times))).collect();
        for (i, node) in HONEST.into_iter().enumerate() {
            let changes = || {
                let now = samples(self.cluster, node);
                let mut changes = now.since(&self.before.borrow()[i]);
                changes.retain(|name, _| is_exact(name) || expected.contains_key(name));
                (now, changes)
            };
            let enough = |changes: &BTreeMap<String, f64>| {
                expected
                    .iter()
                    .all(|(name, times)| changes.get(name).is_some_and(|counted| counted >= times))
            };
            until(&format!("node {node} counts {what}: {expected:?}"), || enough(&changes().1));
            let (now, changes) = changes();
            assert_eq!(changes, expected, "node {node}: {what}");
            self.before.borrow_mut()[i] = now;
        }
    }
}

/// Tells whether only invalid messages increase this metric.
fn is_exact(name: &str) -> bool {
    !name.starts_with(SUBMISSIONS)
        && !name.starts_with(ENDED)
        && !ORDINARY.iter().any(|one| name == counted(REFUSED, one))
}

fn samples(cluster: &Cluster, node: usize) -> Samples {
    cluster.samples(node, &[REFUSED, SUBMISSIONS, CONNECTIONS, ENDED])
}
