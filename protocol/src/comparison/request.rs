//! What a comparison needs besides the records.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    advice::ViewedRecord,
    books::{Balance, BalanceId},
    detail::ErrorDetail,
    private_keyed::HoldingsError,
    registry::Registry,
    rows::Rows,
    state::StateError,
    types::{Hash, Height, Identity, Name, Timestamp},
};

pub struct Request<'a> {
    pub caller: &'a Identity,
    pub record_type: &'a Name,
    pub asked: Rows,
    /// Whether suspicious keys are refused, unless the rows allow them.
    pub check_keys: bool,
    /// New records get this version of their type, and existing ones are upgraded to it. Without
    /// it, they keep theirs.
    pub version: Option<u64>,
    pub registry: &'a Registry,
    /// The last block that counts.
    pub height: Height,
    pub now: Timestamp,
}

impl Request<'_> {
    /// Whether rows may mean private records.
    pub fn has_private(&self) -> bool {
        self.asked.private || !self.asked.holders.is_empty()
    }

    pub(super) fn checks_keys(&self) -> bool {
        self.check_keys && !self.asked.insist && !self.asked.accept_keys
    }
}

/// What depends on the node that answers.
pub trait ComparingNode {
    type Error: From<HoldingsError>;
    /// An answer ends when so much was read for it. The client then asks for the other rows.
    const MAX_READ_BYTES: usize;

    /// A balance in a private book, if the node knows it and the caller may see it.
    fn private_balance(&self, id: &BalanceId) -> Result<Option<Balance>, StateError>;

    /// Why the node lacks the content that the current row needs. `None` if it is about to arrive.
    fn explain_missing(&mut self) -> Result<Option<ErrorDetail>, Self::Error>;

    /// The tags of this type's private records that wait in proposals, each with its signers: see
    /// [`super::tags_of`].
    fn proposed_tags(&self, _record_type: &Name) -> BTreeMap<Hash, BTreeSet<Identity>> {
        BTreeMap::new()
    }

    /// The author and the endorsers of a committed transaction.
    fn signers_of(&self, _transaction: &Hash) -> Result<Vec<Identity>, StateError> {
        Ok(Vec::new())
    }

    /// Whether the caller must say that a row of this type is public: see [`super::SignedTypes`].
    fn requires_public_only(&self, _record_type: &Name) -> bool {
        false
    }

    /// Whether the caller may learn who holds a private record. Keys are checked in any case.
    fn shows_holders(&self) -> bool {
        true
    }

    /// Is called after each row.
    fn finish_row(&mut self) {}

    /// Is called for each private revision that is read for the caller, and for some public ones.
    fn log_read(&self, _: &ViewedRecord) {}
}
