//! Makes receipts. Callers usually ask for the receipts of one block one after another. So the
//! parts that these share are kept for a few blocks.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, PoisonError},
};

use minidlt_protocol::{
    genesis::Lineage,
    proving::{CertifiedChain, ReceiptParts},
    receipt::{CertifiedHeader, Receipt},
    registry::EntryKey,
    state_proof::ProvenEntry,
    types::{Hash, Height},
    validator_history::ValidatorSetChange,
};

use super::{Inclusion, ReadError, Reader};

/// Limit: the number of blocks whose shared parts of receipts are kept. Each needs at most the size
/// of a block, its hashes, and the proofs of all changes of validators. Others are prepared again.
const KEPT_BLOCKS: usize = 4;

#[derive(Default)]
pub struct Receipts(Mutex<VecDeque<Arc<ReceiptParts>>>);

impl Receipts {
    pub fn make(&self, reader: &Reader, id: &Hash) -> Result<Option<Receipt>, ReadError> {
        let Some(Inclusion { height, position, outcome }) = reader.locate(id)? else {
            return Ok(None);
        };
        let Some(prepared) = self.prepared(reader, height)? else { return Ok(None) };
        let misplaced = || ReadError(format!("block {height} has no transaction {position}"));
        prepared
            .receipt(reader, &reader.registry(), position, outcome)?
            .ok_or_else(misplaced)
            .map(Some)
    }

    /// The lock is held only to look up and to store the parts. If two callers find none at the
    /// same time, both prepare them.
    fn prepared(
        &self,
        reader: &Reader,
        height: Height,
    ) -> Result<Option<Arc<ReceiptParts>>, ReadError> {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(found) = lock().iter().find(|prepared| prepared.height == height) {
            return Ok(Some(found.clone()));
        }
        let Some(prepared) = prepare(reader, height)?.map(Arc::new) else { return Ok(None) };
        let mut kept = lock();
        kept.truncate(KEPT_BLOCKS - 1);
        kept.push_front(prepared.clone());
        Ok(Some(prepared))
    }
}

fn prepare(reader: &Reader, height: Height) -> Result<Option<ReceiptParts>, ReadError> {
    if reader.outline(height.next())?.is_none() {
        return Ok(None);
    }
    let block = reader.block(height)?.ok_or_else(|| missing(height))?;
    let network = reader.lineage().network_at(height);
    let parsed =
        block.parse(&network).map_err(|error| ReadError(format!("block {height}: {error}")))?;
    let result_of = |id: &Hash| -> Result<_, ReadError> {
        Ok(reader
            .locate(id)?
            .ok_or_else(|| ReadError(format!("transaction {id} is not indexed")))?
            .outcome)
    };
    ReceiptParts::new(reader, height, parsed, result_of).map(Some)
}

fn missing(height: Height) -> ReadError {
    ReadError(format!("block {height} is missing"))
}

impl CertifiedChain for Reader {
    type Error = ReadError;

    fn lineage(&self) -> &Lineage {
        &self.database.lineage
    }

    fn header(&self, height: Height) -> Result<CertifiedHeader, ReadError> {
        self.certified_header(height)?.ok_or_else(|| missing(height))
    }

    fn version(&self, height: Height) -> Result<u64, ReadError> {
        self.database.version_at(height)
    }

    fn entry(&self, key: &EntryKey, version: u64) -> Result<ProvenEntry, ReadError> {
        self.proven(&key.to_string(), version)
    }

    fn validator_changes(&self, height: Height) -> Result<Vec<ValidatorSetChange>, ReadError> {
        self.voter_changes(height)
    }
}
