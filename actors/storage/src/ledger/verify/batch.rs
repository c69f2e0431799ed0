//! The checks of blocks that need only a registry: certificates, signatures and rules. They take
//! most of the time.
//!
//! A batch is checked before the blocks ahead of it are executed, so its registry may be outdated.
//! As on a node, the rules of blocks then tell whether the signatures still count: they compare the
//! keys.

use std::sync::Arc;

use minidlt_protocol::{
    block::{BlockError, CertifiedBlock, DecidedBlock, SharedTransaction},
    codec,
    registry::Registry,
    state::ExecutionResult,
    transaction::Transaction,
    types::Hash,
    vote::{Certificate, CertificateError},
};

/// Limit: a batch of blocks that one thread of `verify` checks ends with the block with which it
/// has so many signatures. With Ed25519, a signature costs less the more are checked together.
const BATCH_SIGNATURES: usize = 2_048;
/// Limit: such a batch also ends with the block with which it has so many bytes. Each thread has at
/// most two.
const BATCH_BYTES: usize = 2 << 20;

/// A block as its source has it.
pub struct Entry {
    /// The id of the network at its height.
    pub network: Hash,
    pub certified: CertifiedBlock,
    /// The results of its transactions, if the source gives them.
    pub results: Option<Vec<ExecutionResult>>,
}

pub struct Batch {
    registry: Arc<Registry>,
    entries: Vec<Entry>,
    signatures: usize,
    bytes: usize,
}

/// A block, and what was found with this registry.
pub struct Verdict {
    pub entry: Entry,
    registry: Arc<Registry>,
    block: Result<DecidedBlock, String>,
}

impl Batch {
    pub fn new(registry: Arc<Registry>) -> Self {
        Self { registry, entries: Vec::new(), signatures: 0, bytes: 0 }
    }

    pub fn is_full(&self) -> bool {
        self.signatures >= BATCH_SIGNATURES || self.bytes >= BATCH_BYTES
    }

    pub fn add(&mut self, entry: Entry) {
        let Entry { certified, results, .. } = &entry;
        self.signatures +=
            certified.block.transactions.len() + certified.certificate.signatures.len();
        self.bytes += certified.about_bytes() + codec::encode(results).len();
        self.entries.push(entry);
    }

    pub fn check(self) -> Vec<Verdict> {
        let Self { registry, entries, .. } = self;
        let blocks = check(&entries, &registry);
        let verdict = |(entry, block)| Verdict { entry, registry: registry.clone(), block };
        entries.into_iter().zip(blocks).map(verdict).collect()
    }
}

impl Verdict {
    /// The block, or what is wrong with it, by the registry after the block before it.
    pub fn by(&mut self, registry: &Arc<Registry>) -> Result<&DecidedBlock, &String> {
        let still_holds = |DecidedBlock { header, transactions, .. }: &DecidedBlock| {
            self.registry.validators_at(header.height) == registry.validators_at(header.height)
                && header
                    .check_transactions(transactions.iter().map(|one| &***one), registry)
                    .is_ok()
        };
        if !Arc::ptr_eq(&self.registry, registry) && !self.block.as_ref().is_ok_and(still_holds) {
            self.block = check(std::slice::from_ref(&self.entry), registry).remove(0);
        }
        self.block.as_ref()
    }
}

/// One result for each entry.
fn check(entries: &[Entry], registry: &Registry) -> Vec<Result<DecidedBlock, String>> {
    let mut all = Vec::with_capacity(
        entries.iter().map(|entry| entry.certified.block.transactions.len()).sum(),
    );
    let certificates = entries.iter().map(|Entry { network, certified, .. }| {
        (&certified.certificate, network, &**registry.validators_at(certified.block.header.height))
    });
    let certificates = Certificate::verify_each(&certificates.collect::<Vec<_>>());
    let parse = |(entry, certificate): (&Entry, Result<(), CertificateError>)| {
        let hash = certified_hash(entry)?;
        certificate.map_err(|reason| format!("certificate: {reason}"))?;
        all.extend(entry.certified.block.parse(&entry.network).map_err(wrong)?);
        Ok(hash)
    };
    let hashes: Vec<Result<Hash, String>> = entries.iter().zip(certificates).map(parse).collect();
    let mut verified = Transaction::verify_each(all, registry).into_iter();
    let decide = |(entry, hash): (&Entry, Result<Hash, String>)| {
        let hash = hash?;
        let CertifiedBlock { block, certificate } = &entry.certified;
        let mut transactions = Vec::<SharedTransaction>::new();
        let mut refused = None;
        for (position, one) in verified.by_ref().take(block.transactions.len()).enumerate() {
            match one {
                Ok(transaction) => transactions.push(transaction.into()),
                Err(reason) => {
                    refused = refused.or(Some(BlockError::Transaction { position, reason }))
                }
            }
        }
        if let Some(refused) = refused {
            // A changed byte also breaks a signature, but the root tells better what happened.
            let parsed = block.parse(&entry.network).map_err(wrong)?;
            block.header.check_transactions(parsed.iter(), registry).map_err(wrong)?;
            return Err(refused.to_string());
        }
        block
            .header
            .check_transactions(transactions.iter().map(|one| &***one), registry)
            .map_err(wrong)?;
        Ok(DecidedBlock::decided(block.header.clone(), hash, certificate.clone(), transactions))
    };
    entries.iter().zip(hashes).map(decide).collect()
}

/// The hash of the block, if its certificate is for it.
fn certified_hash(entry: &Entry) -> Result<Hash, String> {
    let CertifiedBlock { block, certificate } = &entry.certified;
    let hash = block.header.hash(&entry.network);
    let height = block.header.height;
    if certificate.block != hash {
        return Err(format!(
            "the block's hash is {hash}, its certificate is for {}",
            certificate.block
        ));
    }
    if certificate.height != height {
        return Err(format!("its certificate is for height {}", certificate.height));
    }
    Ok(hash)
}

pub fn wrong(error: BlockError) -> String {
    format!("block: {error}")
}
