//! What a node needs to follow one decision, and what comes of it.

use std::{collections::BTreeMap, sync::Arc};

use super::view::{BookAudit, Difference};
use crate::{
    books::BalanceId,
    decision::{Decision, DecisionEntry},
    private::{ContentId, PrivateContent},
    private_keyed::Contents,
    registry::Registry,
    state::{StateError, Writes},
    transaction::Transaction,
    types::{Hash, Height, Identity, Name},
};

pub struct CommittedDecision<'a> {
    pub entry: DecisionEntry,
    pub author: &'a Identity,
    pub decision: &'a Decision,
    /// Its transactions that took effect, in order. Needed only if it
    /// [concerns](super::Bookkeeping::concerns) the node.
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

/// Whether the node has destroyed a record for good. After a restore, its ledger may not show the
/// purge.
pub type Erased<'a> = &'a dyn Fn(&Hash) -> Result<bool, StateError>;

/// What a node needs besides its books to repeat the holders' checks.
pub trait AuditStore {
    /// The current one.
    fn registry(&self) -> Arc<Registry>;

    /// The version of the state after a block.
    fn state_version(&self, height: Height) -> Result<u64, StateError>;

    fn contents_of<'a>(&'a self, holder: &'a Name) -> Box<dyn Contents + 'a>;

    /// See [`Erased`].
    fn is_erased(&self, record: &Hash) -> Result<bool, StateError>;

    /// Whether the node has checked a transaction as a holder, or made a decision, under this very
    /// registry.
    fn has_passed(&self, _transaction: &Hash, _: &Arc<Registry>) -> bool {
        false
    }
}

pub(super) type Audits<'a> = BTreeMap<&'a Name, BookAudit>;
