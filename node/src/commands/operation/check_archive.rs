//! `minidlt check-archive`: restores an archive for a trial, and tells how far it reaches.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

use minidlt_actors::{
    custody::VaultSettings,
    restore::LEDGER,
    store::{open_copy, reader::Reader},
};
use minidlt_client::{
    ClientError, NodeClient, Session,
    archive::PrivateReader,
    block_on,
    time::{now, parse_duration, rfc3339},
};
use minidlt_config::{
    PrivateLimits, RecipientKey, WrappingKeys,
    user::{ARCHIVE_KEY, UserSettings},
};
use minidlt_protocol::types::{Height, Timestamp};
use minidlt_wire::CertifiedBlocksQuery;
use thiserror::Error;

use crate::{
    failure::Failure,
    flags::connect::Connect,
    from_archive::{Destination, Source, documents, private::PrivateBackup},
    health::gauge,
    output::write_file,
    say,
};

/// Restore an archive for a trial, and tell how far it reaches
///
/// Restores the chain, the documents, the private records and the logins into a temporary directory
/// in TMPDIR, which needs as much space as a node. Exits with 1 if the archive is damaged, or lacks
/// anything that is older than --max-age.
#[derive(Debug, clap::Args)]
pub struct CheckArchive {
    /// The archive directory; it is not modified
    #[arg(value_name = "ARCHIVE")]
    directory: PathBuf,
    /// The key that decrypts the private records [default: archive.key in the user's directory]
    #[arg(long, value_name = "FILE")]
    private_key: Option<PathBuf>,
    /// The archive may lack what is younger than this
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = parse_duration)]
    max_age: Duration,
    /// Do not ask the nodes for newer blocks
    #[arg(long)]
    offline: bool,
    /// Write the result to this file as metrics; `minidlt archive` serves ARCHIVE/.check.prom
    #[arg(long, value_name = "FILE")]
    metrics_file: Option<PathBuf>,
    #[command(flatten)]
    connect: Connect,
    /// Connect to this node, https://HOST:PORT; may be repeated [default: all nodes in user.yaml]
    #[arg(long, value_name = "URL", help_heading = "Connection", conflicts_with = "offline")]
    node: Vec<String>,
}

#[derive(Debug, Error)]
enum Finding {
    #[error(
        "the archive's private records were not checked; name their key with --private-key, or put \
         it into {}",
        .0.display()
    )]
    NoKey(PathBuf),
    #[error(
        "the archive lacks {what} of block {height}, from {}; run minidlt archive --private, and \
         read its warnings",
        rfc3339(*created)
    )]
    Incomplete { what: &'static str, height: Height, created: Timestamp },
    #[error(
        "the archive has none of your private records; set private.archive_to at your nodes, and \
         run minidlt archive --private"
    )]
    NoPrivateRecords,
    #[error("no node tells whether the archive is up to date: {0}; to skip that, add --offline")]
    NoNode(ClientError),
}

/// The first block that the archive does not have in full.
struct Gap {
    what: &'static str,
    height: Height,
    created: Timestamp,
}

impl CheckArchive {
    pub fn run(self) -> Result<(), Failure> {
        let outcome = self.check();
        if outcome.as_ref().is_err_and(Failure::is_interruption) {
            return outcome;
        }
        let Some(path) = &self.metrics_file else { return outcome };

        let written = write_file(path, metrics(outcome.is_err(), now()));
        outcome.and(written.map_err(Failure::from))
    }

