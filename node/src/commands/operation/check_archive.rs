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
    ClientError, Session,
    archive::{Inventory, PrivateReader},
    block_on,
    follower::{FollowError, Follower, Position, Step},
    time::{now, parse_duration, rfc3339},
};
use minidlt_config::{
    PrivateLimits, RecipientKey, WrappingKeys,
    certificates::Authority,
    user::{ARCHIVE_KEY, UserSettings},
};
use minidlt_protocol::types::{Height, Name, Timestamp};
use minidlt_wire::ProblemKind;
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
/// in TMPDIR, which needs as much space as a node. It does so for each organisation that has
/// archived to the key. Exits with 1 if the archive is damaged, lacks anything that is older than
/// --max-age, or no node can confirm that it is up to date.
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
        "the archive lacks {what} of block {height}, from {}; run minidlt archive as a \
         user of {organisation}, and read its warnings",
        rfc3339(*created)
    )]
    Incomplete { what: &'static str, organisation: Name, height: Height, created: Timestamp },
    #[error(
        "the archive has none of the private records of {0}; run minidlt archive as one of its \
         users, without --public-only"
    )]
    NoPrivateRecords(Name),
    #[error(
        "the archive has none of the logins of {0}; run minidlt archive with the certificate in \
         its nodes' private.archive_to"
    )]
    NoLogins(Name),
    #[error(
        "no node confirms that the archive is up to date, and has the network's chain (--offline \
         checks only its files): {0}"
    )]
    Unconfirmed(FollowError),
}

/// The first block that the archive does not have in full.
struct Gap {
    what: &'static str,
    /// Whose run would close it.
    organisation: Name,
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
        let owners = self.owners(&user, key.as_ref())?;

        let place = tempfile::Builder::new().prefix("minidlt-check-").tempdir()?;
        let chain = destination(&user, &user.identity.organisation, place.path())?;
        let summary = source.restore(&chain, Failure::failed)?.summary;
        writeln!(say::out(), "restored the chain: {summary}")?;

        let ledger = open_copy(&place.path().join(LEDGER), user.genesis.clone().into());
        let ledger = ledger.map_err(Failure::failed)?;
        let inventory = Inventory::read(&source.0)?;
        let mut gaps = Vec::new();
        for owner in &owners {
            writeln!(say::out(), "as a node of {owner}:")?;
            let records = key.as_ref().map(|key| PrivateBackup::unread(&self.directory, key));
            let records = records.transpose()?.unwrap_or_default().part_of(owner, &inventory);
            let store = tempfile::tempdir_in(&place)?;
            let destination = destination(&user, owner, store.path())?;
            gaps.extend(restore_store(&source, &records, &destination, &ledger)?);
            records.check_former_members(&source.0, owner, &inventory)?;
        }
        gaps.extend(self.later_block(&user, &ledger)?);
        if owners.contains(&user.identity.organisation) {
            self.check_logins(&user, key.as_ref())?;
        }

        let gap = gaps.into_iter().min_by_key(|gap| gap.height);
        let head = summary.head.height;
        let complete = gap.as_ref().and_then(|gap| gap.height.previous()).unwrap_or(head);
        let keys = key_file.map_or("no key".into(), |file| format!("the key {}", file.display()));
        let owners = owners.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
        writeln!(say::out(), "complete up to block {complete}, with {keys}, for {owners}")?;

        let Some(Gap { what, organisation, height, created }) = gap else { return Ok(()) };
        // It is no earlier than the archive's last block, whatever this machine's clock says.
        if is_young(created, now().max(summary.head.created), self.max_age) {
            return Ok(());
        }
        Err(Failure::failed(Finding::Incomplete { what, organisation, height, created }))
    }

    /// The chain does not show whether there are logins, so the organisation's nodes are asked.
    fn check_logins(&self, user: &UserSettings, key: Option<&RecipientKey>) -> Result<(), Failure> {
        let own = &user.identity.organisation;
        if self.offline || user.home() != own {
            return Ok(());
        }

        if let Some(reader) = key.and_then(|key| PrivateReader::open(&self.directory, own, key))
            && reader.login_lists()?.next().is_some()
        {
            return Ok(());
        }

        if block_on(async { has_sign_in(self.session()?).await })? {
            return Err(Failure::failed(Finding::NoLogins(own.clone())));
        }
        Ok(())
    }

    /// The organisations that have archived to the key. Without a key, the user's own.
    fn owners(
        &self,
        user: &UserSettings,
        key: Option<&RecipientKey>,
    ) -> Result<Vec<Name>, Failure> {
        let Some(key) = key else { return Ok(vec![user.identity.organisation.clone()]) };
        Ok(PrivateBackup::unread(&self.directory, key)?.organisations().cloned().collect())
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

    /// The network's block after the archive's last. It asks as `minidlt archive` would, so a node
    /// that is cut off or on another chain proves nothing.
    fn later_block(&self, user: &UserSettings, ledger: &Reader) -> Result<Option<Gap>, Failure> {
        if self.offline {
            return Ok(None);
        }

        let head = ledger.head();
        let network = ledger.lineage().network_at(head.height);
        let position = Position { network, height: head.height, hash: head.hash };
        let created = block_on(async { time_of_next_block(self.session()?, position).await });
        let created = created.map_err(|error| Failure::failed(Finding::Unconfirmed(error)))?;

        let organisation = user.identity.organisation.clone();
        Ok(created.map(|created| Gap {
            what: "all",
            organisation,
            height: head.height.next(),
            created,
        }))
    }
}

