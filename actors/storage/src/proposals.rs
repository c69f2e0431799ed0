//! The proposals of a node ([`minidlt_protocol::proposals`]), in memory and on disk: a file for each, so that a start brings
//! them back. A change is on disk before anybody learns of it.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

use minidlt_protocol::{
    block::SharedTransaction,
    codec,
    limits::MAX_BULK_TRANSACTION_BYTES,
    proposals::{NotKept, ProposalDigest, Proposals, Withdrawal, divide, endorsers, merge},
    registry::Registry,
    transaction::{Endorsement, Refusal, SignedTransaction, Transaction, TransactionBytes, open},
    types::{Hash, Identity, Timestamp},
};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tokio::sync::watch;

use crate::{atomic_file, own_files::own_files};

const DIRECTORY: &str = "proposals";
const MODE: u32 = 0o600;
/// Room for the rest of a file.
const MAX_FILE_BYTES: usize = MAX_BULK_TRANSACTION_BYTES + 1024;

/// Why the proposals of the last run cannot be read.
#[derive(Debug, Error)]
#[error("{}: {reason}", path.display())]
pub struct ProposalsError {
    path: PathBuf,
    reason: io::Error,
}

/// The content of a file.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum ProposalFile {
    Waiting(TransactionBytes),
    Withdrawn(Withdrawal),
}

pub struct ProposalStore {
    directory: PathBuf,
    network: Hash,
    proposals: Mutex<Proposals>,
    /// Held while a change is written. Readers need not wait for the disk.
    writing: Mutex<()>,
    changes: watch::Sender<u64>,
}

impl ProposalStore {
    /// Reads the proposals of a node. What cannot be used any more is removed: other nodes have it, too.
    pub fn open(data_dir: &Path, network: &Hash, registry: &Registry) -> Result<Self, ProposalsError> {
        let directory = data_dir.join(DIRECTORY);
        let failed = |reason| ProposalsError { path: directory.clone(), reason };
        fs::create_dir_all(&directory).map_err(failed)?;
        let mut proposals = Proposals::default();
        for path in own_files(&directory, |name| name.parse::<Hash>().is_ok()).map_err(failed)? {
            // An error of the disk says nothing about the proposal.
            let bytes = fs::read(&path).map_err(|reason| ProposalsError { path: path.clone(), reason })?;
            if read(&path, &bytes, network, registry, &mut proposals).is_none() {
                log::warn!(
                    path:% = path.display();
                    "{}: left out, since it is no proposal that can be committed", path.display()
                );
                // It does no harm there.
                let _ = fs::remove_file(&path);
            }
        }
        let changes = watch::Sender::new(proposals.changes());
        Ok(Self { directory, network: *network, proposals: proposals.into(), writing: Mutex::default(), changes })
    }

    /// Shows the number of the last change.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// The proposals of this moment. Nobody else can use them meanwhile.
    pub fn now(&self) -> MutexGuard<'_, Proposals> {
        self.proposals.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Refuses endorsements that do not hold, so that whoever sends them learns of it. One that is known may hold no more, since
    /// its signer has got another key: that is no fault of who sends it again.
    pub fn check_new(
        &self,
        transaction: &Transaction,
        endorsements: &[Endorsement],
        registry: &Registry,
    ) -> Result<(), Refusal> {
        let known = self.now().get(&transaction.id).map(|known| known.endorsements.clone()).unwrap_or_default();
        let new: Vec<Endorsement> = endorsements.iter().filter(|one| !known.contains(one)).cloned().collect();
        if new.is_empty() {
            return Ok(());
        }
        let (signed, body) = open(transaction.bytes.as_slice())?;
        let endorsed = SignedTransaction { endorsements: new, ..signed };
        Transaction::parse((&endorsed).into(), &body.network)?.verify_all_signatures(registry).map(drop)
    }

