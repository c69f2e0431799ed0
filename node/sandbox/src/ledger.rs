//! The chain as a node's logic reads it.

use std::sync::Arc;

use minidlt_logic::stores::{CommittedPrivate, Inclusion, LedgerStore, ReadError};
use minidlt_protocol::{
    block::{Block, DecidedBlock, Head},
    contract::SharedReader,
    inventory::InventoryChange,
    keyed::Moment,
    private::ID_PREFIX_BYTES,
    state::{self, RecordReader as _},
    transaction::TransactionBytes,
    types::{Hash, Height},
};

use crate::chain::{Chain, CommittedBlock};

impl Chain {
    fn block_at(&self, height: Height) -> Option<&CommittedBlock> {
        self.blocks_after(height.previous()?).first().map(Arc::as_ref)
    }
}

impl LedgerStore for Chain {
    fn head(&self) -> Head {
        self.head.clone()
    }

    fn state(&self) -> SharedReader {
        self.state.clone()
    }

    fn state_version(&self, height: Height) -> Result<u64, ReadError> {
        Ok(self.state_version(height))
    }

    fn values_of(&self, key: &[u8], limit: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        let mut values = Vec::new();
        for version in 0..=self.head.state_version {
            values.extend(state::value(&*self.state, version, key)?);
        }
        values.dedup();
        values.truncate(limit);
        Ok(values)
    }

    fn block(&self, height: Height) -> Result<Option<Block>, ReadError> {
        Ok(self.block_at(height).map(|block| Block {
            header: block.header.clone(),
            transactions: block.transactions.iter().map(|one| one.bytes.clone()).collect(),
        }))
    }

    fn recent(&self, height: Height) -> Option<Arc<DecidedBlock>> {
        self.recent.iter().find(|block| block.header.height == height).cloned()
    }

    fn block_hash(&self, height: Height) -> Result<Option<Hash>, ReadError> {
        Ok(self.block_at(height).map(|block| block.header.hash(&self.network_at(height))))
    }

    fn network_at(&self, height: Height) -> Hash {
        self.lineage.network_at(height)
    }

    fn moment(&self, height: Height) -> Result<Moment, ReadError> {
        let founded = self.lineage.founding().created;
        let created = self.block_at(height).map_or(founded, |block| block.header.created);
        Ok(Moment { created, height })
    }

    fn locate(&self, id: &Hash) -> Result<Option<Inclusion>, ReadError> {
        let found = self.state.transactions.get(id).zip(self.transaction(id));
        Ok(found.map(|(place, (_, result))| Inclusion {
            height: place.height,
            position: place.position as usize,
            outcome: result.clone(),
        }))
    }

    fn transaction(&self, id: &Hash) -> Result<Option<(Inclusion, TransactionBytes)>, ReadError> {
        let bytes = self.transaction(id).map(|(transaction, _)| transaction.bytes.clone());
        Ok(self.locate(id)?.zip(bytes))
    }

    fn private_record(&self, id: &Hash) -> Result<Option<CommittedPrivate>, ReadError> {
        let found = self.state.id_with_prefix(&id.as_bytes()[..ID_PREFIX_BYTES])?;
        let Some((transaction, result)) = found.and_then(|found| self.transaction(&found)) else {
            return Ok(None);
        };

        // A batch has many records, so only the wanted one is copied.
        let is_ok = result.is_ok();
        let mut changes = InventoryChange::of_transaction(transaction, is_ok);
        changes.retain(|change| match change {
            InventoryChange::Store(new) | InventoryChange::Discard(new) => new.id == *id,
            InventoryChange::Share(_) | InventoryChange::Purge(_) => false,
        });

        let by = &transaction.author.organisation;
        Ok(CommittedPrivate::among(changes, transaction.id, by, is_ok)
            .pop_first()
            .map(|(_, it)| it))
    }
}