/// A block far in the future shows that the clock is behind, so it may be of any age.
fn is_young(created: Timestamp, now: Timestamp, max_age: Duration) -> bool {
    Duration::from_millis(now.millis().abs_diff(created.millis())) < max_age
}

pub fn metrics(has_failed: bool, ended: Timestamp) -> String {
    let seconds = ended.millis() / 1_000;
    gauge("archive_check_failed", "1 if the last trial restore has failed.", has_failed.into())
        + &gauge("archive_check_timestamp_seconds", "When it ended; 0 before the first.", seconds)
}

/// Restores the documents, private records and logins of one organisation.
fn restore_store(
    source: &Source,
    records: &PrivateBackup<'_>,
    destination: &Destination,
    ledger: &Reader,
) -> Result<Option<Gap>, Failure> {
    let refill = destination.open_store(ledger)?;
    documents::restore(&source.0, &refill)?;
    let private = records.restore(destination, ledger, &refill)?;
    let Some(height) = private.first_gap else { return Ok(None) };

    let organisation = destination.node.organisation.clone();
    // That is a mistake in the setup, which no later run mends.
    if private.records == 0 {
        return Err(Failure::failed(Finding::NoPrivateRecords(organisation)));
    }

    let block = ledger.outline(height).map_err(Failure::failed)?;
    let created = block.map(|block| block.header.created).unwrap_or_default();
    Ok(Some(Gap { what: "private records", organisation, height, created }))
}

/// The store is encrypted with a key that only this process has.
fn destination(
    user: &UserSettings,
    owner: &Name,
    directory: &Path,
) -> Result<Destination, Failure> {
    let mut node = user.identity.clone();
    node.organisation = owner.clone();

    let vault = VaultSettings {
        data_dir: directory.into(),
        organisation: owner.clone(),
        limits: PrivateLimits { organisation_bytes: u64::MAX, attachment_bytes: u64::MAX },
        wrapping: WrappingKeys::random().map_err(Failure::failed)?,
    };
    Ok(Destination { node, genesis: user.genesis.clone(), vault, node_key: None })
}

/// A node with sign-in refuses to encrypt its logins to a new key. One without has none to send.
async fn has_sign_in(session: Session) -> Result<bool, Failure> {
    let pair = Authority::new(&session.user.identity.organisation).map_err(Failure::failed)?;
    let certificate = pair.certificate_pem().map_err(Failure::failed)?;
    let certificate = String::from_utf8_lossy(&certificate);

    for node in &session.nodes {
        if !node.is_own().await.unwrap_or(false) {
            continue;
        }
        match node.archived_logins(&certificate, None).await {
            Err(error) if error.is(ProblemKind::Forbidden) => return Ok(true),
            answer => drop(answer?),
        }
    }
    Ok(false)
}

/// `None` if the network's chain ends at this position.
async fn time_of_next_block(
    session: Session,
    position: Position,
) -> Result<Option<Timestamp>, FollowError> {
    let after = Some(position).filter(|position| position.height > Height::GENESIS);
    let mut follower = Follower::new(session, after)?;
    loop {
        match follower.next().await? {
            Step::Block(next) => return Ok(Some(next.certified.block.header.created)),
            Step::Current(_) => return Ok(None),
            Step::Recovery(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gap_is_not_young_by_a_clock_that_is_far_behind() {
        let created = Timestamp::from_millis(100_000);
        let is_young_at =
            |millis| is_young(created, Timestamp::from_millis(millis), Duration::from_secs(10));

        assert!(is_young_at(101_000));
        assert!(is_young_at(99_000));
        assert!(!is_young_at(110_000));
        assert!(!is_young_at(50_000));
    }
}
