//! Verifies a whole chain: a ledger, or [`Blocks`] from elsewhere. It trusts only the genesis file.
//!
//! ```text
//!                    ┌─ batch: signatures, rules ─┐                         ┌─ chain: in scratch space, and compared
//! blocks ─▶ replay ──┼─ batch ────────────────────┼─▶ links, roots, execute ┤
//!                    └─ … one on each core ───────┘                         └─ rebuild: into a new ledger
//! ```
//!
//! | in a ledger | is compared with |
//! |---|---|
//! | meta | its checksums; the genesis; the head that the blocks lead to |
//! | blocks and their pieces | canonical encoding; links, roots, proposers, times; rights and signatures of authors |
//! | certificates | the hash of the block; every signature; the quorum of the validators |
//! | transactions, hashes, history | a digest of the rows that the blocks lead to ([`indexes`]) |
//! | state | the state recomputed from genesis, contracts included, entry by entry in both directions ([`state`]) |
//! | balances | the sums of the moves of all current records ([`balances`]) |
//! | pruned versions | the pages that later versions replace, and what the pruner makes of them ([`pruned`]) |
//!
//! It reads a snapshot, so a node can commit blocks meanwhile. No file of the ledger is changed.
//! Its memory depends on the number of threads, and neither on the length of the chain nor on the
//! size of the state.

mod balances;
mod batch;
mod chain;
mod indexes;
mod meta;
mod options;
mod pruned;
mod rebuild;
mod replay;
mod rows;
mod scratch;
mod state;
mod workers;

use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
};

use minidlt_protocol::{
    block::Head,
    genesis::{Genesis, Lineage},
    types::{Height, RulesVersion},
};
use thiserror::Error;

pub(crate) use self::rebuild::rebuild;
use self::{chain::Chain, meta::Meta, rows::Rows};
pub use self::{
    options::{Options, Progress, ScratchSpace, Stage},
    rebuild::{Blocks, SourceError, verify_blocks},
};
use super::{
    database::Database,
    open::{OpenError, open_read_only},
    reader::Reader,
};

/// The contents of a valid chain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary {
    pub head: Head,
    /// The number of transactions in all blocks.
    pub transactions: u64,
    /// The rules of the chain's last block.
    pub rules: RulesVersion,
    /// The number of balances in all books.
    pub balances: u64,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { head, transactions, balances, .. } = self;
        write!(f, "{} blocks, {transactions} transactions, head {}", head.height, head.hash)?;
        if *balances > 0 {
            write!(f, "; {balances} balances recomputed from their records")
        } else {
            Ok(())
        }
    }
}

/// The first error: the lowest height at which something is wrong. Errors that belong to no block,
/// such as a wrong identity of the node, have the height of genesis.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("height {height}: {what}")]
pub struct FirstBad {
    pub height: Height,
    pub what: String,
}

fn bad(height: Height, what: impl fmt::Display) -> FirstBad {
    FirstBad { height, what: what.to_string() }
}

/// Why a chain could not be verified. The last three say nothing about the chain.
#[derive(Debug, Error)]
pub enum VerifyError {
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Bad(#[from] FirstBad),
    /// [`Blocks::from`] failed, after all earlier blocks were found to be right.
    #[error(transparent)]
    Source(SourceError),
    #[error(
        "{}: no checkpoint to resume from: {reason}. Remove it, or give another directory",
        path.display()
    )]
    Checkpoint { path: PathBuf, reason: String },
    #[error("{}: the check needs space there, and cannot use it: {reason}", path.display())]
    Scratch { path: PathBuf, reason: String },
    #[error("interrupted before the check was complete")]
    Interrupted,
}

impl VerifyError {
    fn checkpoint(path: &Path, reason: impl fmt::Display) -> Self {
        Self::Checkpoint { path: path.to_owned(), reason: reason.to_string() }
    }

    fn other_chain(path: &Path, last: Height) -> Self {
        Self::checkpoint(
            path,
            format_args!("it ends with a block {last} that this chain does not have"),
        )
    }

    fn scratch(path: &Path, reason: impl fmt::Display) -> Self {
        Self::Scratch { path: path.to_owned(), reason: reason.to_string() }
    }
}

/// [`verify_directory_with`] the default options.
pub fn verify_directory(directory: &Path, genesis: &Genesis) -> Result<Summary, VerifyError> {
    verify_directory_with(directory, genesis, &Options::default())
}

/// Verifies a backup, or the ledger of a node that is not running.
pub fn verify_directory_with(
    directory: &Path,
    genesis: &Genesis,
    options: &Options<'_>,
) -> Result<Summary, VerifyError> {
    let (db, lock) = open_read_only(directory)?;
    let lineage = Lineage::of(genesis);
    let meta = meta::check(&Rows::new(&db), &lineage)?;
    let database = Database::new(db, None, lineage, meta.node.clone(), lock);
    let database = Arc::new(database);
    verify_rows(&Rows::new(&database.db), &database, &meta, options)
}

/// [`verify_with`] the default options.
pub fn verify(reader: &Reader) -> Result<Summary, VerifyError> {
    verify_with(reader, &Options::default())
}

/// Verifies the ledger of the running node up to the current head. This takes long, so it must not
/// run on an actor's thread.
pub fn verify_with(reader: &Reader, options: &Options<'_>) -> Result<Summary, VerifyError> {
    let rows = Rows::new(&reader.database.db);
    let meta = meta::check(&rows, reader.lineage())?;
    verify_rows(&rows, &reader.database, &meta, options)
}

fn verify_rows(
    rows: &Rows<'_>,
    database: &Arc<Database>,
    meta: &Meta,
    options: &Options<'_>,
) -> Result<Summary, VerifyError> {
    let mut chain = Chain::open(rows, database, meta, options, Stage::Blocks)?;
    let walked = chain.walk();
    // Also after a bad block: a wrong row of an earlier one is the first error, and may be the
    // cause.
    if !matches!(walked, Ok(()) | Err(VerifyError::Bad(_)))
        || chain.indexes_agree(walked.is_ok())?
    {
        walked?;
        return chain.finish();
    }
    drop(chain);
    let (ScratchSpace::Temporary(within) | ScratchSpace::Checkpoint(within)) = &options.scratch;
    let options = Options { scratch: ScratchSpace::Temporary(within.clone()), ..*options };
    let mut chain = Chain::open(rows, database, meta, &options, Stage::Search)?;
    chain.walk()?;
    chain.finish()
}
