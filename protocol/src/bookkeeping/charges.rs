//! Decides whose storage quota an extract counts against. A node stores extracts under the name of
//! their keeper, but members cause them, so `extract_audit` moves the bytes to the authors.
//!
//! The charges are part of the books, so they are the same after a node has fetched or restored
//! everything.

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

/// The bytes that a content takes on disk besides its record, rounded up.
pub const CONTENT_OVERHEAD_BYTES: u64 = 1 << 10;
/// The approximate size of an extract's line, without the names of its accounts and its asset.
const LINE_BYTES: usize = 240;

/// The organisations that wrote the accepted transactions of a decision.
pub(super) struct Authors<'a> {
    keeper: &'a Name,
    by_transaction: BTreeMap<Hash, &'a Name>,
    /// The authors that cause each extract, by its book and organisation.
    by_extract: BTreeMap<(&'a Name, &'a Name), BTreeSet<&'a Name>>,
}

impl<'a> Authors<'a> {
    pub fn of(committed: &CommittedDecision<'a>, registry: &'a Registry) -> Self {
        let mut by_transaction = BTreeMap::new();
        let mut by_extract = BTreeMap::<_, BTreeSet<_>>::new();
        for transaction in &committed.accepted {
            let author = &transaction.author.organisation;
            by_transaction.insert(transaction.id, author);

            let mut extracts = ExtractReaders::new();
            transaction.add_extracts(&mut extracts, registry);
            for extract in extracts.into_keys() {
                by_extract.entry(extract).or_default().insert(author);
            }
        }

        Self { keeper: &committed.author.organisation, by_transaction, by_extract }
    }

    /// Moves the bytes of an extract from its keeper to the authors, in proportion to their lines.
    pub fn charge(
        &self,
        rows: &mut Rows<'_>,
        roots: &ExtractRoots,
        content: &PrivateContent,
        extract: &Extract,
    ) -> Result<(), StateError> {
        let weights = self.weights(roots, extract);

        // Each share is taken from the remainder, so rounding loses no byte.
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

    /// Estimates how many bytes of an extract each author has caused.
    fn weights(&self, roots: &ExtractRoots, extract: &Extract) -> BTreeMap<&'a Name, usize> {
        // Even an empty extract takes space, so each author starts with the weight of one line.
        let mut weights = BTreeMap::new();
        if let Some(authors) = self.by_extract.get(&(&roots.book, &roots.organisation)) {
            weights.extend(authors.iter().map(|author| (*author, LINE_BYTES)));
        }

        for ExtractLine { account, asset, movement } in &extract.lines {
            let author =
                self.by_transaction.get(&movement.transaction).copied().unwrap_or(self.keeper);
            let counterparty = movement.counterparty.as_deref().unwrap_or_default();
            let line_bytes = LINE_BYTES + account.len() + asset.len() + counterparty.len();
            *weights.entry(author).or_default() += line_bytes;
        }
        weights
    }
}

pub(super) fn charge_key(keeper: &Name, organisation: &Name) -> Vec<u8> {
    key("charge", format_args!("{keeper}/{organisation}"))
}

impl Bookkeeping<'_> {
    /// Returns the bytes of extracts that an organisation has caused, less those that others have
    /// caused in books that it keeps.
    pub fn charge(&self, organisation: &Name) -> Result<i64, StateError> {
        let keepers: BTreeSet<_> =
            self.registry.books.values().filter_map(|book| book.keeper.as_ref()).collect();

        let rows = Rows::new(self.books);
        keepers.into_iter().map(|keeper| rows.get::<i64>(&charge_key(keeper, organisation))).sum()
    }
}
