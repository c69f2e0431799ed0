//! Verifies blocks that are in no ledger, by making one of them: execution reads earlier
//! transactions, so it needs one.
//!
//! The node's own [`Writer`] writes it, but without a log. All tables are flushed together, so
//! after a crash the ledger ends with a whole block, and is its own checkpoint.

use std::{error::Error, path::Path, sync::Arc};

use minidlt_protocol::{
    block::{CertifiedBlock, DecidedBlock, Head},
    genesis::Genesis,
    registry::Registry,
    state::ExecutionResult,
    types::{Hash, Height, Identity},
};
use rocksdb::WriteOptions;

use super::{
    super::{
        CommitError, OpenError, Pruner, Settings, Writer,
        open::open_with,
        reader::Reader,
        schema::{Family, database_options},
    },
    Options, Progress, Stage, Summary, VerifyError, bad, balances, batch,
    replay::{Replica, check_results, replay},
    rows::Rows,
};

/// The ledger in the scratch space, and whom it belongs to. No node starts on it.
const DIRECTORY: &str = "verified-ledger";
const NOBODY: &str = "verify@minidlt";
/// It is pruned after so many blocks, so that it needs no more disk than the ledger that it
/// replaces.
const PRUNE_EVERY: u64 = 32;

/// Why [`Blocks`] cannot be read. It should name the file.
pub type SourceError = Box<dyn Error + Send + Sync>;

/// Certified blocks, each with the results of its transactions. Nothing of them is trusted.
pub trait Blocks {
    /// The height of the last block. It serves only to show progress.
    fn last(&self) -> Height;

    /// All blocks from this height on, in order; none if the chain is shorter. Nothing is read
    /// after an error.
    fn from(
        &self,
        height: Height,
    ) -> impl Iterator<Item = Result<(CertifiedBlock, Vec<ExecutionResult>), SourceError>>;
}

/// Verifies a chain from the genesis on, and that its results are the computed ones. It needs as
/// much scratch space as its ledger takes.
pub fn verify_blocks(
    blocks: &impl Blocks,
    genesis: &Genesis,
    options: &Options<'_>,
) -> Result<Summary, VerifyError> {
    let (directory, _until_checked) = options.scratch.directory(DIRECTORY)?;
    rebuild(&directory, &NOBODY.parse().expect("it is an identity"), blocks, genesis, options)
}

/// Verifies the chain, and makes `directory` the ledger of `node` with it. That must be empty, or
/// written by nothing but this function. After success, all of it is on disk.
pub fn rebuild(
    directory: &Path,
    node: &Identity,
    blocks: &impl Blocks,
    genesis: &Genesis,
    options: &Options<'_>,
) -> Result<Summary, VerifyError> {
    let mut ledger = NewLedger::open(directory, node, genesis, blocks.last())?;
    let head = ledger.head();
    let mut blocks = blocks
        .from(head.height.max(Height::new(1)))
        .map(|block| block.map_err(VerifyError::Source));
    if head.height != Height::GENESIS {
        let network = ledger.network_at(head.height);
        let same = blocks
            .next()
            .transpose()?
            .filter(|(it, _)| it.block.header.hash(&network) == head.hash);
        let (certified, results) =
            same.ok_or_else(|| VerifyError::other_chain(directory, head.height))?;
        // The earlier run has committed this block before it looked at its results.
        let transactions = certified
            .block
            .parse(&network)
            .map_err(|error| bad(head.height, batch::wrong(error)))?;
        check_results(transactions.iter().map(|one| one.id), results, &head)?;
        options.tell(Progress::Resumed(head.height))?;
        ledger.transactions = ledger.count(options)?;
    }
    let blocks = blocks.map(|block| block.map(|(certified, results)| (certified, Some(results))));
    let replayed = replay(&mut ledger, blocks, options);
    replayed.and(ledger.save())?;
    let head = ledger.head();
    let registry = ledger.registry();
    let unreadable = |error| VerifyError::scratch(directory, error);
    let balances =
        balances::check(&*ledger.reader.state(), &registry, head.height, options, unreadable)?;
    Ok(Summary { head, transactions: ledger.transactions, rules: registry.rules, balances })
}

struct NewLedger<'a> {
    directory: &'a Path,
    writer: Writer,
    reader: Reader,
    pruner: Pruner,
    unlogged: WriteOptions,
    transactions: u64,
    last: Height,
}

impl<'a> NewLedger<'a> {
    fn open(
        directory: &'a Path,
        node: &Identity,
        genesis: &Genesis,
        last: Height,
    ) -> Result<Self, VerifyError> {
        let mut options = database_options();
        let mut unlogged = WriteOptions::default();
        options.set_atomic_flush(true);
        unlogged.disable_wal(true);
        let settings = Settings::new(directory.to_owned(), genesis.clone().into(), node.clone());
        let (writer, reader) = open_with(settings, &options).map_err(|error| match error {
            OpenError::Contracts(_) | OpenError::Genesis(_) | OpenError::Recovery { .. } => {
                error.into()
            }
            OpenError::Locked(_) => VerifyError::scratch(directory, "another process is using it"),
            OpenError::CannotMake { reason, .. } | OpenError::Unreadable { reason, .. } => {
                VerifyError::scratch(directory, reason)
            }
            OpenError::Damaged { reason, .. } => VerifyError::checkpoint(directory, reason),
            _ => VerifyError::checkpoint(directory, "it is of another network, node or release"),
        })?;
        Ok(Self {
            directory,
            writer,
            pruner: Pruner::new(reader.clone()),
            reader,
            unlogged,
            transactions: 0,
            last,
        })
    }

    /// The transactions that an earlier run has written.
    fn count(&self, options: &Options<'_>) -> Result<u64, VerifyError> {
        let rows = Rows::new(&self.reader.database.db);
        rows.scan(Family::Transactions, self.head().height, options, |_, _| Ok(())).map_err(
            |error| match error {
                VerifyError::Bad(bad) => VerifyError::checkpoint(self.directory, bad.what),
                error => error,
            },
        )
    }
}

impl Replica for NewLedger<'_> {
    fn head(&self) -> Head {
        self.reader.head()
    }

    fn registry(&self) -> Arc<Registry> {
        self.writer.registry()
    }

    fn network_at(&self, height: Height) -> Hash {
        self.reader.lineage().network_at(height)
    }

    fn progress(&self) -> Progress {
        Progress::of(Stage::Blocks, self.head().height.get(), self.last.get())
    }

    fn save(&mut self) -> Result<(), VerifyError> {
        self.writer.flush().map_err(|error| VerifyError::scratch(self.directory, error))
    }

    fn commit(&mut self, block: &DecidedBlock) -> Result<(), VerifyError> {
        self.writer.commit_with(block, &self.unlogged).map_err(|error| match error {
            CommitError::State(_) | CommitError::Write(_) => {
                VerifyError::scratch(self.directory, error)
            }
            error => bad(block.header.height, format_args!("block: {error}")).into(),
        })?;
        self.transactions += block.transactions.len() as u64;
        let height = block.header.height;
        if height.get().is_multiple_of(PRUNE_EVERY) {
            let failed = |error| VerifyError::scratch(self.directory, error);
            while self.pruner.step_with(height, &self.unlogged).map_err(failed)? < height {}
        }
        Ok(())
    }
}
