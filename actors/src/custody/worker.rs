//! What Custody reads and writes: the ledger and the vault. This takes time, so it runs on blocking
//! threads.

use std::{collections::BTreeSet, sync::Arc};

use minidlt_protocol::{
    custody::VaultNotes as _,
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES},
    private::{ContentId, PrivateContent, PrivateRecord, check_root},
    transaction::open,
    types::{Hash, Identity, Name},
};
use minidlt_services::{blocking, members::Members, private_records::Sources};
use minidlt_storage::{
    fatal,
    ledger::reader::{CommittedPrivate, ReadError, Reader},
    vault::{BulkReader, FetchedContent, MissingAttachment, Vault, VaultError},
};
use thiserror::Error;

use super::schedule::{Need, Payload};

/// Limit: most pieces of an attachment, of [`PIECE_BYTES`] each, that are sent for one request.
pub const PIECES_AT_ONCE: u64 = 16;

/// The disk fails. Then the node stops: it could not keep what it promises to hold.
#[derive(Debug, Error)]
pub enum DiskError {
    #[error(transparent)]
    Ledger(#[from] ReadError),
    #[error("the contents of private records: {0}")]
    Vault(#[from] VaultError),
}

/// What work on a blocking thread needs.
#[derive(Clone)]
pub struct Worker {
    pub reader: Reader,
    pub vault: Arc<Vault>,
    pub members: Members,
    pub organisation: Name,
}

/// A private record on the ledger, or what stands for the documents of a transaction.
struct CommittedRecord {
    /// The organisation of its author.
    by: Name,
    /// For documents, its holders are the organisations that endorsed them.
    private: PrivateRecord,
    /// Whether all organisations hold it.
    is_public: bool,
}

pub struct ContentCounts {
    pub good: usize,
    pub bad: usize,
}

impl Worker {
    /// Runs work that reads much on a blocking thread.
    pub fn blocking<T, W>(&self, work: W) -> impl Future<Output = T> + use<T, W>
    where
        T: Send + 'static,
        W: FnOnce(&Self) -> Result<T, DiskError> + Send + 'static,
    {
        let worker = self.clone();
        blocking::or_stop(move || work(&worker).unwrap_or_else(|error| fatal::stop(error)))
    }

    pub fn serves(&self, organisation: &Name) -> bool {
        self.reader.registry().tenants(&self.organisation).contains(organisation)
    }

    /// How many contents and attachments are lacking and not written off, counted up to `limit`.
    pub fn count_awaited(&self, limit: usize) -> Result<usize, DiskError> {
        let mut accepted = 0;
        for id in self.vault.with_write_offs()? {
            let private = self.reader.private_record(&id)?.map(|found| found.record);
            let mut recipients = private
                .as_ref()
                .map_or(Ok(vec![]), |private| self.vault.recipients(&id, private))?;
            recipients.retain(|recipient| self.serves(recipient));
            for loss in self.vault.losses(&id, private.as_ref())? {
                accepted +=
                    usize::from(self.vault.is_accepted(&loss, &self.organisation, &recipients)?);
            }
        }
        Ok(self.vault.count_lacking(limit + accepted)?.saturating_sub(accepted))
    }

    /// A committed private record, or the documents of a transaction.
    fn committed(&self, id: &Hash) -> Result<Option<CommittedRecord>, DiskError> {
        if let Some(CommittedPrivate { by, is_ok, record: mut private, .. }) =
            self.reader.private_record(id)?
        {
            // Readers get only what took effect, also in the moment before the rest is destroyed.
            private.readers.retain(|_| is_ok);
            return Ok(Some(CommittedRecord { by, private, is_public: false }));
        }
        let Some((_, bytes)) = self.reader.transaction(id)? else { return Ok(None) };
        let (signed, body) = open(bytes.as_slice())
            .map_err(|error| ReadError(format!("transaction {id}: {error}")))?;
        let documents = body.documents(|| *id);
        let by = body.author.organisation;
        Ok(documents.and_then(|content| content.root().ok()).map(|root| {
            let holders =
                signed.endorsements.into_iter().map(|one| one.endorser.organisation).collect();
            CommittedRecord { by, private: PrivateRecord::new(root, holders), is_public: true }
        }))
    }

    /// Returns the contents among `ids` that the node lacks, each with the nodes to ask: this
    /// organisation's first, then the holders', then the readers'.
    pub fn needs(
        &self,
        ids: &[ContentId],
        connected: &BTreeSet<Identity>,
    ) -> Result<Vec<Need>, DiskError> {
        let mut sources = Sources::new(&self.reader, self.reader.registry());
        let has_room = ids.is_empty() || self.vault.has_room()?;
        let notes = self.vault.bulk_reader();
        let mut needs = Vec::new();
        for &id in ids {
            if !notes.is_lacking(&id)? {
                continue;
            }
            let Some(CommittedRecord { private, is_public, .. }) = self.committed(&id.record)?
            else {
                continue;
            };
            let recipients = notes.recipients(&id.record, &private)?;
            if !is_public
                && !self.vault.is_wanted(
                    &id.record,
                    &recipients,
                    self.reader.registry().tenants(&self.organisation),
                )?
            {
                self.vault.give_up(&id)?;
                continue;
            }
            let organisations = sources.of(&recipients)?;
            let rank = |peer: &Identity| {
                let found = [&self.organisation]
                    .into_iter()
                    .chain(&organisations)
                    .position(|one| *one == peer.organisation);
                found.or(is_public.then_some(usize::MAX))
            };
            let mut nodes: Vec<_> =
                connected.iter().filter(|peer| has_room && rank(peer).is_some()).cloned().collect();
            nodes.sort_by_key(rank);
            let payload =
                if id.root == private.root { Payload::Contents } else { Payload::Attachment };
            needs.push(Need { id, payload, sources: nodes });
        }
        Ok(needs)
    }

    /// `None` unless it is lacking, and the content that describes it is here.
    pub fn lacking_attachment(
        &self,
        id: &ContentId,
    ) -> Result<Option<MissingAttachment>, DiskError> {
        let Some(committed) = self.committed(&id.record)? else { return Ok(None) };
        let missing = self.vault.missing(&ContentId { root: committed.private.root, ..*id })?;
        Ok(missing.into_iter().find(|one| one.id == *id))
    }

    /// Whether any of these is a private content, and not a public document.
    pub fn is_any_private(&self, ids: &[ContentId]) -> Result<bool, DiskError> {
        for id in ids {
            if self.reader.private_record(&id.record)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the vault has any.
    pub fn holds_private(&self) -> Result<bool, DiskError> {
        let mut page = self.vault.held(None, MAX_PROPOSED)?;
        while !page.is_empty() && !self.is_any_private(&page)? {
            page = self.vault.held(page.last(), MAX_PROPOSED)?;
        }
        Ok(!page.is_empty())
    }

    /// Whether this node lacks a committed attachment, and may tell that to nodes of this
    /// organisation.
    pub fn admits_lack(&self, organisation: &Name, id: &ContentId) -> Result<bool, DiskError> {
        let Some(committed) = self.committed(&id.record)? else { return Ok(false) };
        Ok(self.may_have(&self.vault.bulk_reader(), organisation, &id.record, &committed)?
            && !self.vault.holds(id)?)
    }

    /// Whether nodes of this organisation may have what belongs to a record on the ledger.
    fn may_have(
        &self,
        notes: &BulkReader<'_>,
        organisation: &Name,
        record: &Hash,
        committed: &CommittedRecord,
    ) -> Result<bool, DiskError> {
        if committed.is_public {
            return Ok(true);
        }

        let registry = self.reader.registry();
        let now = self.time_for_terms(self.reader.head().created);
        Ok(notes.may_send(record, &committed.private, registry.tenants(organisation), now)?)
    }

    /// The contents that nodes of this organisation may have, as many as fit into a message.
    pub fn find_for(
        &self,
        organisation: &Name,
        ids: &[Hash],
    ) -> Result<Vec<(Hash, PrivateContent)>, DiskError> {
        let notes = self.vault.bulk_reader();
        let mut found = Vec::new();
        let mut bytes = 0;
        for id in ids {
            let Some(committed) = self.committed(id)? else { continue };
            let content = if self.may_have(&notes, organisation, id, &committed)? {
                self.vault.get(&ContentId { record: *id, root: committed.private.root })?
            } else {
                None
            };
            let Some(content) = content else { continue };
            bytes += content.size();
            if bytes > MAX_PROPOSED_BYTES {
                break;
            }
            found.push((*id, content));
        }
        Ok(found)
    }

    /// Some pieces of an attachment, from this number on, if nodes of this organisation may have
    /// them: because the ledger says so, or because they are asked to endorse the record.
    pub fn pieces_for(
        &self,
        organisation: &Name,
        id: &ContentId,
        from: u64,
    ) -> Result<Vec<(u64, Vec<u8>)>, DiskError> {
        let may_have = match self.committed(&id.record)? {
            Some(committed) => {
                self.may_have(&self.vault.bulk_reader(), organisation, &id.record, &committed)?
            }
            None => *organisation == self.organisation || self.vault.is_document(id)?,
        };
        let registry = self.reader.registry();
        if !may_have
            && !self.vault.is_offered(
                &id.record,
                registry.tenants(organisation),
                self.members.ledger_clock().now,
            )?
        {
            return Ok(Vec::new());
        }
        let Some(file) = self.vault.open_attachment(id)? else { return Ok(Vec::new()) };
        let mut pieces = Vec::new();
        for number in from..file.pieces().min(from.saturating_add(PIECES_AT_ONCE)) {
            let Some(piece) = file.piece(number)? else { break };
            pieces.push((number, piece));
        }
        Ok(pieces)
    }

    /// Keeps the contents that are lacking and have the root on the ledger.
    pub fn keep(&self, got: Vec<(Hash, PrivateContent)>) -> Result<ContentCounts, DiskError> {
        let mut fitting = Vec::new();
        let mut bad = 0;
        for (record, content) in got {
            match self
                .committed(&record)?
                .filter(|one| check_root(&one.private.root, &content).is_ok())
            {
                Some(CommittedRecord { by, private, .. }) => {
                    fitting.push(FetchedContent {
                        id: ContentId { record, root: private.root },
                        by,
                        content,
                    });
                }
                None => bad += 1,
            }
        }
        Ok(ContentCounts { good: self.vault.keep_fetched(&fitting)?, bad })
    }
}
