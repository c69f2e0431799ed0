//! Checks blocks from any source, on all cores, and has them executed in order.

use std::{
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use minidlt_protocol::{
    block::{CertifiedBlock, DecidedBlock, Head},
    merkle,
    registry::Registry,
    state::{ExecutionResult, ResultLeaf},
    types::{Hash, Height},
};

use super::{
    FirstBad, Options, Progress, VerifyError, bad,
    batch::{self, Batch, Entry},
    workers::Workers,
};

/// Limit: the work that `restore`, or `verify` with a checkpoint, loses if it is killed.
const SAVE_EVERY: Duration = Duration::from_secs(30);

/// What executes the blocks, and has the state.
pub trait Replica {
    fn head(&self) -> Head;
    /// As of the head. It is the same `Arc` until it changes.
    fn registry(&self) -> Arc<Registry>;
    /// The id under which the block at this height was made.
    fn network_at(&self, height: Height) -> Hash;
    fn progress(&self) -> Progress;
    /// Lets a later run go on from the head. A certified header has confirmed its roots.
    fn save(&mut self) -> Result<(), VerifyError>;
    /// Executes a block that has passed all checks, and follows the head.
    fn commit(&mut self, block: &DecidedBlock) -> Result<(), VerifyError>;
}

/// `blocks` are those after the head, each with its results if these are to be checked. An error
/// among them is returned after the blocks before it were committed.
pub fn replay(
    replica: &mut impl Replica,
    mut blocks: impl Iterator<
        Item = Result<(CertifiedBlock, Option<Vec<ExecutionResult>>), VerifyError>,
    >,
    options: &Options<'_>,
) -> Result<(), VerifyError> {
    thread::scope(|scope| {
        let mut workers = Workers::new(scope, options.threads, Batch::check);
        let mut end = None;
        let mut saved = Instant::now();
        loop {
            while end.is_none() && workers.have_room() {
                let mut batch = Batch::new(replica.registry());
                while end.is_none() && !batch.is_full() {
                    match blocks.next() {
                        Some(Ok((certified, results))) => {
                            let network = replica.network_at(certified.block.header.height);
                            batch.add(Entry { network, certified, results });
                        }
                        last => end = Some(last.transpose().map(drop)),
                    }
                }
                workers.send(batch);
            }
            let Some(verdicts) = workers.receive() else { return end.unwrap_or(Ok(())) };
            for mut verdict in verdicts {
                let head = replica.head();
                let registry = replica.registry();
                let results = verdict.entry.results.take();
                let height = head.height.next();
                let block = verdict.by(&registry).map_err(|what| bad(height, what))?;
                let follows = block.header.check_follows(&head, registry.validators_at(height));
                follows.map_err(|error| bad(height, batch::wrong(error)))?;
                let told = options.tell(replica.progress());
                if told.is_err() || saved.elapsed() >= SAVE_EVERY {
                    replica.save()?;
                    saved = Instant::now();
                }
                told?;
                replica.commit(block)?;
                if let Some(results) = results {
                    check_results(
                        block.transactions.iter().map(|one| one.id),
                        results,
                        &replica.head(),
                    )?;
                }
            }
        }
    })
}

/// Checks that these are the results which the transactions of the head had. No header covers those
/// of the last block.
pub fn check_results(
    ids: impl ExactSizeIterator<Item = Hash>,
    results: Vec<ExecutionResult>,
    head: &Head,
) -> Result<(), FirstBad> {
    let count = ids.len() as u64;
    let are_as_many = ids.len() == results.len();
    let leaf = |((transaction, outcome), position)| {
        ResultLeaf { transaction, position, count, outcome }.hash()
    };
    let leaves: Vec<Hash> = ids.zip(results).zip(0..).map(leaf).collect();
    if are_as_many && merkle::root(&leaves) == head.results_root {
        return Ok(());
    }
    Err(bad(head.height, "the results that come with the block are not those of its transactions"))
}
