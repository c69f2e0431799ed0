//! Which records the signers of a transaction can have seen.
//!
//! A key without an owner changes its meaning only when a record with that key is created. So it
//! still means what the signers saw if nobody had the key before, or if its record is older than
//! the transaction. The state has only the time of the current revision at hand, which errs on the
//! safe side.

use std::{cell::OnceCell, collections::BTreeSet};

use super::{demand::Demand, plan::Plan, signers::required_signatures};
use crate::{keyed::RecordId, registry::Registry};
use minidlt_core::{
    limits::CLOCK_WINDOW_MILLIS,
    types::{Identity, Timestamp},
};

/// An author can date a transaction ahead by the clocks' tolerance, and a proposer can date a block
/// back by as much.
const MARGIN_MILLIS: u64 = 2 * CLOCK_WINDOW_MILLIS;

/// The signing of a transaction's edits.
pub struct Signing<'a> {
    plan: &'a Plan,
    author: &'a Identity,
    created: Timestamp,
    registry: &'a Registry,
    /// Few transactions need these.
    edited: OnceCell<BTreeSet<&'a RecordId>>,
    is_by_author_alone: OnceCell<bool>,
}

impl<'a> Signing<'a> {
    pub fn new(
        plan: &'a Plan,
        author: &'a Identity,
        created: Timestamp,
        registry: &'a Registry,
    ) -> Self {
        Self {
            plan,
            author,
            created,
            registry,
            edited: OnceCell::new(),
            is_by_author_alone: OnceCell::new(),
        }
    }

    /// Whether a signer may not have known a record whose current revision has this time. All know
    /// the records in the transaction itself, and the author those of its organisation.
    pub fn may_miss(&self, id: &RecordId, time: Timestamp) -> bool {
        let is_own = id.owner.as_ref() == Some(&self.author.organisation);
        time.plus_millis(MARGIN_MILLIS) >= self.created
            && !(is_own && *self.is_by_author_alone.get_or_init(|| self.needs_no_other_user()))
            && !self.edited.get_or_init(|| self.plan.ids.iter().collect()).contains(id)
    }

    /// By the policies, and not by the endorsements: anybody could add one to make the transaction
    /// fail.
    fn needs_no_other_user(&self) -> bool {
        let of_edit = |(edit, id)| {
            required_signatures(edit, id, &self.author.organisation, self.registry).ok()
        };
        let all: BTreeSet<Demand> = self.plan.edits().filter_map(of_edit).flatten().collect();
        let nodes = self.registry.nodes.keys().filter(|_| !all.is_empty());
        let signers: Vec<Identity> = [self.author].into_iter().chain(nodes).cloned().collect();
        all.iter().all(|demand| demand.is_met(&signers, self.registry))
    }
}
