//! A node's copy of private books.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    bookkeeping::{BookUpdate, Bookkeeping, CommittedDecision},
    decision::{DecisionEntry, KeeperEntry},
    private::ContentId,
    state::{Entry, StateError, StateReader, Table, encode_row},
    transaction::Effect,
    types::Name,
};

use super::Node;
use crate::chain::Chain;

#[derive(Clone, Default)]
pub(super) struct Books(BTreeMap<Vec<u8>, Vec<u8>>);

impl StateReader for Books {
    fn get(&self, _: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        Ok(self.0.get(key).cloned())
    }

    fn range(&self, _: Table, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Entry>, StateError> {
        let rows = self.0.range(from.to_vec()..to.to_vec()).take(limit);
        Ok(rows.map(|(key, row)| (key.clone(), row.clone())).collect())
    }
}

impl Node {
    pub fn bookkeeping<T>(&self, chain: &Chain, read: impl FnOnce(&Bookkeeping<'_>) -> T) -> T {
        read(&Bookkeeping {
            own: &self.identity.organisation,
            ledger: &*chain.state,
            registry: &chain.registry,
            books: &self.books,
            contents: &|id: &ContentId| Ok(self.vault.get(id).cloned()),
        })
    }

    /// Posts and checks the decisions that are new, or whose contents have arrived.
    pub(crate) fn audit(&mut self, chain: &Chain) -> Result<(), StateError> {
        for keeper in BTreeSet::from_iter(chain.registry.books.values().flat_map(|book| &book.keeper)) {
            let position = self.bookkeeping(chain, |books| books.position(keeper))?;
            if self.bookkeeping(chain, |books| books.is_outdated(&position)) {
                let findings = self.bookkeeping(chain, |books| books.findings())?;
                self.books = Books::default();
                self.store(findings);
                return self.audit(chain);
            }
            for number in position.decisions + 1..=KeeperEntry::read(&*chain.state, keeper)?.decisions {
                self.visit(keeper, number, chain)?;
            }
            let mut last = 0;
            while let Some(number) = self.bookkeeping(chain, |books| books.next_open(keeper, last))? {
                if self.bookkeeping(chain, |books| books.is_due(keeper, number, &|id| Ok(self.vault.is_erased(id))))? {
                    self.visit(keeper, number, chain)?;
                }
                last = number;
            }
        }
        Ok(())
    }

    fn visit(&mut self, keeper: &Name, number: u64, chain: &Chain) -> Result<(), StateError> {
        let entry = DecisionEntry::read(&*chain.state, keeper, number)?;
        let committed = entry.and_then(|entry| committed_decision(entry, chain));
        let committed = committed.ok_or_else(|| StateError(format!("decision {number} of {keeper} is missing")))?;
        let visit =
            self.bookkeeping(chain, |books| books.visit(&committed, number, &|id| Ok(self.vault.is_erased(id))))?;
        self.store(visit.update);
        Ok(())
    }

    fn store(&mut self, update: BookUpdate) {
        for (key, value) in update.writes {
            match value {
                Some(value) => self.books.0.insert(key.clone(), encode_row(&key, 0, Some(&value))),
                None => self.books.0.remove(&key),
            };
        }
        update.extracts.into_iter().for_each(|(id, content)| self.vault.keep(id, content));
    }
}

fn committed_decision(entry: DecisionEntry, chain: &Chain) -> Option<CommittedDecision<'_>> {
    let (transaction, _) = chain.transaction(&entry.transaction)?;
    let Effect::Decide(decision) = &transaction.effect else { return None };
    let decided = decision.transactions.iter().filter_map(|id| chain.transaction(id));
    let accepted = decided.filter(|(_, result)| result.is_ok()).map(|(shared, _)| &***shared).collect();
    Some(CommittedDecision { entry, author: &transaction.author, decision, accepted })
}
