//! After a restart, as earlier releases made it, the ledger moves to `predecessors/`, and the node
//! begins a new one when it starts.

use std::path::{Path, PathBuf};

use minidlt_protocol::{
    genesis::{Genesis, Predecessor},
    types::{Height, Identity},
};

use super::predecessors::{keep_fork, kept_at, predecessors};
use crate::{
    fork,
    ledger::{
        mend, network_of,
        verify::{Options, Summary, verify_directory_with},
    },
    restore::{LEDGER, PartialLedger, RestoreError, its_own, lock, none_yet, put},
    vote_log::VoteLog,
};

/// The chain of the former network, as a node of the new network keeps it.
#[derive(Debug)]
pub struct FormerChain {
    pub summary: Summary,
    /// Whether an old vote log was removed.
    pub forgot_votes: bool,
    pub chain: PathBuf,
    /// Where the proof that this chain forked was moved to, if the data directory contained one.
    pub fork: Option<PathBuf>,
    /// Whether there is a vote log for the new network. Without one, the node does not vote at
    /// first.
    pub votes: bool,
}

/// Keeps the chain in `from`. `None` if it is not that from before a restart.
pub fn keep_predecessor(
    data_dir: &Path,
    genesis: &Genesis,
    node: &Identity,
    from: &Path,
    options: &Options<'_>,
) -> Result<Option<FormerChain>, RestoreError> {
    let Some(predecessor) = genesis.restarted() else { return Ok(None) };
    let _lock = lock(data_dir)?;
    if !is_of(from, predecessor, data_dir)? {
        return Ok(None);
    }
    predecessors(data_dir)?;
    let ledger = data_dir.join(LEDGER);
    let chain = kept_at(data_dir, predecessor);
    // A damaged file would keep the node from starting. So this error must come before anything is
    // moved.
    let forked = fork::load(data_dir)?.is_some_and(|fork| fork.is_of(&predecessor.genesis.id()));
    let verify = |at: &Path| {
        let summary =
            verify_directory_with(at, &predecessor.genesis, options).map_err(RestoreError::Bad)?;
        check_end(summary, predecessor)
    };
    let moves = its_own(from, data_dir) && !chain.exists();
    let (summary, forgot_votes) = if moves {
        mend(&ledger)?;
        let summary = verify(&ledger)?;
        let forgot_votes = VoteLog::forget(data_dir)?;
        put(&ledger, &chain)?;
        (summary, forgot_votes)
    } else {
        none_yet(data_dir)?;
        if chain.exists() {
            // An earlier run got this far, and the node may have run since.
            (verify(&chain)?, false)
        } else {
            let (unfinished, summary) =
                PartialLedger::copy(data_dir, &predecessor.genesis, node, from, options)?;
            let summary = check_end(summary, predecessor)?;
            let forgot_votes = VoteLog::forget(data_dir)?;
            unfinished.put(&chain)?;
            (summary, forgot_votes)
        }
    };
    let fork = if forked { Some(keep_fork(data_dir, &chain)?) } else { None };
    if moves && forgot_votes {
        drop(VoteLog::begin_at(data_dir, Height::GENESIS)?);
    }
    let votes = VoteLog::open(data_dir)?.is_some();
    Ok(Some(FormerChain { summary, forgot_votes, chain, fork, votes }))
}

/// Whether `from` is the chain of the former network, or the path from which an earlier run has
/// moved it.
fn is_of(from: &Path, predecessor: &Predecessor, data_dir: &Path) -> Result<bool, RestoreError> {
    let moved = || none_yet(data_dir).is_ok() && kept_at(data_dir, predecessor).exists();
    if its_own(from, data_dir) && moved() {
        return Ok(true);
    }
    Ok(network_of(from)? == predecessor.genesis.id())
}

fn check_end(summary: Summary, predecessor: &Predecessor) -> Result<Summary, RestoreError> {
    let last = &predecessor.last;
    let head = &summary.head;
    if (head.height, head.hash) != (last.header.height, last.hash) {
        return Err(RestoreError::OtherEnd { found: head.height, last: last.clone().into() });
    }
    Ok(summary)
}
