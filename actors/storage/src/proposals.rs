//! The proposals of a node ([`minidlt_protocol::proposals`]), in memory and on disk: a file for
//! each, so that a start brings them back. A change is on disk before anybody learns of it. The
//! contents of private ones are in the vault.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use minidlt_config::WrappingKeys;
use minidlt_logic::proposals;
use minidlt_protocol::{
    codec,
    comparison::SignedTypes,
    proposals::{
        Changes, MAX_COPIES_BYTES, NotKept, Proposal, Proposals, StoredProposal, Withdrawal,
    },
    registry::Registry,
    transaction::TransactionBytes,
    types::{Hash, Name, Timestamp},
};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tokio::sync::watch;

use crate::{
    atomic_file,
    own_files::own_files,
    proposal_signers::PrivateSigners,
    vault::sealer::{self, DIRECTORY, Sealer},
};

const MODE: u32 = 0o600;

/// Why the proposals of the last run cannot be read.
#[derive(Debug, Error)]
#[error("{}: {reason}", path.display())]
pub struct ProposalsError {
    path: PathBuf,
    reason: io::Error,
}

/// The content of a file. Only earlier releases wrote the first two.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum ProposalFile {
    /// One without notes.
    Waiting(TransactionBytes),
    Withdrawn(Withdrawal),
    Whole(StoredProposal),
}

pub struct ProposalStore {
    directory: PathBuf,
    /// Comments may quote private records.
    sealer: Option<Sealer>,
    proposals: Mutex<Proposals>,
    /// Follows `proposals`, and is locked after them.
    signers: Mutex<PrivateSigners>,
    /// Held while a change is made and written. Readers need not wait for the disk.
    writing: Mutex<()>,
    changes: watch::Sender<Changes>,
}

impl ProposalStore {
    /// Reads the proposals of a node. What cannot be read is removed: other nodes have it, too.
    pub fn open(
        data_dir: &Path,
        network: &Hash,
        registry: &Arc<Registry>,
        now: Timestamp,
        wrapping: &WrappingKeys,
    ) -> Result<Self, ProposalsError> {
        let directory = data_dir.join(DIRECTORY);
        let failed = |reason| ProposalsError { path: directory.clone(), reason };
        fs::create_dir_all(&directory).map_err(failed)?;
        let sealer = Sealer::open(&directory, wrapping).map_err(failed)?;
        let mut proposals = Proposals::default();
        let mut loaded = Vec::new();
        for path in own_files(&directory, |name| name.parse::<Hash>().is_ok()).map_err(failed)? {
            // An error of the disk says nothing about the proposal.
            let bytes =
                fs::read(&path).map_err(|reason| ProposalsError { path: path.clone(), reason })?;
            let id = path.file_name().and_then(|name| name.to_str()?.parse::<Hash>().ok());
            let unsealed = sealer.as_ref().and_then(|sealer| sealer.unseal(&bytes));
            if unsealed.is_none() && bytes.starts_with(sealer::MARK) {
                log::error!(
                    path:% = path.display();
                    "{}: skipped, since it cannot be decrypted; if the key file beside it was \
                     lost, put that back",
                    path.display()
                );
                continue;
            }
            if let (Some(sealer), Some(id), None) = (&sealer, id, &unsealed) {
                sealer
                    .seal(&bytes)
                    .and_then(|sealed| {
                        atomic_file::write(&directory, &id.to_string(), MODE, &sealed)
                    })
                    .map_err(failed)?;
            }
            let bytes = unsealed.unwrap_or(bytes);
            let stored = match (id, codec::decode(&bytes, MAX_COPIES_BYTES)) {
                (Some(id), Ok(ProposalFile::Withdrawn(withdrawal))) => {
                    proposals.put_withdrawal(id, withdrawal);
                    continue;
                }
                (_, Ok(ProposalFile::Waiting(transaction))) => Some(StoredProposal {
                    transaction,
                    notes: Vec::new(),
                    asked: Vec::new(),
                    ending: None,
                }),
                (_, Ok(ProposalFile::Whole(stored))) => Some(stored),
                _ => None,
            };
            let proposal =
                stored.and_then(|stored| Proposal::load(stored, network, registry, now).ok());
            let Some(proposal) = proposal.filter(|proposal| Some(proposal.id()) == id) else {
                log::warn!(
                    path:% = path.display();
                    "{}: skipped, since it is not a proposal", path.display()
                );
                // It does no harm there.
                let _ = fs::remove_file(&path);
                continue;
            };
            loaded.push(proposal);
        }
        // Where room is needed, the first go first.
        loaded.sort_by_key(|proposal| proposal.ending().map(|ending| ending.time));
        let mut signers = PrivateSigners::default();
        for proposal in loaded {
            signers.add(proposal.transaction());
            proposals.put(proposal.into());
        }

        let changes = watch::Sender::new(proposals.changes());
        Ok(Self {
            directory,
            sealer,
            proposals: proposals.into(),
            signers: signers.into(),
            writing: Mutex::default(),
            changes,
        })
    }

    pub fn changes(&self) -> watch::Receiver<Changes> {
        self.changes.subscribe()
    }

    /// The proposals of this moment. Nobody else can use them meanwhile.
    pub fn now(&self) -> MutexGuard<'_, Proposals> {
        lock(&self.proposals)
    }

    /// The types in which users of an organisation have signed private records in proposals.
    pub fn signed_types(&self, organisation: &Name, registry: &Registry) -> SignedTypes {
        lock(&self.signers).signed_types(organisation, registry)
    }

    pub fn get(&self, id: &Hash) -> Option<Arc<Proposal>> {
        self.now().get(id).cloned()
    }

    /// `change` adds, replaces or removes the proposal with this id, and no other.
    fn change(&self, id: &Hash, change: impl FnOnce(&mut Proposals)) {
        let changes = {
            let mut proposals = self.now();
            let mut signers = lock(&self.signers);

            if let Some(before) = proposals.get(id) {
                signers.remove(before.transaction());
            }
            change(&mut proposals);
            if let Some(after) = proposals.get(id) {
                signers.add(after.transaction());
            }
            proposals.changes()
        };
        self.changes.send_if_modified(|known| std::mem::replace(known, changes) != changes);
    }
}

impl proposals::ProposalStore for ProposalStore {
    fn now(&self) -> MutexGuard<'_, Proposals> {
        self.now()
    }

    fn hold(&self) -> Option<MutexGuard<'_, ()>> {
        Some(lock(&self.writing))
    }

    fn write(&self, proposal: &Proposal) -> Result<(), NotKept> {
        let bytes = codec::encode(&ProposalFile::Whole(proposal.stored()));
        let bytes = self.sealer.as_ref().map(|sealer| sealer.seal(&bytes)).unwrap_or(Ok(bytes));
        let kept = bytes.and_then(|bytes| {
            atomic_file::write(&self.directory, &proposal.id().to_string(), MODE, &bytes)
        });
        kept.map_err(|error| NotKept::Unwritten(format!("{}: {error}", self.directory.display())))
    }

    fn put(&self, proposal: Arc<Proposal>) {
        self.change(&proposal.id(), |proposals| proposals.put(proposal));
    }

    fn remove(&self, id: &Hash) {
        // A file that stays is forgotten again after the next start.
        let _ = fs::remove_file(self.directory.join(id.to_string()));
        self.change(id, |proposals| proposals.forget(id));
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
