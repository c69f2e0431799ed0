//! What the private records of a transaction move, as far as one organisation has them.

use std::collections::BTreeSet;

use super::view::Bookkeeping;
use crate::{
    books::{RecordTransfers, made_of_itself},
    keyed::{Derivation, Edit, EditRefusal, IssuedAsset, Moment, RecordId, keyed_type},
    private::{ContentId, PrivateContent, PrivateEdit, PrivateRecord},
    private_keyed::{Scope, Standing, TagEntry, TagTable},
    state::StateError,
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
    /// The record's id, if it is new.
    pub new_id: Option<RecordId>,
    pub secret: Hash,
    /// The balances that must be whole, if it upgrades an asset.
    pub issued_assets: Vec<IssuedAsset>,
}

/// A revision whose moves are unknown, because its content or the one that it replaces is not here.
pub(super) struct AbsentRecord<'a> {
    pub id: Hash,
    /// `None` if the record is purged.
    pub awaited: Option<ContentId>,
    holders: &'a [Name],
    books: BTreeSet<&'a Name>,
}

impl AbsentRecord<'_> {
    /// Whether the extract of these accounts depends on it.
    pub fn concerns(&self, book: &Name, organisation: &Name) -> bool {
        self.books.contains(book) && self.holders.contains(organisation)
    }
}

/// Why a transaction has no entries.
pub(super) enum Obstacle {
    State(StateError),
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
    /// Returns the entries of the records that this node holds, or that move a book which it has
    /// whole. Missing records are added to `absent`. Closed dates are deferred as in the next
    /// block.
    pub(super) fn entries(
        &self,
        transaction: &'a Transaction,
        is_whole: impl Fn(&Name) -> bool,
        absent: &mut Vec<AbsentRecord<'a>>,
    ) -> Result<Vec<Entry<'a>>, Obstacle> {
        let mut entries = self.written_entries(transaction, is_whole, absent)?;
        for transfer in entries.iter_mut().flat_map(|entry| &mut entry.moved.transfers) {
            transfer.defer(self.registry);
        }
        Ok(entries)
    }

    /// Returns a transaction's [entries](Self::entries) with their dates as written, not deferred.
    pub(super) fn written_entries(
        &self,
        transaction: &'a Transaction,
        is_whole: impl Fn(&Name) -> bool,
        absent: &mut Vec<AbsentRecord<'a>>,
    ) -> Result<Vec<Entry<'a>>, Obstacle> {
        let mut entries = Vec::new();
        for (index, record @ (_, private)) in transaction.private_ids().enumerate() {
            let books = self.books_of(private);
            let is_whole = books.iter().copied().any(&is_whole);
            if is_whole || self.tenants().contains_any(&private.holders) {
                match self.entry(
                    index,
                    record,
                    books,
                    (&transaction.author.organisation, is_whole),
                )? {
                    Ok(entry) => entries.push(entry),
                    Err(record) => absent.push(record),
                }
            }
        }
        let issues = |moved: &&RecordTransfers| {
            moved.transfers.iter().any(|transfer| transfer.from.is_none())
        };
        let issuing: Vec<_> =
            entries.iter().map(|entry| &entry.moved).filter(issues).cloned().collect();
        if made_of_itself(&issuing, self.registry).is_some() {
            Err(Obstacle::Invalid)
        } else {
            Ok(entries)
        }
    }

    pub(super) fn books_of(&self, private: &PrivateRecord) -> BTreeSet<&'a Name> {
        private.books(self.registry)
    }

    fn entry(
        &self,
        index: usize,
        (id, private): (Hash, &'a PrivateRecord),
        books: BTreeSet<&'a Name>,
        (author, is_whole): (&Name, bool),
    ) -> Result<Result<Entry<'a>, AbsentRecord<'a>>, Obstacle> {
        let (scope, keyed) = Scope::of(private).zip(private.keyed).ok_or(Obstacle::Invalid)?;
        let (_, rules) =
            keyed_type(&scope.record_type, self.registry).map_err(|_| Obstacle::Invalid)?;
        let table = TagTable::at(self.ledger, Moment::LATEST);
        let read =
            |content: ContentId| -> Result<Result<PrivateContent, AbsentRecord<'a>>, StateError> {
                if let Some(found) = (self.contents)(&content)? {
                    return Ok(Ok(found));
                }
                let is_purged = table
                    .last(&scope, keyed.tag())?
                    .is_some_and(|last| last.standing == Standing::Purged);
                let awaited = (!is_purged).then_some(content);
                Ok(Err(AbsentRecord {
                    id,
                    awaited,
                    holders: &private.holders,
                    books: books.clone(),
                }))
            };
        let content = match read(ContentId { record: id, root: private.root })? {
            Ok(content) => content,
            Err(absent) => return Ok(Err(absent)),
        };
        let replaced = keyed
            .replaces()
            .map(|revision| table.get(&scope, keyed.tag(), revision))
            .transpose()?;
        let replaced: Option<TagEntry> =
            replaced.map(|found| found.ok_or(Obstacle::Invalid)).transpose()?;
        // A joining holder lacks the old content, which moves none of its accounts.
        let before = replaced
            .as_ref()
            .filter(|_| is_whole || self.tenants().contains_any(&private.holders_before()));
        let before = match before.map(|entry| read(entry.content())).transpose()?.transpose() {
            Ok(before) => before.map(|content| content.record),
            Err(absent) => return Ok(Err(absent)),
        };
        let secret = content.secret();
        let owner = replaced.as_ref().map(|entry| entry.owner.clone());
        let is_cancelled = matches!(keyed, PrivateEdit::Cancel { .. });
        let content = (!is_cancelled).then_some(content.record);
        let record_type = scope.record_type.clone();
        let replaces = keyed.replaces();
        let mut edit = Edit {
            record_type,
            owner,
            replaces,
            before,
            content,
            documents: vec![],
            consent: None,
        };
        edit.state_consent(
            replaced.and_then(|entry| entry.consent).as_ref(),
            private.consent.clone(),
            self.registry,
        );
        let record = edit.id(rules, author)?;
        let derivation = Derivation::new(&edit, &record, author, self.registry)?;
        let [_, new] = derivation.moves()?;
        new.check_private(&record, &private.holders_after(), self.registry)?;
        let transfers = derivation.transfers()?.to_vec();
        let issued_assets = derivation.issued_assets()?;
        let new_id = replaces.is_none().then(|| record.clone());
        let created = new_id.as_ref().map(RecordId::name);
        let record = RecordId { key: id.to_string(), owner: None, ..record };
        let moved = RecordTransfers { index, record, revision: keyed.revision(), transfers };
        Ok(Ok(Entry { private, books, moved, created, new_id, secret, issued_assets }))
    }
}
