//! A reader has the whole book as long as it has every record that moves it. The keeper's extracts
//! give it those of the types that it reads. Holders can share the others with it, also afterwards.

use super::{
    rows::{MissedRecords, Rows, key},
    view::Bookkeeping,
    visit::CommittedDecision,
};
use crate::{
    keyed::Moment,
    private::{ContentId, PrivateRecord},
    private_keyed::{Scope, TagTable},
    state::StateError,
    types::{Hash, Name},
};

/// Limit: most records that a reader notes as missed in a book. Once it has those, it finds the
/// next ones.
const MAX_MISSED: usize = 1_000;

/// Stands among the missed records for an extract that no record makes up for.
const IRREPLACEABLE: Hash = Hash::ZERO;

pub(super) fn missed_key(book: &Name) -> Vec<u8> {
    key("missed", book)
}

/// The row that says whether a reader has ever gone without an extract of a book.
pub(super) fn hidden_key(book: &Name) -> Vec<u8> {
    key("hidden", book)
}

/// For a decision with an extract that the reader does not get.
pub(super) fn note_missed(
    rows: &mut Rows<'_>,
    book: &Name,
    missed: MissedRecords,
) -> Result<(), StateError> {
    rows.put(hidden_key(book), &true);
    rows.change(missed_key(book), |known: &mut MissedRecords| {
        let room = MAX_MISSED.saturating_sub(known.len());
        known.extend(missed.into_iter().take(room));
    })
}

impl<'a> Bookkeeping<'a> {
    /// The records with which a reader would get the whole book back. Empty if none would do.
    pub fn missed_records(&self, book: &Name) -> Result<Vec<Hash>, StateError> {
        if !self.reads_in_part(book)? {
            return Ok(Vec::new());
        }
        let missed: MissedRecords = Rows::new(self.books).get(&missed_key(book))?;
        if missed.contains_key(&IRREPLACEABLE) {
            return Ok(Vec::new());
        }
        Ok(missed.into_keys().collect())
    }

    /// Whether it is a reader of a book, but has only its own accounts.
    pub fn reads_in_part(&self, book: &Name) -> Result<bool, StateError> {
        Ok(self.audit(book)?.is_partial && self.is_reader(self.own, book))
    }

    /// Whether all that it has noted as missed is here by now.
    pub(super) fn may_regain(&self, book: &Name) -> Result<bool, StateError> {
        if !self.reads_in_part(book)? {
            return Ok(false);
        }
        for (record, root) in Rows::new(self.books).get::<MissedRecords>(&missed_key(book))? {
            if (self.contents)(&ContentId { record, root })?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The ledger names only a member's last two hosts. Each move is a revision.
    fn may_have_hosted(&self) -> bool {
        self.registry.organisations.values().any(|member| {
            let Some(hosting) = &member.hosting else { return false };
            let is_named = hosting.host.iter().chain(&hosting.former_host).any(|it| it == self.own);
            is_named || (hosting.former_host.is_some() && member.revision > 1)
        })
    }

    /// The absent records with which a decision moves a book.
    pub(super) fn missed_in(
        &self,
        committed: &CommittedDecision<'a>,
        book: &Name,
    ) -> Result<MissedRecords, StateError> {
        // No record stands for a restatement, and the records at a host may be those of its members.
        if committed.decision.restatement().is_some() || self.may_have_hosted() {
            return Ok([(IRREPLACEABLE, Hash::ZERO)].into());
        }

        let mut missed = MissedRecords::new();
        for transaction in &committed.accepted {
            for (record, private) in transaction.private_ids() {
                if !self.books_of(private).contains(book) {
                    continue;
                }

                // A revision moves the difference from the one that it replaces.
                let revision = ContentId { record, root: private.root };
                for id in [revision].into_iter().chain(self.replaced_by(private)?) {
                    if (self.contents)(&id)?.is_none() {
                        missed.insert(id.record, id.root);
                    }
                }
            }
        }
        Ok(missed)
    }

    fn replaced_by(&self, private: &PrivateRecord) -> Result<Option<ContentId>, StateError> {
        let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else { return Ok(None) };
        let Some(revision) = keyed.replaces() else { return Ok(None) };

        let table = TagTable::at(self.ledger, Moment::LATEST);
        Ok(table.get(&scope, keyed.tag(), revision)?.map(|entry| entry.content()))
    }
}
