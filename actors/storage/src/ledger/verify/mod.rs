//! Verifies the whole ledger. It trusts only the genesis file.
//!
//! | stored | is compared with |
//! |---|---|
//! | meta | its checksums; the genesis; the head that the blocks lead to |
//! | blocks and their pieces | canonical encoding; links, roots, proposers, times; rights and signatures of authors |
//! | certificates | the hash of the block; every signature; the quorum of the validators |
//! | indexes of transactions and hashes | the entries of each block; their number, so that there are no others |
//! | state | the state recomputed from genesis, contracts included, entry by entry in both directions |
//!
//! It reads a snapshot, so a node can commit blocks meanwhile. If the node is not running, no file is changed. The memory
//! that it needs depends on the number of keys in the state, and not on the length of the chain.

mod chain;
mod indexes;
mod meta;
mod rows;
mod signatures;
mod state;

use std::{fmt, path::Path, sync::Arc};

use minidlt_protocol::{
    block::Head,
    genesis::{Genesis, Lineage},
    types::{Height, RulesVersion},
};
use thiserror::Error;

use self::{chain::Chain, meta::Meta, rows::Rows};
use super::{
    database::Database,
    open::{OpenError, open_read_only},
    reader::Reader,
    recent::Recent,
};

/// The contents of a valid ledger.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary {
    pub head: Head,
    /// The number of transactions in all blocks.
    pub transactions: u64,
    /// Those of its last block.
    pub rules: RulesVersion,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { head, transactions, .. } = self;
        write!(f, "{} blocks, {transactions} transactions, head {}", head.height, head.hash)
    }
}

/// The first error: the lowest height at which something is wrong. Errors that belong to no block, such as a wrong
/// identity of the node, have the height of genesis.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("height {height}: {what}")]
pub struct FirstBad {
    pub height: Height,
    pub what: String,
}

fn bad(height: Height, what: impl fmt::Display) -> FirstBad {
    FirstBad { height, what: what.to_string() }
}

/// Why a ledger could not be verified.
#[derive(Debug, Error)]
pub enum VerifyError {
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Bad(#[from] FirstBad),
}

/// Verifies a backup, or the ledger of a node that is not running.
pub fn verify_directory(directory: &Path, genesis: &Genesis) -> Result<Summary, VerifyError> {
    let (db, _lock) = open_read_only(directory)?;
    let meta = meta::check(&Rows::new(&db), genesis)?;
    let (lineage, node) = (Lineage::of(genesis), meta.node.clone());
    let database = Database { db, mark: None, lineage, node, recent: Recent::default(), _lock };
    let database = Arc::new(database);
    Ok(verify_rows(&Rows::new(&database.db), &database, meta)?)
}

/// Verifies the ledger of the running node up to the current head. This takes long, so it must not run on an actor's
/// thread.
pub fn verify(reader: &Reader) -> Result<Summary, FirstBad> {
    let rows = Rows::new(&reader.database.db);
    let meta = meta::check(&rows, reader.lineage().genesis())?;
    verify_rows(&rows, &reader.database, meta)
}

fn verify_rows(rows: &Rows<'_>, database: &Arc<Database>, meta: Meta) -> Result<Summary, FirstBad> {
    let summary = Chain::at_genesis(rows, database)?.walk(meta.head.height)?;
    if summary.head != meta.head {
        return Err(bad(meta.head.height, "the entry 'head' is not what the blocks lead to"));
    }
    if summary.rules != meta.rules {
        return Err(bad(meta.head.height, "the entry 'schema' does not go with the rules of the last block"));
    }
    indexes::check_nothing_more(rows, &summary, &database.lineage.network())?;
    Ok(summary)
}
