//! Executes the decisions and restatements of keepers, and notes what a block means for the
//! decisions that they have under way.

use std::{collections::BTreeSet, sync::Arc};

use minidlt_core::{
    codec,
    types::{Hash, Name},
};
use minidlt_rules::{
    block::Header,
    decision::{Decision, DecisionEntry, KeeperEntry, RecentBlocks},
    keyed::{Moment, digest},
    private_keyed::TagTable,
    registry::EntryKey,
    restatement::{Release, Restatement},
    transaction::Transaction,
};

use super::{ExecutionResult, PendingState, RecordReader, ReplacedDecision, StateError};

impl<R: RecordReader + Send + Sync + 'static> PendingState<'_, R> {
    /// Records a keeper's decision, which the block validity rules have checked. The transactions
    /// that it refuses follow in the block, and fail in [`Self::revise`].
    pub(super) fn record_decision(
        &mut self,
        decision: &Decision,
        transaction: &Transaction,
    ) -> Result<ExecutionResult, StateError> {
        let keeper = &transaction.author.organisation;
        let entry = DecisionEntry {
            transaction: transaction.id,
            height: self.height(),
            created: self.created,
        };
        if let Some(restatement) = decision.restatement() {
            return self.restate(&restatement, keeper, entry);
        }

        decision.execute(keeper, self.keeper_entry(keeper)?, entry, &mut self.writes);
        for id in &decision.refused {
            self.keeper_refusals.insert(*id, keeper.clone());
        }
        Ok(ExecutionResult::Ok)
    }

    /// Records a restatement, which either releases a purged record or replaces earlier extracts.
    fn restate(
        &mut self,
        restatement: &Restatement<'_>,
        keeper: &Name,
        entry: DecisionEntry,
    ) -> Result<ExecutionResult, StateError> {
        if let Some(record) = restatement.released() {
            let Some(release) = self.release_of(&record)? else {
                return Ok(self.custody_failure(Release::NOT_PURGED));
            };
            let key = Release::key(restatement.book, restatement.organisation, &record);
            if self.get(&key)?.is_some() {
                return Ok(self.custody_failure(Release::REPEATED));
            }
            self.writes.insert(key, Some(codec::encode(&release)));
        } else if !self.replaces_earlier_extracts(restatement)? {
            return Ok(self.custody_failure(ReplacedDecision::UNKNOWN));
        }

        restatement.execute(keeper, self.keeper_entry(keeper)?, entry, &mut self.writes);
        Ok(ExecutionResult::Ok)
    }

    /// Returns the release of a private record, or `None` unless an earlier block has purged it.
    fn release_of(&self, id: &Hash) -> Result<Option<Release>, StateError> {
        let Some((record, _)) = self.reader.private_record(id)? else { return Ok(None) };

        // When a ledger is verified, the reader also has blocks that come later.
        let table = TagTable::at(self.reader.as_ref(), self.head_moment());
        Release::of(id, &record, &table)
    }

    /// Returns whether each extract of a restatement replaces an original from an earlier block.
    fn replaces_earlier_extracts(&self, restatement: &Restatement<'_>) -> Result<bool, StateError> {
        for extract in &restatement.decision.extracts {
            let original = ReplacedDecision::find(self.reader.as_ref(), extract)?;
            if original.is_none_or(|original| original.height > self.head.height) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(super) fn keeper_entry(&self, keeper: &Name) -> Result<KeeperEntry, StateError> {
        KeeperEntry::of(self.get(&KeeperEntry::key(keeper))?)
    }

    /// Updates the basis on which each keeper decides. Call it after all other writes of the block.
    pub(super) fn update_bases(&mut self, header: &Header) -> Result<(), StateError> {
        let registry = Arc::clone(&self.registry);
        let keepers: BTreeSet<_> = registry.books.values().flat_map(|book| &book.keeper).collect();
        if !header.rules.keeper_rechecks() || keepers.is_empty() || self.writes.is_empty() {
            return Ok(());
        }

        for keeper in keepers {
            if header.rules != self.registry_before.rules
                || self.changed.iter().any(|(key, _)| self.concerns(key, keeper))
            {
                let entry = self.keeper_entry(keeper)?;
                let entry = KeeperEntry { last: digest(entry.last.as_bytes()), ..entry };
                self.writes.insert(KeeperEntry::key(keeper), Some(codec::encode(&entry)));
            }
        }

        let mut recent = RecentBlocks::of(self.get(RecentBlocks::KEY)?)?;
        recent.add(Moment { created: header.created, height: header.height });
        self.writes.insert(RecentBlocks::KEY.into(), Some(codec::encode(&recent)));
        Ok(())
    }

    /// Whether a changed entry can change a keeper's verdicts. Nothing counts that one member can
    /// repeat at will.
    fn concerns(&self, key: &EntryKey, keeper: &Name) -> bool {
        let registry = &self.registry;
        match key {
            EntryKey::Book(name) => {
                registry.books.get(name).is_some_and(|book| book.keeper.as_ref() == Some(keeper))
            }
            EntryKey::RecordType(name) => registry.keeper_of(name) == Some(keeper),
            EntryKey::Organisation(name) => {
                !self.registry_before.organisations.contains_key(name)
                    || self.registry_before.is_active(name) != registry.is_active(name)
            }
            _ => false,
        }
    }
}
