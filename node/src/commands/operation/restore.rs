//! `minidlt restore`: makes a node's ledger from a copy, offline.
//!
//! The copy may be from before a *recovery*, in which a new genesis continued the chain. A
//! *restart* is an older form of recovery, whose genesis contains the state and begins a new chain.

use std::{
    io::Write,
    path::{Path, PathBuf},
    sync::Arc,
};

use clap::Args;
use minidlt_actors::{
    restore::{LEDGER, Restoration, RestoreError, restore_with},
    store::{CopyError, OpenError, open_copy, reader::Reader, verify::Options},
    succession::{FormerChain, PREDECESSORS, Succession, keep_predecessor, take_over},
};
use minidlt_client::archive::{Archive, PrivateReader};
use minidlt_config::{Flags, RecipientKey, Settings, typed};
use minidlt_protocol::{
    registry::Registry,
    types::{Height, Name},
};
use thiserror::Error;

use crate::{
    check,
    failure::Failure,
    from_archive::{
        Destination, Source, documents,
        private::{NoArchive, PrivateBackup},
    },
    say,
};

/// Restore a node from an archive, a backup or another node
///
/// The copy is fully verified, as by `minidlt verify`, before it is installed. To resume after an
/// interruption, run the same command again. An archive also restores documents, even if the node
/// still has its ledger.
#[derive(Debug, Args)]
pub struct Restore {
    /// The directory of a stopped node that has its keys but no ledger
    #[arg(value_name = "DIR")]
    node: PathBuf,
    /// An archive, a backup, or a stopped node's ledger, such as network/node0/data/ledger; it is
    /// not modified
    #[arg(long, value_name = "COPY")]
    from: PathBuf,
    /// Use this genesis file [default: from the node's config.yaml]
    #[arg(long, value_name = "FILE")]
    genesis: Option<String>,
    /// Also restore private records and logins from the archive, including those of hosted members,
    /// with this key
    ///
    /// The node keeps its ledger if that already has all the archive's blocks.
    #[arg(long, value_name = "FILE")]
    private_key: Option<PathBuf>,
    /// Leave out the private records and logins that the archive has for the node's organisation
    #[arg(long, conflicts_with = "private_key")]
    public_only: bool,
    /// Report damaged files of private records or logins, and restore the rest
    #[arg(long, requires = "private_key")]
    skip_damaged: bool,
}

/// The copy is in use, so nothing was tried. Nothing is known to be wrong with it.
#[derive(Debug, Error)]
#[error("--from {0}; stop its node, or have it make a backup")]
struct InUse(OpenError);

#[derive(Debug, Error)]
#[error(
    "the archive has private records of {0}; restore them with --private-key, or leave them out \
     with --public-only"
)]
struct KeyNeeded(Name);

impl Restore {
    /// Restores from an archive or a ledger. A ledger is tried as one from before a recovery, then
    /// as one from before a restart, and last as one of the current network.
    pub fn run(self) -> Result<(), Failure> {
        let settings = minidlt_config::load(
            &self.node,
            Flags { genesis: self.genesis.clone(), ..Flags::default() },
        )?;

        if Archive::is_at(&self.from) {
            return self.restore_archive(&settings);
        }
        if self.private_key.is_some() {
            return Err(Failure::usage(NoArchive));
        }

        let Settings { data_dir, genesis, identity, .. } = &settings;
        let scratch = || Options::default().scratch;
        let take_over =
            |options: &Options<'_>| take_over(data_dir, genesis, identity, &self.from, options);
        if let Some(succession) = check::run(scratch(), take_over, failure)? {
            return go_on(&settings, &self.node, &succession);
        }

        let keep = |options: &Options<'_>| {
            keep_predecessor(data_dir, genesis, identity, &self.from, options)
        };
        if let Some(former) = check::run(scratch(), keep, failure)? {
            return begin(&settings, &self.node, &former);
        }

        let restore =
            |options: &Options<'_>| restore_with(data_dir, genesis, identity, &self.from, options);
        self.report(&settings, check::run(scratch(), restore, failure)?)
    }

    /// Restores the ledger, the documents and the private records from an archive. A damaged file
    /// of private records is detected before anything is written.
    fn restore_archive(&self, settings: &Settings) -> Result<(), Failure> {
        let source = Source::open(&self.from)?;
        let own = &settings.identity.organisation;
        let key = self.private_key.as_deref().map(RecipientKey::load).transpose()?;
        source.0.check_network(&settings.genesis)?;
        if key.is_none() && !self.public_only && PrivateReader::exists(&self.from, own)? {
            return Err(Failure::usage(KeyNeeded(own.clone())));
        }

        let has_documents = source.0.has_documents();
        let kept =
            if key.is_some() || has_documents { kept_registry(settings, &source.0)? } else { None };
        let open = |key| {
            PrivateBackup::open(&self.from, &source.0, key, own, kept.as_deref(), self.skip_damaged)
        };
        let records = key.as_ref().map(open).transpose()?;

        let destination = Destination::of(settings);
        if kept.is_none() {
            self.report(settings, source.restore(&destination, failure)?)?;
        }

        if !has_documents && records.is_none() {
            return Ok(());
        }

        let ledger = open_ledger(settings).map_err(Failure::failed)?;
        let refill = destination.open_store(&ledger);
        // A broken private store must not lock the users out, too.
        if refill.is_err()
            && let Some(records) = &records
            && let Err(error) = records.restore_logins(&destination, &ledger)
        {
            Failure::failed(error).tell();
        }

        let refill = refill?;
        let documents = if has_documents { documents::restore(&source.0, &refill) } else { Ok(()) };
        if let Some(records) = records {
            records.restore(&destination, &ledger, &refill)?;
        }
        documents
    }

    /// Prints the result of a restoration, any warnings, and how to start the node.
    fn report(&self, settings: &Settings, restoration: Restoration) -> Result<(), Failure> {
        let Restoration { summary, forgot_votes } = restoration;
        let me = &settings.identity;
        let head = summary.head.height;
        let node = typed(&self.node);

        if settings.genesis.at(Height::GENESIS).restarted().is_some()
            && !settings.data_dir.join(PREDECESSORS).exists()
        {
            say::note(format_args!(
                "blocks from before the recovery genesis are in no backup: copy {PREDECESSORS}/ \
                 from the data directory of another node to {}",
                settings.data_dir.display()
            ));
        }
        let mut out = say::out();
        if forgot_votes {
            say::note(
                "removed the existing vote log, which is not known to match this ledger's last \
                 block",
            );
        }
        if has_other_key(settings) {
            say::warn(format_args!(
                "as of block {head}, the ledger has a signing key for this node that differs from \
                 node.key. If no node has a later block, restore that key, usually from \
                 node.key.former: it is the only one that peers accept"
            ));
        }

        writeln!(out, "restored {me}: {summary}")?;
        writeln!(out, "where other nodes have the chain, it votes once it knows from where on:")?;
        writeln!(out, "  minidlt start {node}")?;
        writeln!(out, "where no node is left, and nobody has a block after {head}:")?;
        writeln!(out, "  minidlt start {node} --vote-from {}", head.next())?;
        Ok(())
    }
}

