//! The Store: the actor that writes the [ledger](minidlt_storage::ledger).
//!
//! ```text
//! Consensus ──Commit──▶ Store ──one synced WriteBatch──▶ RocksDB ◀──point reads── Reader, cloned freely
//!     ▲                  │  └──▶ watch: the new head ──────────────────────────────▲   (API, Sync, Mempool)
//!     └──CommittedBlock──┘
//! ```
//!
//! Consensus learns of a commit by the reply to [`Commit`], because a reply cannot get lost. It
//! informs the Mempool before it does anything else. Event streams and waiting requests watch the
//! head, and read all blocks up to it.
//!
//! If the Store cannot write, it does not reply, but ends the process: without its ledger, a node
//! could not keep its promises.

use actix::{Actor, Context, Handler, MessageResult};
use minidlt_services::{
    cpu_shares::CpuShares,
    messages::store::{Commit, CommittedBlock, Flush},
};
use minidlt_storage::fatal;
pub use minidlt_storage::{
    contracts::{Compiler, ModuleOrigin},
    ledger::*,
};

/// The only writer of the ledger. It blocks its thread while it waits for the disk, so it needs an
/// arbiter of its own.
pub struct Store {
    writer: Writer,
    shares: CpuShares,
}

impl Store {
    pub fn new(writer: Writer) -> Self {
        Self { writer, shares: CpuShares::default() }
    }

    /// Sets the processor shares to which the Store reports how long each block took.
    pub fn with_shares(self, shares: CpuShares) -> Self {
        Self { shares, ..self }
    }
}

impl Actor for Store {
    type Context = Context<Self>;
}

impl Handler<Flush> for Store {
    type Result = ();

    fn handle(&mut self, _: Flush, _: &mut Self::Context) {
        // Nothing is lost: everything is in the log. Only the next start takes longer.
        if let Err(error) = self.writer.flush() {
            log::warn!(error:%; "the ledger could not be flushed: {error}");
        }
    }
}

impl Handler<Commit> for Store {
    type Result = MessageResult<Commit>;

    fn handle(&mut self, Commit(block): Commit, _: &mut Self::Context) -> Self::Result {
        let start = thread_time();
        let result = self.writer.commit(&block);
        let cpu_time = thread_time().saturating_sub(start);

        let transactions = block.transactions.iter().map(|transaction| &***transaction);
        self.shares.settle_block(transactions, cpu_time);

        let height = block.header.height;
        let head = result.unwrap_or_else(|error| {
            fatal::stop(format_args!("block {height} cannot be committed: {error}"))
        });
        MessageResult(CommittedBlock { head, block, registry: self.writer.registry() })
    }
}
