//! What the chain says about private contents.

use minidlt_protocol::{
    codec,
    custody::{LedgerHistory, hosts_of},
    inventory::InventoryChange,
    private::{ID_PREFIX_BYTES, PrivateRecord},
    registry::{EntryKey, Organisation},
    state::{self, RecordReader as _, StateError},
    transaction::Effect,
    types::{Hash, Name},
};

use crate::chain::Chain;

impl LedgerHistory for Chain {
    fn private_record(&self, id: &Hash) -> Result<Option<PrivateRecord>, StateError> {
        let found = self.state.id_with_prefix(&id.as_bytes()[..ID_PREFIX_BYTES])?;
        let Some((transaction, _)) = found.and_then(|found| self.transaction(&found)) else {
            return Ok(None);
        };
        Ok(InventoryChange::of_transaction(transaction, true).into_iter().find_map(|change| {
            match change {
                InventoryChange::Store(new) if new.id == *id => Some(new.record.into_owned()),
                _ => None,
            }
        }))
    }

    fn hosts_of(&self, member: &Name) -> Result<Vec<Name>, StateError> {
        hosts_of(member, &self.registry, || self.entries_of(member))
    }
}

impl Chain {
    fn entries_of(&self, member: &Name) -> Result<Vec<Organisation>, StateError> {
        let key = EntryKey::Organisation(member.clone()).to_string();
        let mut entries = Vec::new();
        for block in &self.blocks {
            if block
                .transactions
                .iter()
                .any(|transaction| matches!(transaction.effect, Effect::Change(_)))
                && let Some(bytes) =
                    state::value(&*self.state, block.state_version, key.as_bytes())?
            {
                entries.push(
                    codec::decode(&bytes, bytes.len())
                        .map_err(|error| StateError(format!("{key}: {error}")))?,
                );
            }
        }
        Ok(entries)
    }
}
