//! Fills a [`Worksheet`] with what the keeper's node still knows, when an admin prepares a
//! restatement. The moves of a lost record are inferred from the extracts of its counterparties.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    entry::{Entry, Obstacle},
    extract::ExtractLine,
    open_days::OpenDays,
    rows::{NumberSet, Rows, Stage},
    view::Bookkeeping,
    visit::CommittedDecision,
    worksheet::{StatedExtract, StatedRecord, Worksheet},
};
use crate::{
    books::{Control, OUTSTANDING, Transfer, latest},
    decimal::Decimal,
    decision::ExtractRoots,
    keyed::Moment,
    private::{ContentId, PrivateRecord},
    private_keyed::TagTable,
    restatement::Release,
    state::StateError,
    transaction::{ExtractReaders, Transaction},
    types::{Hash, Name},
};

/// The moves that the extracts of other organisations show, by the private id of their record.
type InferredMoves = BTreeMap<String, Vec<Transfer>>;

impl<'a> Bookkeeping<'a> {
    /// Returns the number of the next decision whose extract for these accounts is missing.
    pub fn next_missing(
        &self,
        book: &Name,
        organisation: &Name,
        mut after: u64,
    ) -> Result<Option<u64>, StateError> {
        let rows = Rows::new(self.books);
        let unposted = NumberSet::unposted(book, organisation);

        while let Some(number) = unposted.after(&rows, after)? {
            let mut extracts = self.progress(book, number)?.extracts.into_values();
            let extract = extracts
                .find(|extract| extract.book == *book && extract.organisation == *organisation);
            if extract.is_some_and(|extract| extract.stage == Stage::Missing) {
                return Ok(Some(number));
            }
            after = number;
        }
        Ok(None)
    }

    /// Adds what a keeper's node knows of the worksheet's extract in a decision.
    pub fn add_lost(
        &self,
        worksheet: &mut Worksheet,
        committed: &CommittedDecision<'a>,
    ) -> Result<(), StateError> {
        let CommittedDecision { entry, decision, accepted, .. } = committed;
        let mut stated = StatedExtract { replaces: None, readers: vec![], records: vec![] };
        let mut inferred = InferredMoves::new();

        let ids = decision.records(entry.transaction, self.own).map(|(id, _)| id);
        for (roots, id) in decision.extracts.iter().zip(ids) {
            if roots.book != worksheet.book {
                continue;
            }
            if roots.organisation == worksheet.organisation {
                stated.replaces = Some(id);
                stated.readers.clone_from(&roots.readers);
            } else {
                self.infer_moves(roots, id, &mut inferred)?;
            }
        }

        if let Some(release) = decision.restatement() {
            stated.records = self.released_by(&release)?.records;
        }
        let mut days = OpenDays::new(self, entry.moment());
        for transaction in accepted {
            let records = self.stated_records(worksheet, transaction, &mut days, &mut inferred)?;
            stated.records.extend(records);
        }

        worksheet.extracts.push(stated);
        Ok(())
    }

    /// Adds the moves that another organisation's extract shows, if the node has it.
    fn infer_moves(
        &self,
        roots: &ExtractRoots,
        id: Hash,
        inferred: &mut InferredMoves,
    ) -> Result<(), StateError> {
        let original = self.stored_extract(&ContentId { record: id, root: roots.root })?;
        let replacement = self.stored_replacement(roots, &id)?;
        let Some(extract) = original.or(replacement) else { return Ok(()) };

        for line in extract.lines {
            let moves = inferred.entry(line.movement.key.clone()).or_default();
            moves.push(transfer_of(&roots.book, line));
        }
        Ok(())
    }

    /// Lists the records of a transaction on which the worksheet's extract depends.
    fn stated_records(
        &self,
        worksheet: &Worksheet,
        transaction: &'a Transaction,
        days: &mut OpenDays<'_>,
        inferred: &mut InferredMoves,
    ) -> Result<Vec<StatedRecord>, StateError> {
        let entries = match self.committed_entries(transaction, days, |_| true, &mut Vec::new()) {
            Ok(entries) => entries,
            Err(Obstacle::State(error)) => return Err(error),
            Err(Obstacle::Invalid) => return Ok(vec![]),
        };
        let mut entries: BTreeMap<_, _> =
            entries.into_iter().map(|entry| (entry.moved.index, entry)).collect();

        let mut records = Vec::new();
        for (index, (id, private)) in transaction.private_ids().enumerate() {
            let Some(record_type) = &private.record_type else { continue };
            let Some(edit) = private.keyed else { continue };
            if !private.holders.contains(&worksheet.organisation)
                || !self.books_of(private).contains(&worksheet.book)
            {
                continue;
            }

            let entry = entries.remove(&index);
            let mut record = StatedRecord {
                id,
                record_type: record_type.clone(),
                revision: edit.revision(),
                transaction: transaction.id,
                lost: entry.is_none(),
                asset: None,
                moves: vec![],
            };
            match entry {
                Some(entry) => self.fill_known_record(&mut record, worksheet, entry),
                None => self.fill_lost_record(&mut record, worksheet, inferred),
            }
            records.push(record);
        }
        Ok(records)
    }

