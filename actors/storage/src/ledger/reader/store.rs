//! The ledger as the node's logic reads it.

use std::sync::Arc;

use minidlt_logic::stores::LedgerStore;
use minidlt_protocol::{
    block::{Block, DecidedBlock, Head},
    contract::SharedReader,
    keyed::Moment,
    transaction::TransactionBytes,
    types::{Hash, Height},
};

use super::{CommittedPrivate, Inclusion, ReadError, Reader};

impl LedgerStore for Reader {
    fn head(&self) -> Head {
        self.head()
    }

    fn state(&self) -> SharedReader {
        self.state()
    }

    fn state_version(&self, height: Height) -> Result<u64, ReadError> {
        self.state_version(height)
    }

    fn values_of(&self, key: &[u8], limit: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        let mut values = Vec::new();
        for change in self.history(key, None, limit)? {
            values.extend(self.value_at(key, change.height)?);
        }
        Ok(values)
    }

    fn block(&self, height: Height) -> Result<Option<Block>, ReadError> {
        self.block(height)
    }

    fn recent(&self, height: Height) -> Option<Arc<DecidedBlock>> {
        self.recent(height)
    }

    fn block_hash(&self, height: Height) -> Result<Option<Hash>, ReadError> {
        Ok(self.outline(height)?.map(|block| block.header.hash(&self.network_at(height))))
    }

    fn network_at(&self, height: Height) -> Hash {
        self.lineage().network_at(height)
    }

    fn moment(&self, height: Height) -> Result<Moment, ReadError> {
        self.moment(height)
    }

    fn locate(&self, id: &Hash) -> Result<Option<Inclusion>, ReadError> {
        self.locate(id)
    }

    fn transaction(&self, id: &Hash) -> Result<Option<(Inclusion, TransactionBytes)>, ReadError> {
        self.transaction(id)
    }

    fn private_record(&self, id: &Hash) -> Result<Option<CommittedPrivate>, ReadError> {
        self.private_record(id)
    }

    fn contain(&self, ids: &[Hash]) -> Result<Vec<bool>, ReadError> {
        self.contain(ids)
    }
}
