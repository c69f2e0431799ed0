//! Reads the ledger. There can be any number of readers, on any thread, and they never wait for the
//! writer.
//!
//! Each block is one write, and only [pages of old versions](super::pruned) are ever removed. So
//! what one read has found, a later one finds, too. No snapshot is needed to read whole blocks.

mod changes;
mod membership;
mod private;
mod queries;
mod receipts;
mod records;
mod store;

use std::{
    path::Path,
    sync::{Arc, atomic::AtomicUsize},
};

use minidlt_protocol::{
    block::{Block, CertifiedBlock, DecidedBlock, Head, Header},
    contract::Engine,
    evidence::EvidenceRecord,
    genesis::{ChainEnd, Lineage},
    membership::MembershipProof,
    private::ID_PREFIX_BYTES,
    receipt::{CertifiedHeader, Receipt},
    registry::Registry,
    state::{self, ExecutionResult, RecordReader as _},
    state_proof::{STATE_PROOF_VERSION, StateProof},
    statement::CertifiedHead,
    transaction::TransactionBytes,
    types::{Hash, Height, Identity},
    vote::Certificate,
};
use rocksdb::{DBPinnableSlice, checkpoint::Checkpoint};
use tokio::sync::watch;

pub use minidlt_logic::stores::{CommittedPrivate, Inclusion};

use self::{membership::ProofCache, private::BatchCache, receipts::Receipts};
pub use super::database::ReadError;
use super::{
    blocks::{self, Outline, Pieces},
    database::{Database, handle, unreadable},
    history::ChangePosition,
    schema::{Family, decode_certificate, decode_height, decode_place, height_key},
};
use crate::contracts::Compiler;

const OUTCOMES_AT_ONCE: usize = 256;

fn located(id: &Hash, bytes: &[u8]) -> Result<Inclusion, ReadError> {
    let broken = |reason: String| ReadError(format!("index entry of transaction {id}: {reason}"));
    let (height, position, outcome) =
        decode_place(bytes).map_err(|error| broken(error.to_string()))?;
    let position = usize::try_from(position).map_err(|error| broken(error.to_string()))?;
    Ok(Inclusion { height, position, outcome })
}

/// A handle for reading. Cheap to clone.
#[derive(Clone)]
pub struct Reader {
    pub(super) database: Arc<Database>,
    engine: Arc<Engine>,
    compiler: Compiler,
    heads: watch::Receiver<Head>,
    registries: watch::Receiver<Arc<Registry>>,
    receipts: Arc<Receipts>,
    introductions: Arc<ProofCache>,
    /// The most changes of validators that a proof had. The log warns of too many once after each
    /// change.
    seen_changes: Arc<AtomicUsize>,
    batches: Arc<BatchCache>,
}

impl Reader {
    /// The registry must be published before the head that it belongs to.
    pub(super) fn new(
        database: Arc<Database>,
        (engine, compiler): (Arc<Engine>, Compiler),
        heads: watch::Receiver<Head>,
        registries: watch::Receiver<Arc<Registry>>,
    ) -> Self {
        let (receipts, introductions, seen_changes, batches) = Default::default();
        Self {
            database,
            engine,
            compiler,
            heads,
            registries,
            receipts,
            introductions,
            seen_changes,
            batches,
        }
    }

    /// Today's id of the network. Old blocks may have [another](Lineage::network_at).
    pub fn network(&self) -> Hash {
        self.database.lineage.network()
    }

    pub fn lineage(&self) -> &Lineage {
        &self.database.lineage
    }

    /// The head. It is kept in memory, so this is cheap.
    pub fn head(&self) -> Head {
        self.heads.borrow().clone()
    }

    /// The registry as of the head or a later block. It is kept in memory, so this is cheap.
    pub fn registry(&self) -> Arc<Registry> {
        self.registries.borrow().clone()
    }

    /// Compiles contracts, for actors that accept modules.
    pub fn compiler(&self) -> Compiler {
        self.compiler.clone()
    }

    /// Changes with each commit, after the block is on disk.
    pub fn heads(&self) -> watch::Receiver<Head> {
        self.heads.clone()
    }

    /// Changes with each commit that changes the registry, before the head does.
    pub fn registries(&self) -> watch::Receiver<Arc<Registry>> {
        self.registries.clone()
    }

    pub fn contains(&self, id: &Hash) -> Result<bool, ReadError> {
        Ok(self.database.get(Family::Transactions, id.as_bytes()).map_err(unreadable)?.is_some())
    }

    /// Which of these transactions are committed. Much faster than asking for each.
    pub fn contain(&self, ids: &[Hash]) -> Result<Vec<bool>, ReadError> {
        let db = &self.database.db;
        let keys = ids.iter().map(|id| id.as_bytes());
        let found = db.batched_multi_get_cf(handle(db, Family::Transactions), keys, false);
        found.into_iter().map(|found| Ok(found.map_err(unreadable)?.is_some())).collect()
    }

