//! Numbers the equal entries of an account within one file. Its statements may overlap, so each
//! numbers them anew, unless it is proven to continue the last one.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::types::Hash;

use super::period::Balances;

/// What can prove that a statement continues another.
#[derive(Clone, Default)]
pub struct Heading {
    pub balances: Option<Balances>,
    pub page: Option<u64>,
}

#[derive(Default)]
pub struct Numbering {
    /// How many entries had each digest so far.
    counts: BTreeMap<Hash, u32>,
    /// The position in the file of the last statement with entries, from 1.
    statement: usize,
    balances: Option<Balances>,
    /// The pages of that statement so far.
    pages: BTreeSet<u64>,
}

impl Numbering {
    /// Goes on to the statement at this position, unless it is there already.
    pub fn enter(&mut self, statement: usize, heading: &Heading) {
        if statement == self.statement {
            return;
        }

        if !self.is_further_page(heading) {
            self.pages.clear();
            if !self.leads_to(heading) {
                self.counts.clear();
            }
        }

        self.statement = statement;
        self.balances.clone_from(&heading.balances);
        self.pages.extend(heading.page);
    }

    /// Returns the number of an entry among its equals, from 1.
    pub fn next(&mut self, digest: Hash) -> u32 {
        let count = self.counts.entry(digest).or_default();
        *count += 1;
        *count
    }

    fn is_further_page(&self, heading: &Heading) -> bool {
        !self.pages.is_empty() && heading.page.is_some_and(|page| !self.pages.contains(&page))
    }

    /// A statement that closes as it opens proves nothing: its repetition would open there, too.
    fn leads_to(&self, heading: &Heading) -> bool {
        let (Some(last), Some(next)) = (&self.balances, &heading.balances) else { return false };
        last.closing.amount == next.opening.amount && last.closing.amount != last.opening.amount
    }
}
