//! What a node needs to follow one decision, and what comes of it.

use std::collections::BTreeMap;

use super::view::{BookAudit, Difference};
use crate::{
    books::BalanceId,
    decision::{Decision, DecisionEntry},
    private::{ContentId, PrivateContent},
    state::{StateError, Writes},
    transaction::Transaction,
    types::{Hash, Identity, Name},
};

pub struct CommittedDecision<'a> {
    pub entry: DecisionEntry,
    pub author: &'a Identity,
    pub decision: &'a Decision,
    /// Its transactions that took effect, in order. Needed only if it [concerns](super::Bookkeeping::concerns) the node.
    pub accepted: Vec<&'a Transaction>,
}

/// What a decision changes in a node's copy.
#[derive(Default)]
pub struct BookUpdate {
    pub writes: Writes,
    /// The balances that it opens.
    pub opened: Vec<BalanceId>,
    /// The extracts that were recomputed, and are those on the ledger.
    pub extracts: Vec<(ContentId, PrivateContent)>,
    /// Each with its book.
    pub differences: Vec<(Name, Difference)>,
}

#[non_exhaustive]
pub struct Visit {
    pub update: BookUpdate,
    /// Whether a record or an extract of this decision is missing.
    pub lacks_contents: bool,
}

/// Whether the node has destroyed a record for good. After a restore, its ledger may not show the purge.
pub type Erased<'a> = &'a dyn Fn(&Hash) -> Result<bool, StateError>;

pub(super) type Audits<'a> = BTreeMap<&'a Name, BookAudit>;