    /// Which of these transactions were committed after the block at `height`.
    pub fn contain_after(&self, height: Height, ids: &[Hash]) -> Result<Vec<bool>, ReadError> {
        self.database.recent.contain_after(height, ids).map_or_else(|| self.contain(ids), Ok)
    }

    /// A block as it was committed, if it is one of the latest.
    pub fn recent(&self, height: Height) -> Option<Arc<DecidedBlock>> {
        self.database.recent.get(height)
    }

    pub fn locate(&self, id: &Hash) -> Result<Option<Inclusion>, ReadError> {
        let found = self.database.get(Family::Transactions, id.as_bytes()).map_err(unreadable)?;
        found.map(|bytes| located(id, &bytes)).transpose()
    }

    /// Finds a transaction by the first 30 bytes of its id, which the ids of its private records
    /// share. Returns its id, too.
    pub fn locate_prefix(&self, id: &Hash) -> Result<Option<(Hash, Inclusion)>, ReadError> {
        let Some(id) = self.database.id_with_prefix(&id.as_bytes()[..ID_PREFIX_BYTES])? else {
            return Ok(None);
        };
        Ok(self.locate(&id)?.map(|inclusion| (id, inclusion)))
    }

    /// The execution results of committed transactions, in the order of `ids`.
    pub fn outcomes(&self, ids: &[Hash]) -> Result<Vec<ExecutionResult>, ReadError> {
        // Read in groups: each result keeps a block of RocksDB's cache in memory until it is
        // decoded.
        let some = ids.chunks(OUTCOMES_AT_ONCE).map(|ids| self.some_outcomes(ids));
        Ok(some.collect::<Result<Vec<_>, _>>()?.concat())
    }

    fn some_outcomes(&self, ids: &[Hash]) -> Result<Vec<ExecutionResult>, ReadError> {
        let db = &self.database.db;
        let keys = ids.iter().map(|id| id.as_bytes());
        let found = db.batched_multi_get_cf(handle(db, Family::Transactions), keys, false);
        let outcome = |(id, found): (&Hash, Result<Option<_>, _>)| {
            let bytes: DBPinnableSlice<'_> = found
                .map_err(unreadable)?
                .ok_or_else(|| ReadError(format!("transaction {id} is not found")))?;
            Ok(located(id, &bytes)?.outcome)
        };
        ids.iter().zip(found).map(outcome).collect()
    }

    pub fn transaction(
        &self,
        id: &Hash,
    ) -> Result<Option<(Inclusion, TransactionBytes)>, ReadError> {
        let Some(located) = self.locate(id)? else { return Ok(None) };
        let height = located.height;
        let position = located.position as u64;
        let bytes = self.transaction_at(ChangePosition { height, position })?;
        let bytes = bytes
            .ok_or_else(|| ReadError(format!("block {height} has no transaction {position}")))?;
        Ok(Some((located, bytes)))
    }

    /// A transaction by its place. `None` if its block has fewer transactions.
    pub fn transaction_at(
        &self,
        ChangePosition { height, position }: ChangePosition,
    ) -> Result<Option<TransactionBytes>, ReadError> {
        // No block has more transactions than fit into this type.
        let Ok(position) = u32::try_from(position) else { return Ok(None) };
        blocks::transaction(&self.database.db, height, position)
    }

    /// A block without its transactions, from height 1 on.
    pub fn outline(&self, height: Height) -> Result<Option<Outline>, ReadError> {
        blocks::outline(&self.database.db, height)
    }

