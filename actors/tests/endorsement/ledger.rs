//! A ledger without blocks, on which each id names the same private record.

use std::sync::Arc;

use minidlt_logic::stores::{CommittedPrivate, Inclusion, LedgerStore, ReadError};
use minidlt_protocol::{
    block::{Block, DecidedBlock, Head},
    contract::SharedReader,
    inventory::ContentKind,
    keyed::Moment,
    private::PrivateRecord,
    state::Empty,
    transaction::TransactionBytes,
    types::{Hash, Height},
};

pub struct OneRecord(pub Option<PrivateRecord>);

impl LedgerStore for OneRecord {
    fn private_record(&self, id: &Hash) -> Result<Option<CommittedPrivate>, ReadError> {
        Ok(self.0.clone().map(|record| CommittedPrivate {
            transaction: *id,
            by: record.holders[0].clone(),
            is_ok: true,
            kind: ContentKind::Record,
            record,
        }))
    }

    fn state(&self) -> SharedReader {
        Arc::new(Empty)
    }

    fn head(&self) -> Head {
        unreachable!("endorsing reads no blocks")
    }

    fn state_version(&self, _: Height) -> Result<u64, ReadError> {
        unreachable!("endorsing reads no blocks")
    }

    fn values_of(&self, _: &[u8], _: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        unreachable!("endorsing reads no blocks")
    }

    fn block(&self, _: Height) -> Result<Option<Block>, ReadError> {
        unreachable!("endorsing reads no blocks")
    }

    fn recent(&self, _: Height) -> Option<Arc<DecidedBlock>> {
        unreachable!("endorsing reads no blocks")
    }

    fn block_hash(&self, _: Height) -> Result<Option<Hash>, ReadError> {
        unreachable!("endorsing reads no blocks")
    }

    fn network_at(&self, _: Height) -> Hash {
        unreachable!("endorsing reads no blocks")
    }

    fn moment(&self, _: Height) -> Result<Moment, ReadError> {
        unreachable!("endorsing reads no blocks")
    }

    fn locate(&self, _: &Hash) -> Result<Option<Inclusion>, ReadError> {
        unreachable!("endorsing reads no blocks")
    }

    fn transaction(&self, _: &Hash) -> Result<Option<(Inclusion, TransactionBytes)>, ReadError> {
        unreachable!("endorsing reads no blocks")
    }
}