/// Returns the registry of the node's existing ledger, if the node keeps that ledger. A ledger that
/// is shorter than the archive does not qualify, because it would lack the latest purges.
fn kept_registry(settings: &Settings, archive: &Archive) -> Result<Option<Arc<Registry>>, Failure> {
    match open_ledger(settings) {
        Ok(ledger) => Ok((ledger.head().height >= archive.height()).then(|| ledger.registry())),
        Err(OpenError::Missing(_) | OpenError::Locked(_)) => Ok(None),
        Err(error) => Err(Failure::failed(error)),
    }
}

fn open_ledger(settings: &Settings) -> Result<Reader, OpenError> {
    open_copy(&settings.data_dir.join(LEDGER), settings.genesis.clone().into())
}

/// Whether the restored ledger has another signing key for this node than the one in use.
fn has_other_key(settings: &Settings) -> bool {
    let ledger = open_ledger(settings).ok();
    let key = ledger
        .and_then(|one| one.registry().nodes.get(&settings.identity).map(|node| node.public_key));
    key.is_some_and(|key| key != settings.key.public_key())
}

/// Prints what became of a ledger from before a recovery.
fn go_on(
    settings: &Settings,
    node: &Path,
    Succession { height, votes, fork }: &Succession,
) -> Result<(), Failure> {
    writeln!(say::out(), "{} has the chain up to block {height}", settings.identity)?;
    tell_start(settings, node, *votes, fork.as_deref())
}

/// Prints what became of a ledger from before a restart.
fn begin(
    settings: &Settings,
    node: &Path,
    FormerChain { summary, forgot_votes, chain, fork, votes }: &FormerChain,
) -> Result<(), Failure> {
    if *forgot_votes {
        say::note(
            "removed the existing vote log, which is not known to belong to the recovered network",
        );
    }
    writeln!(
        say::out(),
        "{} keeps the network before in {}: {summary}",
        settings.identity,
        chain.display()
    )?;
    tell_start(settings, node, *votes, fork.as_deref())
}

/// Prints what to do for a node's first start with a recovery genesis.
fn tell_start(
    settings: &Settings,
    node: &Path,
    votes: bool,
    fork: Option<&Path>,
) -> Result<(), Failure> {
    if let Some(fork) = fork {
        say::note(format!("the proof that the previous network forked is now {}", fork.display()));
    }

    let mut out = say::out();
    let node = typed(node);
    writeln!(out, "and begins with its successor, {}:", settings.network)?;
    if !votes {
        writeln!(out, "  minidlt start {node} --vote-from 1")?;
        writeln!(
            out,
            "if it has never run in the successor, as that promises; else it votes once it knows \
             from where on:"
        )?;
    }
    writeln!(out, "  minidlt start {node}")?;
    Ok(())
}

fn failure(error: RestoreError) -> Failure {
    match error {
        RestoreError::Copy(CopyError::Open(error @ OpenError::Locked(_)))
        | RestoreError::Open(error @ OpenError::Locked(_)) => Failure::usage(InUse(error)),
        RestoreError::Copy(CopyError::Open(OpenError::Missing(ref copy)))
        | RestoreError::Open(OpenError::Missing(ref copy))
            if !copy.exists() =>
        {
            Failure::usage(error)
        }
        RestoreError::Exists(_) | RestoreError::Busy(_) | RestoreError::Running(_) => {
            Failure::usage(error)
        }
        error => Failure::failed(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_code_of_restore_tells_a_missing_copy_from_a_bad_one() {
        let directory = tempfile::tempdir().unwrap();
        let errors: [fn(PathBuf) -> RestoreError; 2] = [
            |copy| CopyError::from(OpenError::Missing(copy)).into(),
            |copy| OpenError::Missing(copy).into(),
        ];
        for error in errors {
            assert_eq!(failure(error(directory.path().join("nowhere"))).code(), 2);
            assert_eq!(
                failure(error(directory.path().into())).code(),
                1,
                "there is something, but no ledger"
            );
        }
        assert_eq!(failure(RestoreError::Running("data".into())).code(), 2);
    }
}
