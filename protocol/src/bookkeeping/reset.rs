//! Empties the books of one keeper, so that the node follows its decisions again. Those of other
//! keepers stay.
//!
//! The store can list only balances. So postings stay until they are overwritten, and the row of an
//! asset counts only if it was written after the last reset.

use std::collections::BTreeMap;

use super::{
    charges::charge_key,
    gaps::note_progress,
    readership::{hidden_key, missed_key},
    restating::{BALANCES_AT_ONCE, correctable_key, misstated_key},
    rows::{AccountsRow, DecisionProgress, NumberSet, Rows, Source, key},
    view::{Bookkeeping, audit_key, position_key},
    visit::BookUpdate,
};
use crate::{
    books::{BalanceId, BalanceTree, BookTable, OUTSTANDING},
    keyed::Moment,
    state::{StateError, Writes},
    types::Name,
};

impl Bookkeeping<'_> {
    /// It keeps the [findings](Self::findings).
    pub fn reset(&self, keeper: &Name) -> Result<BookUpdate, StateError> {
        let mut rows = Rows::new(self.books);
        let mut removed = vec![position_key(keeper)];
        while let Some(number) = NumberSet::open(keeper).first(&rows)? {
            let progress: DecisionProgress = rows.get(&DecisionProgress::key(keeper, number))?;
            note_progress(&mut rows, keeper, number, &progress, &DecisionProgress::default())?;
            removed.extend(progress.extracts.keys().map(Source::key));
        }
        let organisations = self.registry.organisations.keys();
        removed.extend(organisations.clone().map(|organisation| charge_key(keeper, organisation)));
        let mut findings = self.findings()?.writes;
        for (book, _) in
            self.registry.books.iter().filter(|(_, book)| book.keeper.as_ref() == Some(keeper))
        {
            self.remove_balances(book, keeper, &mut rows.writes)?;
            rows.put(key("resets", book), &(self.resets(book)? + 1));
            rows.writes.insert(audit_key(book), findings.remove(&audit_key(book)).flatten());
            removed.extend([
                key("restatements", book),
                key("skipped", book),
                correctable_key(book),
                misstated_key(book),
                missed_key(book),
                hidden_key(book),
            ]);
            removed.extend(
                organisations.clone().map(|organisation| AccountsRow::key(book, organisation)),
            );
        }
        rows.writes.extend(removed.into_iter().map(|key| (key, None)));
        Ok(BookUpdate { writes: rows.writes, ..BookUpdate::default() })
    }

    pub(super) fn resets(&self, book: &Name) -> Result<u64, StateError> {
        Rows::new(self.books).get(&key("resets", book))
    }

    fn remove_balances(
        &self,
        book: &Name,
        keeper: &Name,
        writes: &mut Writes,
    ) -> Result<(), StateError> {
        let table = BookTable::at(self.books, Moment::LATEST);
        let mut balances = BTreeMap::<Name, Vec<BalanceId>>::new();
        for account in [None, Some(OUTSTANDING)] {
            let mut after = None;
            loop {
                let page = table.list(book, account, after.as_ref(), BALANCES_AT_ONCE)?;
                let Some((last, _)) = page.last() else { break };
                after = Some(last.clone());
                for (id, _) in page {
                    writes.insert(id.key(), None);
                    balances.entry(id.organisation(keeper)).or_default().push(id);
                }
            }
        }
        for organisation in self.registry.organisations.keys() {
            let tree = BalanceTree { reader: self.books, book, organisation };
            tree.remove(&balances.remove(organisation).unwrap_or_default(), writes)?;
        }
        Ok(())
    }
}
