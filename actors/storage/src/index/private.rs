//! The private records in a list or in a walk along links.

use std::{cell::Cell, collections::BTreeSet};

use minidlt_logic::reads::index::{Misses, available};
use minidlt_protocol::{
    advice::{RecordView, ViewedRecord},
    contract::SharedReader,
    keyed::RecordId,
    private::PrivateRefused,
    private_keyed::HoldingsError,
    state::RECORDS,
    types::Name,
};
use minidlt_wire::conditions::Scalar;

use super::page::SearchError;
use crate::vault::{
    IndexedContents,
    index::{COMPLETE, LINKS, parts, subject, target},
};

/// The private records that a caller may read, at the moment of its query.
pub struct PrivateSource<'a> {
    pub(super) view: &'a RecordView<'a, SharedReader>,
    pub(super) contents: &'a IndexedContents<'a>,
    /// The records that were skipped, or left without links, and of which no missing revision can
    /// be named.
    incomplete: Cell<usize>,
}

impl<'a> PrivateSource<'a> {
    pub fn new(view: &'a RecordView<'a, SharedReader>, contents: &'a IndexedContents<'a>) -> Self {
        Self { view, contents, incomplete: Cell::new(0) }
    }

    pub fn misses(&self) -> Misses {
        Misses { gaps: self.contents.all_gaps(), unnamed: self.incomplete.get() }
    }

    /// The records with this id, of these holders or of any.
    pub(super) fn get(
        &self,
        id: &RecordId,
        holders: &[Name],
    ) -> Result<Vec<ViewedRecord>, HoldingsError> {
        let mut found = Vec::new();
        let all = RecordView { holders, ..*self.view }.namesakes(id)?;
        for held in all.iter().filter(|held| held.id == *id) {
            found.extend(self.available(id, self.view.latest(held))?.flatten());
        }
        Ok(found)
    }

    /// The state keys of the records whose single key field has one of these values.
    pub(super) fn with_key(
        &self,
        record_type: &Name,
        values: &[Scalar<'_>],
    ) -> Result<BTreeSet<Vec<u8>>, HoldingsError> {
        let mut found = BTreeSet::new();
        for key in values.iter().filter_map(Scalar::record_key) {
            let id = RecordId { record_type: record_type.clone(), key, owner: None };
            found.extend(self.view.namesakes(&id)?.iter().map(|held| held.id.state_key()));
        }
        Ok(found)
    }

    /// Adds links and documents.
    pub(super) fn complete(&self, found: ViewedRecord) -> Result<ViewedRecord, HoldingsError> {
        Ok(self.available(&found.id, self.view.complete(found.clone()))?.unwrap_or(found))
    }

    fn available<T>(
        &self,
        id: &RecordId,
        read: Result<T, HoldingsError>,
    ) -> Result<Option<T>, HoldingsError> {
        available(read, || {
            if !self.contents.note_missed(&id.record_type)? {
                self.incomplete.update(|count| count + 1);
            }
            Ok(())
        })
    }

    pub(super) fn is_indexed(
        &self,
        record_type: &Name,
        subject: &[u8],
    ) -> Result<bool, HoldingsError> {
        Ok(self
            .contents
            .scan(&self.contents.prefix(record_type, &[COMPLETE, subject]), &[])
            .next()
            .transpose()?
            .is_some())
    }

    /// The first record from `from` on in a list of the index. Both are given as keys of public
    /// records in the state.
    pub(super) fn seek(
        &self,
        (record_type, list): &List,
        from: &[u8],
    ) -> Result<Option<Vec<u8>>, HoldingsError> {
        let start = start_of(record_type);
        let list = self.contents.prefix(record_type, &[list]);
        let Some(name) = from.max(start.as_slice()).strip_prefix(start.as_slice()) else {
            return Ok(None);
        };
        for entry in self.contents.scan(&list, &[list.as_slice(), name].concat()) {
            if let Some(key) = state_key(record_type, &entry?).filter(|key| key.as_slice() >= from)
            {
                return Ok(Some(key));
            }
        }
        Ok(None)
    }

    /// The lists of the records that may name this one.
    pub(super) fn referrers(&self, id: &RecordId) -> Result<Vec<List>, SearchError> {
        let mut lists = Vec::new();
        for name in self.view.registry.record_types.keys() {
            for (field, named) in self.view.registry.references_of(name) {
                if *named == id.record_type && self.contents.has(name)? {
                    if !self.is_indexed(name, &subject(LINKS, field))? {
                        return Err(SearchError::Private(PrivateRefused::NotHere));
                    }
                    lists.push((name.clone(), [subject(LINKS, field), target(&id.key)].concat()));
                }
            }
        }
        Ok(lists)
    }
}

/// A type, and what precedes the names of records in some of its entries.
pub(super) type List = (Name, Vec<u8>);

/// What the keys of a type's records begin with in the state.
pub(super) fn start_of(record_type: &Name) -> Vec<u8> {
    format!("{RECORDS}{record_type}/").into_bytes()
}

/// The key that the record of an entry would have in the state if it were public.
pub(super) fn state_key(record_type: &Name, entry: &[u8]) -> Option<Vec<u8>> {
    Some([start_of(record_type).as_slice(), parts(entry)?.0].concat())
}
