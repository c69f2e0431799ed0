//! Keeps an archive up: takes blocks from a follower, and decides when they are written.

use std::{path::Path, time::Duration};

use minidlt_client_base::{
    Progress, Session,
    follower::{FollowError, Follower, Step},
};
use minidlt_config::Recipient;
use minidlt_protocol::{
    genesis::Recovery,
    types::{Height, Timestamp},
};
use tokio::time::{Instant, sleep_until};

use super::{
    ArchiveError, Writer,
    documents::DocumentWriter,
    private::{Omissions, PrivateWriter},
};

/// What lets a run save private records.
const NO_CERTIFICATE: &str = "put your organisation's archive.crt into the user's directory, or \
                              name it with --private (operate/archive.md in the manual creates one)";
const NO_OWN_NODE: &str = "name a node of your organisation with --node";

/// What an archive has on disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Coverage {
    pub height: Height,
    /// The last time at which the network had no more, as far as this run knows.
    pub complete_at: Option<Timestamp>,
}

pub struct Run {
    writer: Writer,
    follower: Follower,
    documents: DocumentWriter,
    private: Option<PrivateWriter>,
    /// `None` if the user wants no private records.
    omissions: Option<Omissions>,
    /// The height of the archive when it was opened.
    began: Height,
    /// How long a block waits for others to share its file.
    every: Duration,
    /// When the blocks that wait are written.
    due: Option<Instant>,
    /// The last [`Step::Current`].
    current_at: Option<Timestamp>,
    complete_at: Option<Timestamp>,
}

impl Run {
    /// Opens an archive of the user's network, or begins one. Must be called within a runtime.
    pub fn open(directory: &Path, session: Session, every: Duration) -> Result<Self, ArchiveError> {
        let writer = Writer::open(directory, &session.user.genesis)?;
        let documents = DocumentWriter::open(&writer.archive, session.clone())?;
        let began = writer.saved();
        let omissions = Some(Omissions::new(session.user.identity.organisation.clone()));
        let follower = Follower::new(session, Some(writer.position()))?;
        Ok(Self {
            writer,
            follower,
            documents,
            private: None,
            omissions,
            began,
            every,
            due: None,
            current_at: None,
            complete_at: None,
        })
    }

    /// Also saves the private records of the user's organisation and its hosted members, and the
    /// logins. `without_lost` accepts the loss of what all its nodes lack; later runs still ask for
    /// it.
    pub fn with_private(
        self,
        session: Session,
        recipient: Recipient,
        without_lost: bool,
    ) -> Result<Self, ArchiveError> {
        let private =
            PrivateWriter::open(&self.writer.archive.directory, session, recipient, without_lost)?;
        Ok(Self { private: Some(private), ..self })
    }

    /// Leaves out all private records. Otherwise a run fails, after it has saved the blocks, if the
    /// organisation has some that it cannot save.
    pub fn public_only(&mut self) {
        self.private = None;
        self.omissions = None;
    }

    /// Leaves out the documents that all nodes lack.
    pub fn without_lost_documents(&mut self) {
        self.documents.without_lost = true;
    }

    /// How many private contents and attachments are not saved. `None` until all blocks were
    /// searched for them.
    pub fn private_missing(&self) -> Option<usize> {
        self.private.as_ref()?.missing()
    }

    /// How many of those were accepted as lost.
    pub fn private_skipped(&self) -> usize {
        self.private.as_ref().map_or(0, PrivateWriter::skipped)
    }

    pub fn saved(&self) -> Coverage {
        Coverage { height: self.writer.saved(), complete_at: self.complete_at }
    }

    /// Goes on until [`Self::saved`] may have changed. Nothing is lost if the future is dropped. It
    /// can be called again after an error that [may pass](ArchiveError::may_pass).
    pub async fn advance(&mut self, progress: &mut dyn Progress) -> Result<(), ArchiveError> {
        let mut doubt = None;
        loop {
            let step = tokio::select! {
                biased;
                () = sleep_until(self.due.unwrap_or_else(Instant::now)), if self.due.is_some() => break,
                step = self.follower.next() => step,
            };
            let step = match step {
                // A node that is alone may have the only copies, so they are saved all the same.
                Err(error @ (FollowError::Incomplete(_) | FollowError::Uncertified(_))) => {
                    doubt = Some(error);
                    break;
                }
                step => step?,
            };
            match step {
                Step::Block(block) => {
                    self.documents.list(&block)?;
                    self.writer.push(&block.certified, &block.results)?;
                    self.due.get_or_insert_with(|| Instant::now() + self.every);
                    if self.current_at.is_none() {
                        let since = |height: Height| height.get() - self.began.get();
                        progress.update(
                            since(block.position.height),
                            since(self.follower.head()),
                            "saved",
                        );
                    }
                }
                Step::Recovery(Recovery { height, after, .. }) => {
                    progress.note(&format!(
                        "the network was recovered after block {height}, as {after}"
                    ));
                }
                // What it has caught up with does not wait.
                Step::Current(at) if self.current_at.is_none() || self.due.is_none() => {
                    self.current_at = Some(at);
                    break;
                }
                Step::Current(at) => self.current_at = Some(at),
            }
        }
        self.save()?;
        if self.current_at.is_some() || doubt.is_some() {
            let unseen = &mut ();
            let progress: &mut dyn Progress =
                if self.complete_at.is_none() { progress } else { unseen };
            let private = self.save_private(progress).await;
            let documents = self.documents.save(progress).await;
            private.and(documents)?;
        }
        if let Some(doubt) = doubt {
            return Err(doubt.into());
        }
        self.complete_at = self.current_at;
        Ok(())
    }

    async fn save_private(&mut self, progress: &mut dyn Progress) -> Result<(), ArchiveError> {
        let archive = &mut self.writer.archive;
        let mut remedy = NO_CERTIFICATE;
        if let Some(private) = &mut self.private {
            if private.save(archive, progress).await? {
                return Ok(());
            }
            remedy = NO_OWN_NODE;
        }

        let Some(omissions) = &mut self.omissions else { return Ok(()) };
        match omissions.first(archive)? {
            Some(height) => Err(ArchiveError::PrivateLeftOut { height, remedy }),
            None => Ok(()),
        }
    }

    /// Writes the blocks that wait.
    pub fn save(&mut self) -> Result<(), ArchiveError> {
        self.due = None;
        self.writer.save()
    }
}