    /// Keeps a proposal, or adds endorsements to the one that is there. `transaction` itself has none. Returns it with all
    /// that it has now.
    pub fn take(
        &self,
        transaction: &SharedTransaction,
        mut endorsements: Vec<Endorsement>,
        registry: &Registry,
    ) -> Result<SharedTransaction, NotKept> {
        let _writing = self.write();
        let (known, is_withdrawn) = {
            let proposals = self.now();
            (proposals.get(&transaction.id).cloned(), proposals.is_withdrawn(&transaction.id))
        };
        if is_withdrawn {
            return Err(NotKept::Withdrawn);
        }
        endorsements.extend(known.iter().flat_map(|known| known.endorsements.clone()));
        let merged = merge(transaction, endorsements, registry)?;
        match &known {
            Some(known) if endorsers(known).eq(endorsers(&merged)) => return Ok(merged),
            Some(_) => {}
            None => self.now().check_room(&merged)?,
        }
        self.keep(&merged.id, &ProposalFile::Waiting(merged.bytes.clone()))?;
        self.change(|proposals| proposals.put(merged.clone()));
        Ok(merged)
    }

    /// Drops the endorsements that do not hold any more because their signers have got other keys, so that these are asked
    /// again. To be called after each change of the members.
    pub fn drop_outdated(&self, registry: &Registry) -> Result<(), NotKept> {
        let _writing = self.write();
        let all: Vec<SharedTransaction> = self.now().since(0).cloned().collect();
        for known in all.iter().filter(|known| known.verify_all_signatures(registry).is_err()) {
            // If its author has got another key, it can never be committed, whoever signs it.
            if let Some(merged) = read_proposal(&known.bytes, &self.network, registry) {
                self.keep(&merged.id, &ProposalFile::Waiting(merged.bytes.clone()))?;
                self.change(|proposals| proposals.put(merged));
            }
        }
        Ok(())
    }

    pub fn withdraw(&self, id: &Hash) -> Result<(), NotKept> {
        let _writing = self.write();
        let Some(proposal) = self.now().get(id).cloned() else { return Ok(()) };
        let withdrawn = Withdrawal { author: proposal.author.clone(), expires: proposal.expires };
        self.keep(id, &ProposalFile::Withdrawn(withdrawn.clone()))?;
        self.change(|proposals| proposals.withdraw(*id, withdrawn));
        Ok(())
    }

    /// Withdraws what another node says was withdrawn, if it may say so.
    pub fn heed(&self, node: &Identity, theirs: &[ProposalDigest]) -> Result<(), NotKept> {
        let withdrawn = self.now().withdrawn_by(node, theirs);
        withdrawn.iter().try_for_each(|id| self.withdraw(id))
    }

    /// Forgets what is committed, and what has expired.
    pub fn forget(&self, committed: &[Hash], now: Timestamp) {
        let _writing = self.write();
        let gone = [committed, &self.now().expired(now)].concat();
        if !gone.is_empty() {
            // A file that stays is left out by the next start.
            gone.iter().for_each(|id| drop(fs::remove_file(self.directory.join(id.to_string()))));
            self.change(|proposals| proposals.forget(&gone));
        }
    }

    fn write(&self) -> MutexGuard<'_, ()> {
        self.writing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn keep(&self, id: &Hash, stored: &ProposalFile) -> Result<(), NotKept> {
        let kept = atomic_file::write(&self.directory, &id.to_string(), MODE, &codec::encode(stored));
        kept.map_err(|error| NotKept::Unwritten(format!("{}: {error}", self.directory.display())))
    }

    fn change(&self, change: impl FnOnce(&mut Proposals)) {
        let changes = {
            let mut proposals = self.now();
            change(&mut proposals);
            proposals.changes()
        };
        self.changes.send_replace(changes);
    }
}

/// A proposal with those of its endorsements that hold now. `None` if it is of no use any more.
fn read_proposal(bytes: &TransactionBytes, network: &Hash, registry: &Registry) -> Option<SharedTransaction> {
    let (transaction, endorsements) = divide(bytes).ok()?;
    let transaction = Transaction::parse(transaction, network).ok()?.verify(registry).ok()?;
    merge(&transaction.into(), endorsements, registry).ok()
}

/// Reads a file. `None` if it is of no use.
fn read(path: &Path, bytes: &[u8], network: &Hash, registry: &Registry, into: &mut Proposals) -> Option<()> {
    let id: Hash = path.file_name()?.to_str()?.parse().ok()?;
    match codec::decode(bytes, MAX_FILE_BYTES).ok()? {
        ProposalFile::Withdrawn(withdrawn) => into.withdraw(id, withdrawn),
        ProposalFile::Waiting(proposal) => into.put(read_proposal(&proposal, network, registry)?),
    }
    Some(())
}
