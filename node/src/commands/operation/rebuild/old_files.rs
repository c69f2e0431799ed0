//! A node's files from before a rebuild: how far their chain reaches, and what only they have.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use minidlt_actors::{
    logins::LoginStore,
    restore::LEDGER,
    store::{peek, reader::Reader},
};
use minidlt_client::{
    archive::{Archive, ArchiveError},
    time::now,
};
use minidlt_config::Settings;
use minidlt_protocol::{
    types::{Hash, Height, Identity},
    vote::ValidatorSet,
};

use crate::failure::Failure;

/// The directories with a node's former files begin so.
const REPLACED: &str = "replaced-";
/// The directory in which a node has a file for each proposal.
const PROPOSALS: &str = "proposals";

/// The last block of a ledger.
pub struct Tip {
    /// The directory that contains the ledger.
    pub place: PathBuf,
    pub height: Height,
    hash: Hash,
    /// Those of the next block.
    pub validators: Arc<ValidatorSet>,
}

impl Tip {
    /// `None` if the ledger does not open, or a recovery has dropped its last block.
    pub fn read(place: &Path, node: &Settings) -> Option<Self> {
        let ledger = peek(&place.join(LEDGER), node.genesis.clone().into()).ok()?;
        let head = ledger.head();
        if ledger.lineage().is_abandoned(head.height, &head.hash) {
            return None;
        }
        let validators = ledger.registry().validators_at(head.height.next()).clone();
        Some(Self { place: place.into(), height: head.height, hash: head.hash, validators })
    }

    /// The highest of the node's ledger, and of those that earlier attempts have set aside.
    pub fn highest(node: &Settings) -> io::Result<Option<Self>> {
        let replaced = names(&node.data_dir)?.into_iter().filter(|name| name.starts_with(REPLACED));
        let places = replaced.map(|name| node.data_dir.join(name)).chain([node.data_dir.clone()]);
        Ok(places.filter_map(|place| Self::read(&place, node)).max_by_key(|tip| tip.height))
    }

    /// Whether this node decides blocks alone, so that no other needs to have them.
    pub fn is_decided_by(&self, node: &Identity) -> bool {
        matches!(self.validators.as_slice(), [only] if only.identity == *node)
    }

    pub fn is_in_archive(&self, directory: Option<&Path>) -> Result<bool, ArchiveError> {
        if self.height == Height::GENESIS {
            return Ok(true);
        }
        let Some(directory) = directory else { return Ok(false) };
        let entry = Archive::open(directory)?.blocks(self.height).next().transpose()?;
        Ok(entry.is_some_and(|(certified, _)| certified.certificate.block == self.hash))
    }

    pub fn is_in_ledger(&self, ledger: &Reader) -> Result<bool, Failure> {
        if self.height == Height::GENESIS {
            return Ok(true);
        }
        let network = ledger.lineage().network_at(self.height);
        let block = ledger.outline(self.height).map_err(Failure::failed)?;
        Ok(block.is_some_and(|block| block.header.hash(&network) == self.hash))
    }
}

/// Names what the old files have, and the new ones lack. No archive has proposals.
pub fn only_copies(data_dir: &Path, replaced: &Path) -> io::Result<Option<&'static str>> {
    if lacks_logins(data_dir, replaced) {
        return Ok(Some("logins that were not restored"));
    }

    let fetched = names(&data_dir.join(PROPOSALS))?;
    let former = names(&replaced.join(PROPOSALS))?;
    let lacks_proposals = former.difference(&fetched).any(|name| name.parse::<Hash>().is_ok());
    Ok(lacks_proposals.then_some("proposals that no other node has returned so far"))
}

fn lacks_logins(data_dir: &Path, replaced: &Path) -> bool {
    let ids = |directory| {
        let logins = LoginStore::open(directory).ok()?.now();
        Some(logins.logins.iter().map(|login| login.id.clone()).collect::<BTreeSet<_>>())
    };
    ids(replaced).zip(ids(data_dir)).is_none_or(|(former, restored)| !former.is_subset(&restored))
}

/// Moves the files into a directory within, because `data_dir` may be a mount point.
pub fn set_aside(data_dir: &Path) -> io::Result<Option<PathBuf>> {
    let mut names = names(data_dir)?;
    // The proof of a fork must keep the node from voting, and backups may be the source.
    let stays = ["lost+found", "fork.json", "backups", "predecessors"];
    names.retain(|name| !stays.contains(&name.as_str()) && !name.starts_with(REPLACED));
    if names.is_empty() {
        return Ok(None);
    }

    let replaced = data_dir.join(format!("{REPLACED}{}", now().millis()));
    fs::create_dir(&replaced)?;
    for name in names {
        fs::rename(data_dir.join(&name), replaced.join(&name))?;
    }
    Ok(Some(replaced))
}

/// The names in a directory, which need not exist. A node makes none that is not UTF-8.
fn names(directory: &Path) -> io::Result<BTreeSet<String>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeSet::new()),
        entries => entries?.collect::<io::Result<Vec<_>>>()?,
    };
    Ok(entries.iter().filter_map(|entry| entry.file_name().into_string().ok()).collect())
}
