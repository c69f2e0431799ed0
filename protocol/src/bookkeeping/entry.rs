//! What the private records of a transaction move, as far as one organisation has them.

use std::collections::{BTreeMap, BTreeSet};

use super::view::Bookkeeping;
use crate::{
    books::{Moves, RecordTransfers, made_of_itself},
    keyed::{Edit, EditRefusal, Moment, RecordId, keyed_type},
    private::{ContentId, PrivateContent, PrivateEdit, PrivateRecord},
    state::StateError,
    tagged::{Scope, Standing, TagEntry, TagTable},
    transaction::Transaction,
    types::{Hash, Name},
};

/// What one revision does to books.
pub(super) struct Entry<'a> {
    pub private: &'a PrivateRecord,
    /// Those that its type moves.
    pub books: BTreeSet<&'a Name>,
    /// It names the record by its private id, because its key must not outlive a purge.
    pub moved: RecordTransfers,
    /// Its name, if it is new. It is an asset in the books that have its type as `assets`.
    pub created: Option<String>,
    pub secret: Hash,
}

/// By their private ids, as movements name them.
pub(super) type PurgedRecords<'a> = BTreeMap<String, &'a PrivateRecord>;

/// Why a transaction has no entries.
pub(super) enum Obstacle {
    State(StateError),
    /// A content is not here yet.
    Lacking,
    Purged,
    /// No honest holder would have endorsed it.
    Invalid,
}

impl From<StateError> for Obstacle {
    fn from(error: StateError) -> Self {
        Self::State(error)
    }
}

impl From<EditRefusal> for Obstacle {
    fn from(_: EditRefusal) -> Self {
        Self::Invalid
    }
}

impl<'a> Bookkeeping<'a> {
    /// Those of the records that it holds, or that move a book which it has whole. Purged ones have none: their ids are
    /// added to `purged`.
    pub(super) fn entries(
        &self,
        transaction: &'a Transaction,
        is_whole: impl Fn(&Name) -> bool,
        purged: &mut PurgedRecords<'a>,
    ) -> Result<Vec<Entry<'a>>, Obstacle> {
        let mut entries = Vec::new();
        for (index, record @ (id, private)) in transaction.private_ids().enumerate() {
            let is_whole = self.books_of(private).into_iter().any(&is_whole);
            if is_whole || self.tenants().contains_any(&private.holders) {
                match self.entry(index, record, (&transaction.author.organisation, is_whole)) {
                    Err(Obstacle::Purged) => drop(purged.insert(id.to_string(), private)),
                    entry => entries.push(entry?),
                }
            }
        }
        let moved = Vec::from_iter(entries.iter().map(|entry| entry.moved.clone()));
        if made_of_itself(&moved, self.registry).is_some() { Err(Obstacle::Invalid) } else { Ok(entries) }
    }

    fn books_of(&self, private: &PrivateRecord) -> BTreeSet<&'a Name> {
        let found = private.record_type.as_ref().and_then(|name| self.registry.record_types.get(name));
        found.iter().flat_map(|found| found.moves()).map(|one| &one.book).collect()
    }

    fn entry(
        &self,
        index: usize,
        (id, private): (Hash, &'a PrivateRecord),
        (author, is_whole): (&Name, bool),
    ) -> Result<Entry<'a>, Obstacle> {
        let (scope, keyed) = Scope::of(private).zip(private.keyed).ok_or(Obstacle::Invalid)?;
        let (_, rules) = keyed_type(&scope.record_type, self.registry).map_err(|_| Obstacle::Invalid)?;
        let table = TagTable::at(self.ledger, Moment::LATEST);
        let read = |id: &ContentId| -> Result<PrivateContent, Obstacle> {
            match (self.contents)(id)? {
                Some(content) => Ok(content),
                None if table.last(&scope, keyed.tag())?.is_some_and(|last| last.standing == Standing::Purged) => {
                    Err(Obstacle::Purged)
                }
                None => Err(Obstacle::Lacking),
            }
        };
        let content = read(&ContentId { record: id, root: private.root })?;
        let replaced = keyed.replaces().map(|revision| table.get(&scope, keyed.tag(), revision)).transpose()?;
        let replaced: Option<TagEntry> = replaced.map(|found| found.ok_or(Obstacle::Invalid)).transpose()?;
        // A joining holder lacks the old content, which moves none of its accounts.
        let before = replaced.as_ref().filter(|_| is_whole || self.tenants().contains_any(&private.holders_before()));
        let before = before.map(|entry| read(&entry.content())).transpose()?.map(|content| content.record);
        let (secret, owner) = (content.secret(), replaced.map(|entry| entry.owner));
        let content = Some(content.record).filter(|_| !matches!(keyed, PrivateEdit::Cancel { .. }));
        let (record_type, replaces) = (scope.record_type.clone(), keyed.replaces());
        let edit = Edit { record_type, owner, replaces, before, content, documents: vec![], consent: None };
        let record = edit.id(rules, author)?;
        let [old, new] = Moves::around(rules, &record, &edit)?;
        new.check_private(&record, &private.holders_after(), self.registry)?;
        let created = replaces.is_none().then(|| record.name());
        let record = RecordId { key: id.to_string(), owner: None, ..record };
        let moved = RecordTransfers { index, record, revision: keyed.revision(), transfers: new.since(&old)? };
        Ok(Entry { private, books: self.books_of(private), moved, created, secret })
    }
}
