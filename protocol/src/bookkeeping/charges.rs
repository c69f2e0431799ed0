//! Whose quota extracts count against. A node stores them under the name of their keeper, but
//! members cause them. The charges are part of the books, so they are the same after a node has
//! fetched or restored everything.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    extract::{Extract, ExtractLine},
    rows::{Rows, key},
    view::Bookkeeping,
    visit::CommittedDecision,
};
use crate::{
    decision::ExtractRoots,
    private::PrivateContent,
    registry::Registry,
    state::StateError,
    transaction::ExtractReaders,
    types::{Hash, Name},
};

/// What a content takes on disk besides its record, rounded up.
pub const CONTENT_OVERHEAD_BYTES: u64 = 1 << 10;
/// About what a line takes besides its accounts and its asset.
const LINE_BYTES: usize = 240;

/// The organisations that wrote the transactions of a decision.
pub(super) struct Authors<'a> {
    keeper: &'a Name,
    by_transaction: BTreeMap<Hash, &'a Name>,
    by_extract: BTreeMap<(&'a Name, &'a Name), BTreeSet<&'a Name>>,
}

impl<'a> Authors<'a> {
    pub fn of(committed: &CommittedDecision<'a>, registry: &'a Registry) -> Self {
        let keeper = &committed.author.organisation;
        let mut authors =
            Self { keeper, by_transaction: BTreeMap::new(), by_extract: BTreeMap::new() };
        for transaction in &committed.accepted {
            let author = &transaction.author.organisation;
            authors.by_transaction.insert(transaction.id, author);
            let mut extracts = ExtractReaders::new();
            transaction.add_extracts(&mut extracts, registry);
            for accounts in extracts.into_keys() {
                authors.by_extract.entry(accounts).or_default().insert(author);
            }
        }
        authors
    }

    /// Moves the bytes of an extract from its keeper to the authors, in proportion to their lines.
    pub fn charge(
        &self,
        rows: &mut Rows<'_>,
        roots: &ExtractRoots,
        content: &PrivateContent,
        extract: &Extract,
    ) -> Result<(), StateError> {
        let authors =
            self.by_extract.get(&(&roots.book, &roots.organisation)).into_iter().flatten();
        let mut weights: BTreeMap<_, _> = authors.map(|author| (*author, LINE_BYTES)).collect();
        for ExtractLine { account, asset, movement } in &extract.lines {
            let author =
                self.by_transaction.get(&movement.transaction).copied().unwrap_or(self.keeper);
            let names =
                account.len() + asset.len() + movement.counterparty.as_ref().map_or(0, String::len);
            *weights.entry(author).or_default() += LINE_BYTES + names;
        }
        let mut bytes_left = CONTENT_OVERHEAD_BYTES as i64 + content.size() as i64;
        let mut weight_left = weights.values().sum::<usize>() as i64;
        for (author, weight) in weights {
            let share = bytes_left * weight as i64 / weight_left;
            bytes_left -= share;
            weight_left -= weight as i64;
            rows.change(charge_key(self.keeper, author), |charge: &mut i64| *charge += share)?;
            rows.change(charge_key(self.keeper, self.keeper), |charge: &mut i64| *charge -= share)?;
        }
        Ok(())
    }
}

pub(super) fn charge_key(keeper: &Name, organisation: &Name) -> Vec<u8> {
    key("charge", format_args!("{keeper}/{organisation}"))
}

impl Bookkeeping<'_> {
    /// The bytes of extracts that an organisation has caused, less those that others have caused in
    /// books that it keeps.
    pub fn charge(&self, organisation: &Name) -> Result<i64, StateError> {
        let keepers: BTreeSet<_> =
            self.registry.books.values().flat_map(|book| &book.keeper).collect();
        keepers
            .into_iter()
            .map(|keeper| Rows::new(self.books).get::<i64>(&charge_key(keeper, organisation)))
            .sum()
    }
}
