//! Hands a ledger over to the network that continues its chain after a recovery. Only its id
//! changes, so this takes no time at any size. A ledger that lacks the last old blocks is taken,
//! too: the node fetches them.
//!
//! **The vote log.** Only one thing shows that a node has signed nothing in the new network: its
//! own ledger still belongs to a former one, has a vote log beside it, and the node has [never
//! started](note_start) since. So only the run that changes both may create the vote log of a new
//! node. A copy of the old chain proves nothing: the node may have voted in the new network
//! already.
//!
//! ```text
//! own ledger fits ─▶ old vote log removed ─▶ the ledger's id ─▶ fork.json moved away ─▶ new vote log
//! ```
//!
//! After a crash between two of these steps, the node signs nothing, and the same command completes
//! the rest. But it then creates no vote log, because only the operator can know whether the node
//! has run meanwhile.

mod predecessors;
mod restart;

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use minidlt_protocol::{
    genesis::{Genesis, Lineage, Predecessor, succeed},
    receipt::CertifiedHeader,
    types::{Height, Identity},
};

use self::predecessors::{keep_fork, kept_at, predecessors};
pub use self::{
    predecessors::PREDECESSORS,
    restart::{FormerChain, keep_predecessor},
};
use crate::{
    atomic_file, fork,
    ledger::{OpenError, Settings, Writer, network_of, open, reader::Reader, verify::Options},
    restore::{LEDGER, PartialLedger, RestoreError, its_own, lock, none_yet},
    vote_log::VoteLog,
};

/// A ledger that today's network has taken over.
#[derive(Debug, PartialEq, Eq)]
pub struct Succession {
    /// Its last block.
    pub height: Height,
    /// Whether there is a vote log for the new network. Without one, the node does not vote at
    /// first.
    pub votes: bool,
    /// Where the proof that the chain forked was moved to, if the data directory contained one.
    pub fork: Option<PathBuf>,
}

/// Makes `from` the ledger of `node` in today's network. `None` if it is not from before a recovery
/// of this chain.
pub fn take_over(
    data_dir: &Path,
    genesis: &Genesis,
    node: &Identity,
    from: &Path,
    options: &Options<'_>,
) -> Result<Option<Succession>, RestoreError> {
    let Some(predecessor) = genesis.continued() else { return Ok(None) };
    let _lock = lock(data_dir)?;
    let lineage = Lineage::of(genesis);
    let is_own = its_own(from, data_dir);
    let network = network_of(from)?;
    let ledger = data_dir.join(LEDGER);
    let Some((its_genesis, last)) =
        genesis.of_network(&network).filter(|_| lineage.has_been(&network))
    else {
        return Ok(None);
    };
    // A damaged file would keep the node from starting. So this error must come before anything is
    // changed.
    let forked = fork::load(data_dir)?
        .is_some_and(|fork| lineage.recoveries().iter().any(|one| fork.is_of(&one.before)));
    let open_at =
        |at: &Path| open(Settings::new(at.to_owned(), Arc::new(its_genesis.clone()), node.clone()));
    let mut is_new = false;
    let height = match (last, is_own) {
        (None, false) => return Ok(None),
        // An earlier run got this far.
        (None, true) => match open_at(&ledger)?.1.head().height {
            height if height <= lineage.recovered_at() => height,
            _ => return Err(RestoreError::Exists(ledger)),
        },
        (Some(last), true) => {
            let (writer, reader) = open_at(&ledger)?;
            check_end(&reader, genesis, last, forked)?;
            is_new = VoteLog::forget(data_dir)? && !data_dir.join(started_file(&lineage)).exists();
            hand_over(writer, genesis, &ledger)?;
            reader.head().height
        }
        (Some(last), false) => {
            none_yet(data_dir)?;
            let (unfinished, summary) =
                PartialLedger::copy(data_dir, its_genesis, node, from, options)?;
            let copy = unfinished.for_change()?;
            let (writer, reader) = open_at(&copy)?;
            check_end(&reader, genesis, last, false)?;
            drop(reader);
            hand_over(writer, genesis, &copy)?;
            VoteLog::forget(data_dir)?;
            unfinished.put(&ledger)?;
            summary.head.height
        }
    };
    let fork = forked
        .then(|| {
            predecessors(data_dir)
                .and_then(|()| keep_fork(data_dir, &kept_at(data_dir, predecessor)))
        })
        .transpose()?;
    if is_new {
        drop(VoteLog::begin_at(data_dir, Height::GENESIS)?);
    }
    Ok(Some(Succession { height, votes: VoteLog::open(data_dir)?.is_some(), fork }))
}

/// Notes that the node runs in a recovered network. Somebody may put an old ledger back beside its
/// votes.
pub fn note_start(data_dir: &Path, lineage: &Lineage) -> io::Result<()> {
    let name = started_file(lineage);
    if lineage.recoveries().is_empty() || data_dir.join(&name).exists() {
        return Ok(());
    }
    atomic_file::write(data_dir, &name, 0o600, &[])
}

fn started_file(lineage: &Lineage) -> String {
    format!("started-{}", lineage.network().short())
}

/// `last` is the last block of the ledger's network. After a fork, a shorter ledger may be of the
/// other branch.
fn check_end(
    reader: &Reader,
    genesis: &Genesis,
    last: &CertifiedHeader,
    forked: bool,
) -> Result<(), RestoreError> {
    let head = reader.head();
    if head.height < last.header.height && !forked {
        return Ok(());
    }
    if head.hash != last.hash {
        return Err(RestoreError::OtherEnd { found: head.height, last: last.clone().into() });
    }
    let is_next =
        |(_, predecessor): &(_, &Predecessor)| predecessor.genesis.id() == reader.network();
    let fits = genesis
        .successions()
        .into_iter()
        .find(is_next)
        .map(|(next, _)| succeed(next, &head, &reader.registry()));
    fits.transpose().map(drop).map_err(|reason| RestoreError::Recovery(reason.into()))
}

fn hand_over(writer: Writer, genesis: &Genesis, path: &Path) -> Result<(), OpenError> {
    let failed = |error: rocksdb::Error| OpenError::CannotMake {
        path: path.to_owned(),
        reason: error.to_string(),
    };
    writer.hand_over(&genesis.id()).map_err(failed)
}
