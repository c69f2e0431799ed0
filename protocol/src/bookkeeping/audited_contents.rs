//! The contents of a node, as the audit of one decision reads them.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
};

use super::visit::AuditStore;
use crate::{
    private::{ContentId, PrivateContent},
    private_keyed::{Contents, HoldingsError, Location},
    state::StateError,
    types::Name,
};

type Found = Result<Option<PrivateContent>, StateError>;

pub(super) struct AuditedContents<'a> {
    vault: &'a dyn Fn(&ContentId) -> Found,
    store: &'a dyn AuditStore,
    /// They stay missing for this visit. Otherwise one that arrives meanwhile would be posted
    /// unchecked.
    missed: RefCell<BTreeSet<ContentId>>,
    indexes: RefCell<BTreeMap<&'a Name, Box<dyn Contents + 'a>>>,
    /// Those in whose indexes it looks now.
    viewers: RefCell<Vec<&'a Name>>,
    /// Whether an index was not ready for them.
    pub lacks_index: Cell<bool>,
}

impl<'a> AuditedContents<'a> {
    pub fn new(vault: &'a dyn Fn(&ContentId) -> Found, store: &'a dyn AuditStore) -> Self {
        Self {
            vault,
            store,
            missed: RefCell::default(),
            indexes: RefCell::default(),
            viewers: RefCell::default(),
            lacks_index: Cell::new(false),
        }
    }

    /// A host looks for a transaction's references only among the records of the members that get
    /// it.
    pub fn set_viewers(&self, viewers: Vec<&'a Name>) {
        self.viewers.replace(viewers);
        self.lacks_index.set(false);
    }

    fn search<T>(
        &self,
        find: impl Fn(&dyn Contents) -> Result<Vec<T>, HoldingsError>,
    ) -> Result<Vec<T>, HoldingsError> {
        let mut indexes = self.indexes.borrow_mut();
        let mut found = Vec::new();
        for &viewer in self.viewers.borrow().iter() {
            let index = indexes.entry(viewer).or_insert_with(|| self.store.contents_of(viewer));
            found.extend(find(&**index).inspect_err(|_| self.lacks_index.set(true))?);
        }
        Ok(found)
    }
}

impl Contents for AuditedContents<'_> {
    fn content(&self, id: &ContentId) -> Found {
        if self.missed.borrow().contains(id) {
            return Ok(None);
        }
        let content = (self.vault)(id)?;
        if content.is_none() {
            self.missed.borrow_mut().insert(*id);
        }
        Ok(content)
    }

    fn locate(&self, record_type: &Name, key: &str) -> Result<Vec<Location>, HoldingsError> {
        self.search(|index| index.locate(record_type, key))
    }

    fn late_revisions(
        &self,
        record_type: &Name,
        limit: usize,
    ) -> Result<Vec<ContentId>, HoldingsError> {
        self.search(|index| index.late_revisions(record_type, limit))
    }
}
