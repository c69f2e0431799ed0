//! Decides which records the signers of a transaction can have seen. Execution asks here when it
//! resolves a reference that names a key without an owner.
//!
//! Such a key changes its meaning only when a record with that key is created. So it still means
//! what the signers saw if nobody had the key before, or if its record is older than the
//! transaction. The state has only the time of the current revision at hand, which errs on the safe
//! side.

use std::{cell::OnceCell, collections::BTreeSet, iter};

use super::{plan::Plan, signers::required_signatures};
use crate::{keyed::RecordId, registry::Registry};
use minidlt_core::{
    limits::CLOCK_WINDOW_MILLIS,
    types::{Identity, Timestamp},
};

/// An author can date a transaction ahead by the clocks' tolerance, and a proposer can date a block
/// back by as much.
const MARGIN_MILLIS: u64 = 2 * CLOCK_WINDOW_MILLIS;

/// The circumstances in which a transaction's edits were signed.
pub(super) struct Signing<'a> {
    plan: &'a Plan,
    author: &'a Identity,
    created: Timestamp,
    registry: &'a Registry,

    // Few transactions need these, so they are worked out on first use.
    edited_records: OnceCell<BTreeSet<&'a RecordId>>,
    author_signs_alone: OnceCell<bool>,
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
            edited_records: OnceCell::new(),
            author_signs_alone: OnceCell::new(),
        }
    }

    /// Returns whether a signer may not have known a record whose current revision has this time.
    pub fn may_have_missed(&self, id: &RecordId, revision_time: Timestamp) -> bool {
        if revision_time.plus_millis(MARGIN_MILLIS) < self.created {
            return false;
        }

        // The author knows the records of its organisation.
        let author_owns_record = id.owner.as_ref() == Some(&self.author.organisation);
        if author_owns_record && *self.author_signs_alone.get_or_init(|| self.needs_no_other_user())
        {
            return false;
        }

        // All signers know the records in the transaction itself.
        let edited_records = self.edited_records.get_or_init(|| self.plan.ids.iter().collect());
        !edited_records.contains(id)
    }

    /// Returns whether the author and the nodes meet all demands. The actual endorsements do not
    /// count, because anybody could add one to make the transaction fail.
    fn needs_no_other_user(&self) -> bool {
        let Self { plan, author, registry, .. } = *self;
        let demands: BTreeSet<_> = plan
            .edits()
            .filter_map(|(edit, id)| {
                required_signatures(edit, id, &author.organisation, registry).ok()
            })
            .flatten()
            .collect();
        if demands.is_empty() {
            return true;
        }

        let signers: Vec<_> = iter::once(author).chain(registry.nodes.keys()).cloned().collect();
        demands.iter().all(|demand| demand.is_met(&signers, registry))
    }
}
