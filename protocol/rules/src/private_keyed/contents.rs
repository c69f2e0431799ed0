//! What the rules ask of a node's private contents and their index.

use std::rc::Rc;

use super::scope::Scope;
use crate::{
    keyed::EditRefusal,
    private::{ContentId, PrivateRefused},
};
use minidlt_core::{
    private::PrivateContent,
    types::{Hash, Name},
};
use minidlt_state::StateError;

/// The private contents that a node has.
pub trait Contents {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError>;
    /// Whether the organisation got by a share a content that is here, and that does not name it. A
    /// host has contents of several organisations.
    fn is_shared(&self, _: &ContentId) -> Result<bool, StateError> {
        Ok(true)
    }

    /// Whether it got by a share a content that is missing.
    fn lacks_share(&self, _: &ContentId) -> Result<bool, StateError> {
        Ok(false)
    }

    /// The records with this key, of any owner, of which the node has a committed revision. An
    /// index that is not ready answers [`PrivateRefused::NotHere`].
    fn locate(&self, record_type: &Name, key: &str) -> Result<Vec<Location>, HoldingsError>;

    /// Whether the organisation should have a record of this type, and cannot tell its key because
    /// all its revisions are missing. `owner` is `None` where keys are common.
    fn has_unknown_key(
        &self,
        _record_type: &Name,
        _owner: Option<&Name>,
    ) -> Result<bool, HoldingsError> {
        Ok(false)
    }

    /// Whether a revision of this type was missing when the request began, and is not written off.
    /// Unlike [`Self::late_revisions`], this counts one that has arrived since: a lookup may have
    /// missed it.
    fn awaits_any(&self, _record_type: &Name) -> Result<bool, HoldingsError> {
        Ok(false)
    }

    /// The scopes of a type in which a record was purged: at least those that this organisation is
    /// in.
    fn purged_scopes(&self, _record_type: &Name) -> Result<Rc<[Scope]>, HoldingsError> {
        Ok(Rc::default())
    }

    /// The first revisions of a type that the organisation should have, and that have not arrived.
    fn late_revisions(
        &self,
        _record_type: &Name,
        _limit: usize,
    ) -> Result<Vec<ContentId>, HoldingsError> {
        Ok(vec![])
    }

    /// Whether the organisation has accepted the loss of a content.
    fn is_written_off(&self, _: &ContentId) -> Result<bool, StateError> {
        Ok(false)
    }
}

/// What leads from a key to a record's entries in the state.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Location {
    pub owner: Name,
    pub first_holders: Vec<Name>,
    pub tag: Hash,
}

#[derive(Debug)]
pub enum HoldingsError {
    State(StateError),
    Refused(PrivateRefused),
}

impl From<StateError> for HoldingsError {
    fn from(error: StateError) -> Self {
        Self::State(error)
    }
}

impl From<PrivateRefused> for HoldingsError {
    fn from(refused: PrivateRefused) -> Self {
        Self::Refused(refused)
    }
}

impl From<EditRefusal> for HoldingsError {
    fn from(refusal: EditRefusal) -> Self {
        Self::Refused(refusal.into())
    }
}
