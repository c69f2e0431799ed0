//! Executes changes of the registry, and writes the registry at the end of the block.

use std::sync::Arc;

use minidlt_core::{codec, types::RulesVersion};
use minidlt_rules::{
    books::Closing,
    governance::{self, Change, ChangeRefused},
    private_keyed::adoption_row,
    registry::EntryKey,
    tally,
    transaction::Transaction,
};

use super::{ExecutionResult, PendingState, RecordReader};

impl<R: RecordReader + Send + Sync + 'static> PendingState<'_, R> {
    /// Applies a change of the registry, if it is still allowed after the earlier transactions of
    /// this block.
    pub(super) fn change_registry(
        &mut self,
        change: &Change,
        transaction: &Transaction,
        position: u64,
    ) -> ExecutionResult {
        let Some(signers) = self.signers(transaction) else {
            return self.failed([ChangeRefused::Author(transaction.author.clone()).detail()]);
        };
        if let Err(refusal) = governance::permit(change, &signers, &self.registry) {
            return self.failed([refusal.detail()]);
        }

        let registry = Arc::make_mut(&mut self.registry);
        let keys = match governance::apply_signed(change, &signers, registry, self.created) {
            Ok(keys) => keys,
            Err(refusal) => return self.failed([refusal.detail()]),
        };
        self.changed.extend(keys.into_iter().map(|key| (key, position)));

        if let Some(close) = change.closing() {
            let key = Closing::key(&close.name, close.through);
            let closing = Closing::new(close.through, transaction.id, self.height(), self.created);
            self.writes.insert(key.into(), Some(codec::encode(&closing)));
        }
        ExecutionResult::Ok
    }

    /// Completes and writes the registry after the last transaction of the block.
    pub(super) fn write_registry(&mut self) {
        if self.changed.is_empty() {
            // A failed change may have made a copy, but callers expect the same `Arc`.
            self.registry = self.registry_before.clone();
        } else {
            let validator_keys = self.follow_member_changes();
            self.write_changed_entries(&validator_keys);
        }

        // The block's writes began with these rows.
        if !self.registry_before.unwritten.is_empty() {
            Arc::make_mut(&mut self.registry).unwritten.clear();
        }
    }

    /// Disables contracts that nobody can call any more, and updates the validator sets. Returns
    /// the keys of the sets that were removed or added.
    ///
    /// This is done once for all changes of members in the block, and recorded for the last one.
    fn follow_member_changes(&mut self) -> Vec<EntryKey> {
        let Some(&(_, position)) = self.changed.iter().rfind(|(key, _)| is_member(key)) else {
            return Vec::new();
        };
        self.disable_deserted(position);

        let height = self.height();
        let validator_keys = Arc::make_mut(&mut self.registry).update_validators(height);
        if let Some(new_set) = validator_keys.last() {
            self.changed.push((new_set.clone(), position));
        }
        validator_keys
    }

    fn write_changed_entries(&mut self, validator_keys: &[EntryKey]) {
        if self.changed.iter().any(|(key, _)| is_definition(key)) {
            self.writes.extend(tally::mark(&self.registry));
            self.writes.extend(self.registry.version_rows(Some(self.registry_before)));
        }

        let changed_keys = self.changed.iter().map(|(key, _)| key);
        for key in changed_keys.chain(validator_keys) {
            self.writes.insert(key.to_bytes(), self.registry.encoded(key));
        }
    }

    /// Adopts the version of the rules that the block's header names, if it is a new one.
    pub(super) fn adopt_rules(&mut self, rules: RulesVersion) {
        let old_rules = self.registry_before.rules;
        if rules == old_rules {
            return;
        }

        self.writes.extend(adoption_row(old_rules, rules, self.block_moment()));
        Arc::make_mut(&mut self.registry).adopt(rules);
        self.writes.extend(self.registry.version_rows(Some(self.registry_before)));
        self.writes.insert(EntryKey::Rules.to_bytes(), Some(codec::encode(&rules)));
    }
}

fn is_member(key: &EntryKey) -> bool {
    matches!(key, EntryKey::Organisation(_) | EntryKey::Node(_) | EntryKey::User(_))
}

fn is_definition(key: &EntryKey) -> bool {
    matches!(key, EntryKey::RecordType(_) | EntryKey::Book(_))
}
