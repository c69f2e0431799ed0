//! The journal of a command that signs one transaction, such as a call of a contract. The ledger
//! cannot tell a repeated call from a new one. So the transaction is kept until its outcome is
//! known, and the same command sends the same bytes again.
//!
//! A journal is named after what its command does and after its process, so that equal commands can
//! run side by side. A command continues any such journal that no process has locked.

use std::{
    fs::{self, DirBuilder, File},
    io,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    process,
};

use minidlt_config::user::UserSettings;
use minidlt_protocol::{
    codec,
    crypto::PublicKey,
    draft::Draft,
    transaction::Operation,
    types::{Hash, Identity},
};
use openssl::sha::sha256;

use super::{
    checkpoint::{Checkpoint, Submission},
    journal::Header,
    recovery::settle,
};
use crate::{
    error::ClientError, lineage::networks, notices::Notices, signer::Envelope,
    transport::node::NodeClient,
};

pub struct SingleJournal {
    checkpoint: Checkpoint,
    directory: PathBuf,
    author: Identity,
}

impl SingleJournal {
    /// Opens the journal of a command. `intent` is its operation, without what a node contributes.
    pub fn open(
        directory: &Path,
        intent: &Operation,
        user: &UserSettings,
    ) -> Result<Self, ClientError> {
        let networks = networks(&user.genesis);
        let author = user.identity.clone();
        let key = Hash::from_bytes(sha256(&codec::encode(&(networks.first(), &author, intent))));

        let name = abandoned(directory, &key).map_err(|reason| unusable(directory, &reason))?;
        let file = directory.join(name.unwrap_or_else(|| format!("{key}-{}", process::id())));

        let submission = Submission {
            file: &file,
            header: Header { contents: key, options: String::new(), records: 0, finished: None },
            records: Vec::new(),
            prints: Vec::new(),
            networks,
            author: author.clone(),
            openings: None,
            force: true,
        };
        let checkpoint = Checkpoint::open(submission, Notices::default())?;
        Ok(Self { checkpoint, directory: directory.into(), author })
    }

    /// Whether an earlier run has signed a transaction.
    pub fn is_resumed(&self) -> bool {
        !self.checkpoint.left.transactions.is_empty()
    }

    /// Returns the earlier run's transaction, unless it is certain that no block will ever hold it.
    /// The first node must answer. `key` is the one that the author signs with now.
    pub async fn earlier(
        &mut self,
        nodes: &[NodeClient],
        key: Option<PublicKey>,
    ) -> Result<Option<Draft>, ClientError> {
        settle(&mut self.checkpoint, nodes, &self.author, key).await?;

        let left = &self.checkpoint.left;
        let Some((at, entry)) = left.transactions.first_key_value() else { return Ok(None) };
        let envelope =
            left.prepared(*at, entry).map_err(|reason| unusable(&self.directory, &reason))?;

        let draft = Draft::of(envelope.bytes, &entry.network);
        draft.map(Some).map_err(|refusal| ClientError::Usage(refusal.to_string()))
    }

    /// Writes a transaction to disk. This must happen before it is sent.
    pub fn keep(&mut self, draft: &Draft) -> Result<(), ClientError> {
        let Some(journal) = &mut self.checkpoint.journal else {
            return Err(unusable(&self.directory, &io::ErrorKind::PermissionDenied.into()));
        };

        let envelope = Envelope {
            id: draft.id,
            bytes: draft.to_bytes(),
            records: 0,
            expires: draft.body.expires,
            place: None,
        };
        let kept = journal.add(0, &envelope).and_then(|()| journal.keep());
        kept.map_err(|reason| unusable(&self.directory, &reason))
    }

    /// Removes the journal, so that the same command signs a new transaction.
    pub fn remove(self) -> Result<(), ClientError> {
        self.checkpoint.remove()
    }
}

/// Returns the name under which an earlier run of this command has left a journal.
fn abandoned(directory: &Path, key: &Hash) -> io::Result<Option<String>> {
    DirBuilder::new().recursive(true).mode(0o700).create(directory)?;

    let prefix = format!(".{key}-");
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let process = name.strip_prefix(&prefix).and_then(|rest| rest.strip_suffix(".submission"));
        let Some(process) = process else { continue };

        // Its command may have ended just now.
        let Ok(journal) = File::open(entry.path()) else { continue };
        // An empty one may belong to a command that is about to lock it.
        if journal.metadata()?.len() > 0 && journal.try_lock().is_ok() {
            return Ok(Some(format!("{key}-{process}")));
        }
    }
    Ok(None)
}

fn unusable(directory: &Path, reason: &io::Error) -> ClientError {
    let what = format!(
        "the transaction cannot be kept there until it is committed: {reason}; nothing was sent. \
         Set XDG_STATE_HOME to a directory that you can write to"
    );
    ClientError::Content { path: directory.into(), what }
}
