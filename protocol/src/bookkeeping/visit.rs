//! The inputs and results of a *visit*: one attempt to audit and post a committed decision. A node
//! visits a decision again when a content arrives that it lacked.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    rows::MissedRecords,
    view::{BookAudit, Difference},
};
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

/// A keeper's decision or restatement, as the ledger has it.
pub struct CommittedDecision<'a> {
    pub entry: DecisionEntry,
    pub author: &'a Identity,
    pub decision: &'a Decision,
    /// The transactions that took effect, in order. They are needed only if the decision
    /// [concerns](super::Bookkeeping::concerns) the node.
    pub accepted: Vec<&'a Transaction>,
}

/// What a decision changes in a node's copy of the books.
#[derive(Default)]
pub struct BookUpdate {
    pub writes: Writes,
    /// The balances that the decision opens.
    pub opened: Vec<BalanceId>,
    /// The recomputed extracts whose roots match those on the ledger.
    pub extracts: Vec<(ContentId, PrivateContent)>,
    /// The differences that books show from now on, each with the name of its book.
    pub differences: Vec<(Name, Difference)>,
}

/// The result of one attempt to audit and post a decision.
pub struct Visit {
    pub update: BookUpdate,
    /// Whether a record or an extract of this decision is missing.
    pub lacks_contents: bool,
}

/// Tells whether the node has destroyed a record for good. After a restore, its ledger may not show
/// the purge.
pub type Erased<'a> = &'a dyn Fn(&Hash) -> Result<bool, StateError>;

/// What a node needs besides its books to repeat the holders' checks.
pub trait AuditStore {
    /// Returns the current registry.
    fn registry(&self) -> Arc<Registry>;

    /// Returns the version of the state after a block.
    fn state_version(&self, height: Height) -> Result<u64, StateError>;

    /// Returns the contents and the index of one organisation at this node.
    fn contents_of<'a>(&'a self, holder: &'a Name) -> Box<dyn Contents + 'a>;

    /// Returns whether the node has [destroyed](Erased) a record for good.
    fn is_erased(&self, record: &Hash) -> Result<bool, StateError>;

    /// Returns whether the node has checked a transaction as a holder, or made a decision, under
    /// exactly this registry.
    fn has_passed(&self, _transaction: &Hash, _registry: &Arc<Registry>) -> bool {
        false
    }
}

/// The state of the audit in each book that a decision moves.
#[derive(Default)]
pub(super) struct BookAudits<'a> {
    pub books: BTreeMap<&'a Name, BookAudit>,
    /// What a reader lacks of the decision.
    pub missed: BTreeMap<&'a Name, MissedRecords>,
}

impl BookAudits<'_> {
    /// Returns whether the node audits all accounts of this book.
    pub fn is_whole(&self, book: &Name) -> bool {
        self.books.get(book).is_some_and(|audit| !audit.is_partial)
    }

    pub fn has_whole_book(&self) -> bool {
        self.books.values().any(|audit| !audit.is_partial)
    }

    pub fn has_partial_book(&self) -> bool {
        self.books.values().any(|audit| audit.is_partial)
    }
}
