//! What Custody reads and writes: the ledger and the vault. This takes time, so it runs on blocking
//! threads.

use std::sync::Arc;

use minidlt_logic::{
    LocalNode,
    custody::{CommittedRecord, Search},
    stores::{StoreError, VaultNotes as _, VaultStore as _},
};
use minidlt_protocol::{
    block::Head,
    limits::MAX_PROPOSED,
    private::ContentId,
    types::{Name, Timestamp},
};
use minidlt_services::{blocking, clock, members::Members};
use minidlt_storage::{
    fatal,
    ledger::reader::Reader,
    vault::{MissingAttachment, Vault},
};

/// Limit: most pieces of an attachment, of [`PIECE_BYTES`] each, that are sent for one request.
pub const PIECES_AT_ONCE: u64 = 16;

/// What work on a blocking thread needs.
#[derive(Clone)]
pub struct Worker {
    pub reader: Reader,
    pub vault: Arc<Vault>,
    pub members: Members,
    pub organisation: Name,
}

impl Worker {
    /// Runs work that reads much on a blocking thread. If the disk fails, the node stops: it could
    /// not keep what it promises to hold.
    pub fn blocking<T, W>(&self, work: W) -> impl Future<Output = T> + use<T, W>
    where
        T: Send + 'static,
        W: FnOnce(&Self) -> Result<T, StoreError> + Send + 'static,
    {
        let worker = self.clone();
        blocking::or_stop(move || work(&worker).unwrap_or_else(|error| fatal::stop(error)))
    }

    pub fn node(&self) -> LocalNode<'_> {
        let now = self.time_for_terms(self.reader.head().created);
        LocalNode::new(&self.reader, &*self.vault, self.reader.registry(), now)
    }

    /// The time by which records expire. `ledger` is that of the last block.
    pub fn time_for_terms(&self, ledger: Timestamp) -> Timestamp {
        // One wrong clock may have moved the ledger's time. Then at least this node's own must
        // agree.
        self.members.agreed_time().unwrap_or_else(|| ledger.min(clock::now()))
    }

    /// [Advances](Search::advance) the search, and tells those who wait for it.
    pub fn search(&self, search: &mut Search, head: &Head) -> Result<Vec<ContentId>, StoreError> {
        search.advance(&self.node(), head, |height| self.vault.has_searched(height))
    }

    fn serves(&self, organisation: &Name) -> bool {
        self.reader.registry().tenants(&self.organisation).contains(organisation)
    }

    /// How many contents and attachments are lacking and not written off, counted up to `limit`.
    pub fn count_awaited(&self, limit: usize) -> Result<usize, StoreError> {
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

    /// `None` unless it is lacking, and the content that describes it is here.
    pub fn lacking_attachment(
        &self,
        id: &ContentId,
    ) -> Result<Option<MissingAttachment>, StoreError> {
        let Some(committed) = CommittedRecord::find(&self.reader, &id.record)? else {
            return Ok(None);
        };
        let missing = self.vault.missing(&committed.id)?;
        Ok(missing.into_iter().find(|one| one.id == *id))
    }

    /// Whether any of these is a private content, and not a public document.
    pub fn is_any_private(&self, ids: &[ContentId]) -> Result<bool, StoreError> {
        for id in ids {
            if self.reader.private_record(&id.record)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the vault has any.
    pub fn holds_private(&self) -> Result<bool, StoreError> {
        let mut page = self.vault.held(None, MAX_PROPOSED)?;
        while !page.is_empty() && !self.is_any_private(&page)? {
            page = self.vault.held(page.last(), MAX_PROPOSED)?;
        }
        Ok(!page.is_empty())
    }

    /// Whether this node lacks a committed attachment, and may tell that to nodes of this
    /// organisation.
    pub fn admits_lack(&self, organisation: &Name, id: &ContentId) -> Result<bool, StoreError> {
        let Some(committed) = CommittedRecord::find(&self.reader, &id.record)? else {
            return Ok(false);
        };
        Ok(committed.may_go_to(organisation, &self.node(), &*self.vault)?
            && !self.vault.holds(id)?)
    }

    /// Some pieces of an attachment, from this number on, if nodes of this organisation may have
    /// them: because the ledger says so, or because they are asked to endorse the record.
    pub fn pieces_for(
        &self,
        organisation: &Name,
        id: &ContentId,
        from: u64,
    ) -> Result<Vec<(u64, Vec<u8>)>, StoreError> {
        let may_have = match CommittedRecord::find(&self.reader, &id.record)? {
            Some(committed) => committed.may_go_to(organisation, &self.node(), &*self.vault)?,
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
}
