//! Restores logins as if they came from another node of the organisation, so a removal wins over an
//! older login.
//!
//! It is all or nothing: any current file that cannot be used may be the one with a removal.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, Write as _},
    path::PathBuf,
};

use minidlt_actors::{
    logins::{LoginError, LoginStore, Logins},
    store::reader::Reader,
};
use minidlt_client::{
    archive::{ArchiveError, LoginList, PrivateReader},
    counted,
    time::rfc3339,
};
use minidlt_protocol::{
    message::Message,
    types::{Hash, Height, Identity},
};
use thiserror::Error;

use crate::{from_archive::Destination, say};

#[derive(Debug, Error)]
pub enum LoginsError {
    #[error("the logins cannot be restored: {0}")]
    Archive(#[from] ArchiveError),
    #[error("the logins cannot be restored: {0}")]
    Io(#[from] io::Error),
    #[error(
        "the logins cannot be restored: logins.json cannot be written; check the disk and its \
         permissions"
    )]
    Store(#[from] LoginError),
    #[error(
        "the logins cannot be restored: {} is not signed by a node of this organisation; remove it \
         if it is forged, or invite the users again",
        .0.display()
    )]
    Unsigned(PathBuf),
}

/// The buckets that lists name.
#[derive(Default)]
struct Buckets {
    all: BTreeSet<Hash>,
    newest_lists: BTreeMap<Identity, LoginList>,
}

impl Buckets {
    fn add(&mut self, list: LoginList) {
        self.all.extend(&list.buckets);
        let known = self.newest_lists.get(&list.message.sender);
        if known
            .is_none_or(|known| known.message.payload.timestamp < list.message.payload.timestamp)
        {
            self.newest_lists.insert(list.message.sender.clone(), list);
        }
    }

    /// Leaves out damaged buckets that were superseded, because no node can provide those again.
    fn usable(mut self, reader: &PrivateReader<'_>) -> BTreeSet<Hash> {
        let current: BTreeSet<_> =
            self.newest_lists.values().flat_map(|list| &list.buckets).collect();
        self.all.retain(|hash| current.contains(hash) || reader.login_bucket(hash).is_ok());
        self.all
    }
}

/// Checks that the buckets of each node's newest list are there.
pub fn verify(reader: &PrivateReader<'_>) -> Result<(), LoginsError> {
    let mut buckets = Buckets::default();
    for list in reader.login_lists()? {
        buckets.add(list?);
    }
    let hashes = buckets.usable(reader);
    for hash in &hashes {
        reader.login_bucket(hash)?;
    }
    if !hashes.is_empty() {
        writeln!(say::out(), "ok: the logins of {} can be decrypted", reader.organisation())?;
    }
    Ok(())
}

pub fn restore(
    reader: &PrivateReader<'_>,
    destination: &Destination,
    ledger: &Reader,
) -> Result<(), LoginsError> {
    let mut buckets = Buckets::default();
    let mut newest = None;
    let mut newest_unsigned = None;
    for list in reader.login_lists()? {
        let list = list?;
        let time = list.message.payload.timestamp;
        if is_of_own_node(&list.message, destination, ledger) {
            buckets.add(list);
            newest = newest.max(Some(time));
        } else {
            newest_unsigned = newest_unsigned.max(Some((time, list.path)));
        }
    }
    // Older lists may be signed with a key that was replaced since.
    if let Some((_, path)) = newest_unsigned.filter(|(time, _)| Some(*time) >= newest) {
        return Err(LoginsError::Unsigned(path));
    }
    let hashes = buckets.usable(reader);
    let Some(newest) = newest.filter(|_| !hashes.is_empty()) else { return Ok(()) };

    let archived = Logins::from_buckets(hashes.iter().map(|hash| reader.login_bucket(hash)))?;
    let store = LoginStore::open(&destination.vault.data_dir)?;
    let known: BTreeSet<_> = store.now().logins.iter().map(|login| login.id.clone()).collect();
    store.merge(&archived.buckets())?;
    let count = store.now().logins.iter().filter(|login| !known.contains(&login.id)).count();
    writeln!(
        say::out(),
        "restored {}; their last change was archived at {}",
        counted(count, "login"),
        rfc3339(newest)
    )?;
    Ok(())
}

fn is_of_own_node(list: &Message, destination: &Destination, ledger: &Reader) -> bool {
    let lineage = ledger.lineage();
    let later = lineage.recoveries().iter().map(|recovery| recovery.after);
    let networks: Vec<_> = later.chain([lineage.network_at(Height::GENESIS)]).collect();
    let on_ledger = ledger.registry().active_node(&list.sender).map(|node| node.public_key);
    let mut keys = on_ledger.into_iter().chain(destination.node_key);
    list.sender.organisation == destination.node.organisation
        && keys.any(|key| networks.iter().any(|network| list.is_signed_by(network, &key)))
}