    fn fill_known_record(
        &self,
        record: &mut StatedRecord,
        worksheet: &Worksheet,
        entry: Entry<'_>,
    ) {
        if worksheet.organisation == *self.own {
            record.asset = self.asset(&worksheet.book, &entry).map(String::from);
        }

        record.moves = entry.moved.transfers;
        record.moves.retain(|transfer| worksheet.is_moved_by(transfer, self.own));
    }

    fn fill_lost_record(
        &self,
        record: &mut StatedRecord,
        worksheet: &Worksheet,
        inferred: &mut InferredMoves,
    ) {
        record.moves = inferred.remove(&record.id.to_string()).unwrap_or_default();
        record.moves.retain(|transfer| worksheet.is_moved_by(transfer, self.own));

        if let Some(book) = self.registry.books.get(&worksheet.book)
            && worksheet.may_list_as_asset(record, book)
        {
            record.asset = sole_issued_asset(&record.moves);
        }
    }

    /// Adds the release of what a record of this transaction reserves, or says why there is none.
    /// The accounts must not be blocked.
    pub fn add_release(
        &self,
        worksheet: &mut Worksheet,
        transaction: &Transaction,
        record: &Hash,
    ) -> Result<Result<(), &'static str>, StateError> {
        let Worksheet { book, organisation, .. } = &*worksheet;
        let Some((_, private)) = transaction.private_ids().find(|(id, _)| id == record) else {
            return Ok(Err(Release::NOT_PURGED));
        };
        let table = TagTable::at(self.ledger, Moment::LATEST);
        let Some(release) = Release::of(record, private, &table)? else {
            return Ok(Err(Release::NOT_PURGED));
        };
        if latest::<Release>(self.ledger, &Release::key(book, organisation, record))?.is_some() {
            return Ok(Err(Release::REPEATED));
        }

        let mut stated = self.release(book, organisation, &release)?;
        if stated.records.iter().all(|record| record.moves.is_empty()) {
            return Ok(Err(
                "it reserves nothing in these accounts, and sets no credit limit or freeze",
            ));
        }

        stated.readers = self.release_readers(worksheet, transaction, private);
        worksheet.extracts.push(stated);
        Ok(Ok(()))
    }

    /// Lists the readers that must get the release of a record.
    fn release_readers(
        &self,
        worksheet: &Worksheet,
        transaction: &Transaction,
        private: &PrivateRecord,
    ) -> Vec<Name> {
        let Worksheet { book, organisation, .. } = worksheet;
        let mut by_extract = ExtractReaders::new();
        transaction.add_extracts(&mut by_extract, self.registry);
        let readers = by_extract.remove(&(book, organisation)).unwrap_or_default();
        let mut readers: BTreeSet<_> = readers.into_iter().collect();

        // A party that no longer reads the record's type may still check the whole book.
        for holder in &private.holders {
            if holder != organisation && self.is_reader(holder, book) {
                readers.insert(holder);
            }
        }
        readers.into_iter().cloned().collect()
    }
}

/// Returns the move of which a line is one side. What the other side reserved does not show.
fn transfer_of(book: &Name, line: ExtractLine) -> Transfer {
    let ExtractLine { account, asset, movement } = line;
    let is_outstanding = account == OUTSTANDING;
    let account = if is_outstanding { None } else { Some(account) };

    if Control::of_asset(&asset).is_some() {
        let to = account.or(movement.counterparty);
        return Transfer { to, ..Transfer::new(book.clone(), asset, movement.amount) };
    }

    let gain = if is_outstanding { -movement.amount } else { movement.amount };
    let transfer = Transfer {
        date: movement.date,
        forced: movement.forced,
        ..Transfer::new(book.clone(), asset, gain.abs())
    };
    if gain > Decimal::ZERO {
        Transfer { from: movement.counterparty, to: account, ..transfer }
    } else {
        Transfer { from: account, to: movement.counterparty, ..transfer }
    }
}

/// Returns the asset that these moves issue, if there is exactly one.
fn sole_issued_asset(moves: &[Transfer]) -> Option<String> {
    let mut issues = moves.iter().filter(|transfer| transfer.is_issue());
    let first = issues.next()?;
    if issues.any(|issue| issue.asset != first.asset) {
        return None;
    }
    Some(first.asset.clone())
}