    fn check(&self) -> Result<(), Failure> {
        let source = Source::open(&self.directory)?;
        let user = block_on(async { self.session().map(|session| session.user) })?;
        let key_file = self.key_file(&user)?;
        let key = key_file.as_deref().map(RecipientKey::load).transpose()?;
        let records = key.as_ref().map(|key| PrivateBackup::unread(&self.directory, key));
        let records = records.transpose()?;

        let place = tempfile::Builder::new().prefix("minidlt-check-").tempdir()?;
        let destination = destination(&user, records.as_ref(), place.path())?;
        let summary = source.restore(&destination, Failure::failed)?.summary;
        writeln!(say::out(), "restored the chain: {summary}")?;

        let ledger = open_copy(&place.path().join(LEDGER), user.genesis.clone().into());
        let ledger = ledger.map_err(Failure::failed)?;
        let refill = destination.open_store(&ledger)?;
        if source.0.has_documents() {
            documents::restore(&source.0, &refill)?;
        }
        let private = records.unwrap_or_default().restore(&destination, &ledger, &refill)?;

        let head = summary.head.height;
        let gap = self.first_gap(private.first_gap, &ledger)?;
        let complete = gap.as_ref().and_then(|gap| gap.height.previous()).unwrap_or(head);
        let keys = key_file.map_or("no key".into(), |file| format!("the key {}", file.display()));
        writeln!(say::out(), "complete up to block {complete}, with {keys}")?;

        // That is a mistake in the setup, which no later run mends.
        if private.first_gap.is_some() && private.records == 0 {
            return Err(Failure::failed(Finding::NoPrivateRecords));
        }
        let Some(Gap { what, height, created }) = gap else { return Ok(()) };
        if Duration::from_millis(now().millis().saturating_sub(created.millis())) < self.max_age {
            return Ok(());
        }
        Err(Failure::failed(Finding::Incomplete { what, height, created }))
    }

    fn session(&self) -> Result<Session, ClientError> {
        self.connect.session(&self.node)
    }

    /// `None` if the archive has no private records of the user's organisation.
    fn key_file(&self, user: &UserSettings) -> Result<Option<PathBuf>, Failure> {
        if self.private_key.is_some() {
            return Ok(self.private_key.clone());
        }
        if !PrivateReader::exists(&self.directory, &user.identity.organisation)? {
            return Ok(None);
        }
        let file = user.directory.join(ARCHIVE_KEY);
        if !file.exists() {
            return Err(Failure::failed(Finding::NoKey(file)));
        }
        Ok(Some(file))
    }

    fn first_gap(&self, lacking: Option<Height>, ledger: &Reader) -> Result<Option<Gap>, Failure> {
        if let Some(height) = lacking {
            let block = ledger.outline(height).map_err(Failure::failed)?;
            let created = block.map(|block| block.header.created).unwrap_or_default();
            return Ok(Some(Gap { what: "private records", height, created }));
        }
        if self.offline {
            return Ok(None);
        }

        let height = ledger.head().height.next();
        let created = block_on(async { time_of_block(&self.session()?.nodes, height).await });
        let created = created.map_err(|error| Failure::failed(Finding::NoNode(error)))?;
        Ok(created.map(|created| Gap { what: "all", height, created }))
    }
}

pub fn metrics(has_failed: bool, ended: Timestamp) -> String {
    let seconds = ended.millis() / 1_000;
    gauge("archive_check_failed", "1 if the last trial restore has failed.", has_failed.into())
        + &gauge("archive_check_timestamp_seconds", "When it ended; 0 before the first.", seconds)
}

/// The store is encrypted with a key that only this process has.
fn destination(
    user: &UserSettings,
    records: Option<&PrivateBackup<'_>>,
    directory: &Path,
) -> Result<Destination, Failure> {
    let mut node = user.identity.clone();
    let owners: Vec<_> = records.into_iter().flat_map(PrivateBackup::organisations).collect();
    if let [first, ..] = owners[..]
        && !owners.contains(&&node.organisation)
    {
        node.organisation = first.clone();
    }

    let vault = VaultSettings {
        data_dir: directory.into(),
        organisation: node.organisation.clone(),
        limits: PrivateLimits { organisation_bytes: u64::MAX, attachment_bytes: u64::MAX },
        wrapping: WrappingKeys::random().map_err(Failure::failed)?,
    };
    Ok(Destination { node, genesis: user.genesis.clone(), vault, node_key: None })
}

/// `None` if no node has the block. Fails if none answers.
async fn time_of_block(
    nodes: &[NodeClient],
    height: Height,
) -> Result<Option<Timestamp>, ClientError> {
    let mut outcome = Err(ClientError::no_node());
    for node in nodes {
        let ask = async {
            if node.status().await?.height < height {
                return Ok(Vec::new());
            }
            node.certified_blocks(&CertifiedBlocksQuery { from: height.get(), limit: Some(1) })
                .await
        };
        match ask.await.map(|blocks| blocks.first().map(|first| first.block.header.created)) {
            Ok(Some(created)) => return Ok(Some(created)),
            Ok(None) => outcome = Ok(None),
            Err(error) => outcome = outcome.or(Err(error)),
        }
    }
    outcome
}