    /// Reads pieces: transactions of a block that are stored together.
    pub fn pieces(&self) -> Pieces<'_> {
        Pieces::new(&self.database.db)
    }

    /// A block from height 1 on. Block 0 is the genesis.
    pub fn block(&self, height: Height) -> Result<Option<Block>, ReadError> {
        blocks::block(&self.database.db, height)
    }

    pub fn certificate(&self, height: Height) -> Result<Option<Certificate>, ReadError> {
        let Some(bytes) =
            self.database.get(Family::Certificates, &height_key(height)).map_err(unreadable)?
        else {
            return Ok(None);
        };
        let certificate = decode_certificate(&bytes)
            .map_err(|error| ReadError(format!("certificate of block {height}: {error}")))?;
        Ok(Some(certificate))
    }

    /// A block with its certificate, for nodes that catch up.
    pub fn certified_block(&self, height: Height) -> Result<Option<CertifiedBlock>, ReadError> {
        let Some(block) = self.block(height)? else { return Ok(None) };
        Ok(Some(CertifiedBlock { block, certificate: self.certificate_of(height)? }))
    }

    /// The certificate of a block that exists.
    fn certificate_of(&self, height: Height) -> Result<Certificate, ReadError> {
        self.certificate(height)?
            .ok_or_else(|| ReadError(format!("certificate of block {height} is missing")))
    }

    /// The header of a block, with exactly as many signatures as decide it. `None` for genesis.
    pub fn certified_header(&self, height: Height) -> Result<Option<CertifiedHeader>, ReadError> {
        let Some(Outline { header, .. }) = self.outline(height)? else { return Ok(None) };
        self.certify(header, self.certificate_of(height)?).map(Some)
    }

    /// A header with exactly as many signatures of its validators as decide it.
    fn certify(
        &self,
        header: Header,
        certificate: Certificate,
    ) -> Result<CertifiedHeader, ReadError> {
        let validators = self.validators_at(header.height)?;
        Ok(CertifiedHeader::new(
            &self.lineage().network_at(header.height),
            header,
            certificate,
            &validators,
        ))
    }

    /// The blocks from `from` on: at most `max`, and at most about `limit_bytes` of transactions
    /// and signatures. The first block is always included. Whatever its size, it fits into a frame.
    pub fn blocks(
        &self,
        from: Height,
        limit_bytes: usize,
        max: usize,
    ) -> Result<Vec<CertifiedBlock>, ReadError> {
        let mut blocks = Vec::new();
        let mut bytes = 0usize;
        let mut height = from.max(Height::new(1));
        let head = self.head().height;
        while height <= head && blocks.len() < max {
            let certified = self.certified_block(height)?;
            let certified =
                certified.ok_or_else(|| ReadError(format!("block {height} is missing")))?;
            bytes = bytes.saturating_add(certified.about_bytes());
            if bytes > limit_bytes && !blocks.is_empty() {
                break;
            }
            blocks.push(certified);
            height = height.next();
        }
        Ok(blocks)
    }

    pub fn height_of(&self, hash: &Hash) -> Result<Option<Height>, ReadError> {
        let Some(bytes) = self.database.get(Family::Hashes, hash.as_bytes()).map_err(unreadable)?
        else {
            return Ok(None);
        };
        let height = decode_height(&bytes);
        Ok(Some(
            height
                .ok_or_else(|| ReadError(format!("index entry of block {hash}: not a height")))?,
        ))
    }

    /// The receipt of a transaction. `None` if the transaction is unknown, or if the next block,
    /// which certifies its result, does not exist yet.
    pub fn receipt(&self, id: &Hash) -> Result<Option<Receipt>, ReadError> {
        self.receipts.make(self, id)
    }

    /// The membership proof for anybody who has the genesis, with `me` first. `None` before the
    /// first block.
    pub fn membership_proof(
        &self,
        me: &Identity,
    ) -> Result<Option<Arc<MembershipProof>>, ReadError> {
        self.introductions.get(self, me)
    }

    /// The recorded equivocations of a validator at the head, the oldest first.
    pub fn evidence(&self, voter: &Identity) -> Result<Vec<EvidenceRecord>, ReadError> {
        Ok(state::recorded(&*self.database, self.head().state_version, voter)?)
    }

    /// An entry of the state that the head's header certifies. This is the state after the block
    /// before the head, whose height is returned, too.
    pub fn entry(&self, key: &str) -> Result<(Height, Option<Vec<u8>>), ReadError> {
        let head = self.head();
        let value = state::value(&*self.database, head.certified_version, key.as_bytes())?;
        Ok((head.height.previous().unwrap_or(Height::GENESIS), value))
    }

    /// The proof of what [`Self::entry`] returns. `None` before the first block, because genesis
    /// has no header.
    pub fn state_proof(&self, key: &str) -> Result<Option<StateProof>, ReadError> {
        let Some(CertifiedHead { network, voter_changes, header, version }) =
            self.certified_head()?
        else {
            return Ok(None);
        };
        let proven = self.proven(key, version)?;
        Ok(Some(StateProof {
            minidlt_state_proof: STATE_PROOF_VERSION,
            network,
            voter_changes,
            proven,
            header,
        }))
    }

    /// The head's header, and what leads to it from the genesis. `None` before the first block.
    pub fn certified_head(&self) -> Result<Option<CertifiedHead>, ReadError> {
        let Head { height, certified_version, .. } = self.head();
        self.certified_at(height, certified_version)
    }

    /// Returns the header at `height`, which certifies this version of the state, with the proof
    /// that leads to it from the genesis.
    pub fn certified_at(
        &self,
        height: Height,
        version: u64,
    ) -> Result<Option<CertifiedHead>, ReadError> {
        let Some(header) = self.certified_header(height)? else { return Ok(None) };
        let network = self.lineage().network_at(height);
        let voter_changes = self.voter_changes(height)?;
        Ok(Some(CertifiedHead { network, voter_changes, header, version }))
    }

    /// What a recovery genesis goes on from. `None` before the first block.
    pub fn end(&self) -> Result<Option<ChainEnd>, ReadError> {
        let head = self.head();
        let registry = self.registry();
        let Some(last) = self.certified_header(head.height)? else { return Ok(None) };
        Ok(Some(ChainEnd { voter_changes: self.voter_changes(head.height)?, head, registry, last }))
    }

    /// Copies the current ledger into `directory`, which must not exist yet. A node can start on
    /// the copy, and `verify` can check it.
    pub fn backup(&self, directory: &Path) -> Result<(), ReadError> {
        Checkpoint::new(&self.database.db)
            .map_err(unreadable)?
            .create_checkpoint(directory)
            .map_err(unreadable)
    }
}
