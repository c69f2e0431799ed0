//! What reads need of a node's indexes.

use minidlt_protocol::{
    advice::{RecordView, ViewedRecord},
    contract::SharedReader,
    inventory::Gap,
    keyed::{EditRefusal, Moment, RecordId, Revision},
    private::PrivateRefused,
    private_keyed::{Contents, HoldingsError},
    types::{Hash, Height, Name},
};
use minidlt_wire::conditions::{Condition, meets};

use super::error::Result;

pub type View<'a> = RecordView<'a, SharedReader>;

/// The indexes as one organisation reads them for one answer. They remember what was missing.
pub trait IndexStore {
    /// The organisation's private contents, with the keys of their records.
    fn contents(&self) -> &dyn Contents;

    /// The content that was last needed in vain. After `NotHere`, `None` means that the index is
    /// not ready.
    fn take_missed(&self) -> Option<Hash>;

    /// The missing revisions of a type that was read.
    fn gaps(&self, record_type: &Name) -> Vec<Gap>;

    /// Whether the organisation holds one of those, and has not written it off. What it only reads,
    /// others can withhold.
    fn lacks_held(&self, record_type: &Name) -> Result<bool>;

    /// The first records of a view that match a query, from `begin` on and in key order. Records
    /// with the same name stay on one page. There are misses only if the view has private records.
    fn records(
        &self,
        view: &View<'_>,
        query: &RecordQuery,
        begin: Option<&RecordId>,
        limit: usize,
    ) -> Result<(RecordPage, Option<Misses>)>;

    /// Whether a record for whose id `is_wanted` holds may have been shared with the organisation,
    /// up to the block `height`.
    fn may_have_share(
        &self,
        height: Height,
        is_wanted: &dyn Fn(&Hash) -> Result<bool>,
    ) -> Result<bool>;
}

/// The moment that a query is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AsOf {
    pub moment: Moment,
    /// No block above this height was created before the moment. The chain must have reached this
    /// height.
    pub height: Height,
}

/// A query for records. A record must meet all parts of it.
#[derive(Debug, Clone)]
pub struct RecordQuery {
    pub record_type: Name,
    pub as_of: AsOf,
    pub conditions: Vec<Condition>,
    pub owner: Option<Name>,
    pub with_cancelled: bool,
}

impl RecordQuery {
    pub fn matches(&self, revision: &Revision) -> bool {
        (self.with_cancelled || !revision.cancelled)
            && self.owner.as_ref().is_none_or(|owner| *owner == revision.owner)
            && meets(&self.conditions, &revision.content)
    }
}

#[derive(Debug, Default)]
pub struct RecordPage {
    pub records: Vec<ViewedRecord>,
    /// The record with which the next page begins. `None` if there is none.
    pub next: Option<RecordId>,
    /// The number of records that were read.
    pub looked_at: usize,
}

/// What a reading of private records has not found.
#[derive(Default)]
pub struct Misses {
    /// Each missing revision of the types that were read.
    pub gaps: Vec<Gap>,
    /// How many records could not be read, although no missing revision can be named.
    pub unnamed: usize,
}

/// Returns `None` for a content that is purged or missing, because neither fails a page.
pub fn available<T>(
    read: Result<T, HoldingsError>,
    note_missing: impl FnOnce() -> Result<(), HoldingsError>,
) -> Result<Option<T>, HoldingsError> {
    match read {
        Err(HoldingsError::Refused(PrivateRefused::NotHere)) => note_missing()?,
        Err(HoldingsError::Refused(refused)) if refused == EditRefusal::Purged.into() => {}
        read => return read.map(Some),
    }
    Ok(None)
}
