//! The program of a lying keeper. All else in its decision agrees with the lie, so only one check
//! can find that.

use minidlt_protocol::{
    block::SharedTransaction,
    bookkeeping::{Bookkeeping, DecisionDraft, Extract},
    books::{Balance, BalanceEntry, BalanceId, BalanceTree, BookTable, Control, Journal, latest},
    codec,
    decimal::Decimal,
    decision::{Decision, ExtractRoots, balances_key},
    keyed::{Moment, digest},
    merkle::inner_hash,
    private::PrivateContent,
    state::{Entry, StateError, StateReader, Table, Writes, encode_row},
    tally::Posting,
    transaction::ExtractReaders,
    types::{Hash, Identity, Timestamp},
};
use minidlt_sandbox::{Error, Result};

use super::{EARLY_DAY, inapplicable};
use crate::{history::Lie, model::Org, world::convert};

pub(super) struct FalseKeeper<'a> {
    pub books: &'a Bookkeeping<'a>,
    pub author: &'a Identity,
    pub waiting: &'a [SharedTransaction],
    pub now: Timestamp,
}

/// An extract while it is falsified.
struct Page {
    roots: ExtractRoots,
    content: PrivateContent,
    extract: Extract,
}

impl FalseKeeper<'_> {
    pub fn decide(&self, lies: &[Lie]) -> Result<DecisionDraft> {
        let lenient = Bookkeeping { books: &LenientBooks(self.books.books), ..*self.books };
        let books = if lies.contains(&Lie::AcceptAll) { &lenient } else { self.books };
        let round =
            books.decide(self.author, self.waiting.iter().map(|shared| &***shared), self.now)?;
        let DecisionDraft { mut decision, extracts } = round.draft.ok_or_else(inapplicable)?;
        if lies.contains(&Lie::AcceptAll) {
            decision.refused.clear();
        } else if lies.contains(&Lie::RefuseAll) {
            decision.refused.clone_from(&decision.transactions);
        }
        let mut pages = self.pages(&decision, &extracts)?;
        lies.iter().try_for_each(|lie| self.falsify(&mut pages, *lie)).ok_or_else(inapplicable)?;
        pages.iter_mut().try_for_each(|page| self.seal(page, lies))?;
        let (roots, extracts) = pages.into_iter().map(|page| (page.roots, page.content)).unzip();
        Ok(DecisionDraft { decision: Decision { extracts: roots, ..decision }, extracts })
    }

    /// Those that validators expect. An invalid transaction moves nothing in them, as at an
    /// auditor.
    fn pages(&self, decision: &Decision, contents: &[PrivateContent]) -> Result<Vec<Page>> {
        let mut expected = ExtractReaders::new();
        for transaction in self.waiting {
            if decision.transactions.contains(&transaction.id)
                && !decision.refused.contains(&transaction.id)
            {
                transaction.add_extracts(&mut expected, self.books.registry);
            }
        }
        let mut pages = Vec::new();
        for ((book, organisation), readers) in expected {
            let seed = inner_hash(&Hash::ZERO, &digest(&codec::encode(&(book, organisation))));
            let empty = PrivateContent::new(
                self.author.clone(),
                *seed.as_bytes(),
                convert(Extract::default())?,
            );
            let mut drafted = decision.extracts.iter().zip(contents);
            let drafted = drafted
                .find(|(roots, _)| roots.book == *book && roots.organisation == *organisation);
            let content = drafted.map_or(empty, |(_, content)| content.clone());
            let roots = ExtractRoots {
                book: book.clone(),
                organisation: organisation.clone(),
                root: Hash::ZERO,
                balances: drafted.map_or(Hash::ZERO, |(roots, _)| roots.balances),
                readers: readers.into_iter().cloned().collect(),
            };
            pages.push(Page { roots, extract: Extract::of(&content).unwrap_or_default(), content });
        }
        Ok(pages)
    }

    /// `None` if the lie does not apply.
    fn falsify(&self, pages: &mut [Page], lie: Lie) -> Option<()> {
        let find = |owner: Org| {
            pages.iter().position(|page| {
                page.roots.organisation == owner.name() && !page.extract.lines.is_empty()
            })
        };
        match lie {
            Lie::Amount(owner, amount) => {
                let movement = &mut pages[find(owner)?].extract.lines[0].movement;
                movement.amount = movement.amount.checked_add(amount.into()).ok()?;
            }
            Lie::Backdate(owner) => {
                pages[find(owner)?].extract.lines[0].movement.date = EARLY_DAY.parse().ok()
            }
            Lie::Forced(owner) => pages[find(owner)?].extract.lines[0].movement.forced ^= true,
            Lie::NoMovements(owner) => pages[find(owner)?].extract.lines.clear(),
            Lie::UnknownRecord(owner) => {
                pages[find(owner)?].extract.lines[0].movement.key = Hash::ZERO.to_string()
            }
            Lie::ForeignMovements(owner) => {
                let position = find(owner)?;
                let lines = pages
                    .iter_mut()
                    .flat_map(|page| std::mem::take(&mut page.extract.lines))
                    .collect();
                pages[position].extract.lines = lines;
            }
            Lie::Assets => {
                let own =
                    pages.iter_mut().rfind(|page| page.roots.organisation == *self.books.own)?;
                if own.extract.assets.pop().is_none() {
                    own.extract.assets = vec!["X1".into(), "X2".into()];
                }
            }
            _ => {}
        }
        Some(())
    }

    fn seal(&self, page: &mut Page, lies: &[Lie]) -> Result<()> {
        page.content.record = convert(&page.extract)?;
        page.roots.root = page.content.root().map_err(Error::fault)?;
        let ExtractRoots { book, organisation, root, balances, .. } = &page.roots;
        let owner = convert(organisation)?;
        page.roots.balances =
            match latest(self.books.ledger, balances_key(book, organisation).as_bytes())? {
                _ if lies.contains(&Lie::Root(owner)) => *root,
                Some(last) if last == *balances || lies.contains(&Lie::Mark(owner)) => last,
                _ => self.balances_after(page)?,
            };
        Ok(())
    }

    fn balances_after(&self, page: &Page) -> Result<Hash> {
        let ExtractRoots { book, organisation, .. } = &page.roots;
        let table = BookTable::at(self.books.books, Moment::LATEST);
        let mut journal = Journal::default();
        for line in &page.extract.lines {
            let id = BalanceId::new(book, &line.account, &line.asset);
            let _uncovered =
                journal.add(&id, line.movement.clone(), &table, self.books.registry)?;
        }
        let number = self.books.position(self.books.own)?.decisions + 1;
        let tree = BalanceTree { reader: self.books.books, book, organisation };
        Ok(tree.update(&journal, (number, page.content.secret()), &mut Writes::new())?)
    }
}

