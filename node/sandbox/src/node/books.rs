//! A node's copy of private books.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::{Arc, RwLockReadGuard},
};

use minidlt_logic::stores::{BookStore, FetchedContent, VaultNotes as _, VaultStore as _};
use minidlt_protocol::{
    bookkeeping::{
        Advance, AuditStore, BookUpdate, Bookkeeping, CommittedDecision, Course, RegistryHistory,
    },
    decision::{DecisionEntry, KeeperEntry},
    private_keyed::Contents,
    registry::Registry,
    state::{Entry, StateError, StateReader, Table, encode_row},
    transaction::Effect,
    types::{Hash, Height, Name},
};

use super::Node;
use crate::{
    chain::Chain,
    meter::{self, Stage},
};

#[derive(Clone, Default)]
pub(super) struct Books {
    rows: BTreeMap<Vec<u8>, Vec<u8>>,
}

#[derive(Clone, Default)]
pub(super) struct Following {
    /// The keepers whose decisions the node follows.
    followed: BTreeSet<Name>,
    registries: RegistryHistory,
}

struct NodeStore<'a> {
    node: &'a Node,
    chain: &'a Chain,
}

impl AuditStore for NodeStore<'_> {
    fn registry(&self) -> Arc<Registry> {
        self.chain.registry.clone()
    }

    fn state_version(&self, height: Height) -> Result<u64, StateError> {
        Ok(self.chain.state_version(height))
    }

    fn contents_of<'a>(&'a self, holder: &'a Name) -> Box<dyn Contents + 'a> {
        Box::new(self.node.vault.view(holder))
    }

    fn is_erased(&self, record: &Hash) -> Result<bool, StateError> {
        Ok(self.node.vault.is_purged_for_any(record)?)
    }

    fn has_passed(&self, transaction: &Hash, registry: &Arc<Registry>) -> bool {
        self.node.vault.checks().has_passed(transaction, registry)
    }
}

impl BookStore for Books {
    fn is_damaged(&self) -> bool {
        false
    }

    fn hold(&self) -> Option<RwLockReadGuard<'_, ()>> {
        None
    }
}

impl StateReader for Books {
    fn get(&self, _: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        meter::count(|counts| counts.state_reads += 1);
        Ok(self.rows.get(key).cloned())
    }

    fn range(
        &self,
        _: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        meter::count(|counts| counts.state_reads += 1);
        let rows = self.rows.range(from.to_vec()..to.to_vec()).take(limit);
        Ok(rows.map(|(key, row)| (key.clone(), row.clone())).collect())
    }
}

impl Node {
    pub(crate) fn books(&self) -> &dyn StateReader {
        &self.vault.books
    }

    pub fn bookkeeping<T>(&self, chain: &Chain, read: impl FnOnce(&Bookkeeping<'_>) -> T) -> T {
        self.local(chain, chain.head.created).bookkeeping(read)
    }

    /// Posts and checks the decisions that are new, or whose contents have arrived.
    pub(crate) fn audit(&mut self, chain: &Chain) -> Result<(), StateError> {
        let _stage = meter::enter(Stage::Audit);
        for keeper in
            chain.registry.books.values().flat_map(|book| &book.keeper).collect::<BTreeSet<_>>()
        {
            match self.bookkeeping(chain, |books| {
                books.course(keeper, self.following.followed.contains(keeper))
            })? {
                Course::Ignore => {}
                Course::Follow => {
                    self.following.followed.insert(keeper.clone());
                    let mut registries = mem::take(&mut self.following.registries);
                    self.follow(keeper, chain, &mut registries)?;
                    self.sweep(keeper, chain, &mut registries)?;
                    self.following.registries = registries;
                }
                Course::Rebuild { kept, .. } => {
                    self.vault.books.rows.clear();
                    self.store(kept)?;
                    return self.audit(chain);
                }
            }
        }
        Ok(())
    }

    /// As after damage to their files. The node rebuilds them from its contents.
    pub fn lose_books(&mut self) {
        self.vault.books = Books::default();
        self.following = Following::default();
    }

    fn follow(
        &mut self,
        keeper: &Name,
        chain: &Chain,
        registries: &mut RegistryHistory,
    ) -> Result<(), StateError> {
        let last = KeeperEntry::read(&*chain.state, keeper)?.decisions;
        let mut was_reset = false;
        loop {
            let number = self.bookkeeping(chain, |books| books.position(keeper))?.decisions + 1;
            if number > last {
                return Ok(());
            }
            let committed = self.decision(keeper, number, chain)?;
            let store = NodeStore { node: self, chain };
            match self.bookkeeping(chain, |books| {
                books.visit_next(&committed, number, &store, registries)
            })? {
                Advance::Visit(visit) => self.store(visit.update)?,
                Advance::Reset(_) if was_reset => {
                    return Err(StateError(format!(
                        "the books of {keeper} are rebuilt without end"
                    )));
                }
                Advance::Reset(update) => {
                    was_reset = true;
                    self.store(update)?;
                }
            }
        }
    }

    /// Visits the open decisions whose contents have arrived.
    fn sweep(
        &mut self,
        keeper: &Name,
        chain: &Chain,
        registries: &mut RegistryHistory,
    ) -> Result<(), StateError> {
        let mut last = 0;
        while let Some(number) = self.bookkeeping(chain, |books| books.next_open(keeper, last))? {
            let store = NodeStore { node: self, chain };
            if self.bookkeeping(chain, |books| {
                books.is_due(keeper, number, &|id| store.is_erased(id))
            })? {
                let committed = self.decision(keeper, number, chain)?;
                let visit = self.bookkeeping(chain, |books| {
                    books.inspect(&committed, number, &store, registries)
                })?;
                self.store(visit.update)?;
            }
            last = number;
        }
        Ok(())
    }

    /// Its transactions are left out unless it concerns this node.
    pub fn decision<'a>(
        &self,
        keeper: &Name,
        number: u64,
        chain: &'a Chain,
    ) -> Result<CommittedDecision<'a>, StateError> {
        let entry = DecisionEntry::read(&*chain.state, keeper, number)?;
        let committed = entry.and_then(|entry| committed_decision(entry, chain));
        let mut committed = committed
            .ok_or_else(|| StateError(format!("decision {number} of {keeper} is missing")))?;
        if !self.bookkeeping(chain, |books| books.concerns(committed.decision))? {
            committed.accepted.clear();
        }
        Ok(committed)
    }

    fn store(&mut self, update: BookUpdate) -> Result<(), StateError> {
        for (key, value) in update.writes {
            meter::count_written(key.len() + value.as_ref().map_or(0, Vec::len));
            match value {
                Some(value) => {
                    self.vault.books.rows.insert(key.clone(), encode_row(&key, 0, Some(&value)))
                }
                None => self.vault.books.rows.remove(&key),
            };
        }
        let by = &self.identity.organisation;
        let extracts = update.extracts.into_iter();
        let extracts = extracts.map(|(id, content)| FetchedContent { id, by: by.clone(), content });
        self.vault.keep_fetched(&extracts.collect::<Vec<_>>())?;
        Ok(())
    }
}

fn committed_decision(entry: DecisionEntry, chain: &Chain) -> Option<CommittedDecision<'_>> {
    let (transaction, _) = chain.transaction(&entry.transaction)?;
    let Effect::Decide(decision) = &transaction.effect else { return None };
    let decided = decision.transactions.iter().filter_map(|id| chain.transaction(id));
    let accepted =
        decided.filter(|(_, result)| result.is_ok()).map(|(shared, _)| &***shared).collect();
    Some(CommittedDecision { entry, author: &transaction.author, decision, accepted })
}