/// Books in which every account is rich, none is frozen, and no record has become an asset yet.
struct LenientBooks<'a>(&'a dyn StateReader);

impl StateReader for LenientBooks<'_> {
    fn get(&self, table: Table, key: &[u8]) -> std::result::Result<Option<Vec<u8>>, StateError> {
        let Some(id) = BalanceId::of_key(key) else {
            return Ok(self.0.get(table, key)?.filter(|_| !key.starts_with(b"asset/")));
        };
        let balance = Some(match id.control() {
            // The negative reservation covers the lifting of a freeze.
            Some(Control::Freeze) => {
                Balance { balance: Decimal::from(-1_000_i64), reserved: Decimal::from(-2_000_i64) }
            }
            _ => Balance {
                balance: Decimal::from(1_000_000_u64),
                reserved: Decimal::from(500_000_u64),
            },
        });
        let Moment { height, created } = Moment::LATEST;
        let entry = BalanceEntry {
            last: Posting { height, created, digest: Hash::ZERO, balance },
            count: 1,
            peaks: vec![Hash::ZERO],
        };
        Ok(Some(encode_row(key, 0, Some(&codec::encode(&entry)))))
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> std::result::Result<Vec<Entry>, StateError> {
        self.0.range(table, from, to, limit)
    }
}
