//! The vault: a node's private contents.
//!
//! A content first *waits* with its transaction. If the ledger then gives it to an organisation that
//! the node serves, the content is *held*, or *lacking* if it is not here. A content may have a
//! *term*, a retention period after which it is forgotten. A damaged content becomes lacking again.

use std::collections::BTreeSet;

use minidlt_protocol::{
    contract::SharedReader,
    limits::MAX_PROPOSED_BYTES,
    private::{ContentId, PrivateContent, PrivateContents, PrivateRecord, PrivateRefused},
    private_keyed::Contents,
    transaction::Transaction,
    types::{Hash, Height, Name, Timestamp},
};

use super::{
    books::BookStore, checks::CheckCache, error::VaultError, event::Event, notes::VaultNotes,
};

/// What is written is on disk when the call returns.
pub trait VaultStore: VaultNotes {
    /// The content, if it is here. A damaged one is taken for a lost one.
    fn get(&self, id: &ContentId) -> Result<Option<PrivateContent>, VaultError>;
    /// Whether a content or an attachment is here, committed or not.
    fn holds(&self, id: &ContentId) -> Result<bool, VaultError>;
    /// Whether an organisation has accepted the loss of a record.
    fn is_written_off(&self, record: &Hash, organisation: &Name) -> Result<bool, VaultError>;
    /// A faster reader of many records' notes, if the store has one. It may miss what is written
    /// after this call.
    fn bulk_notes(&self) -> Option<Box<dyn VaultNotes + '_>>;
    /// The vault as one organisation reads it, with the keys of its records.
    fn contents_for<'a>(
        &'a self,
        organisation: &'a Name,
        state: &'a SharedReader,
    ) -> Box<dyn Contents + 'a>;
    fn books(&self) -> &dyn BookStore;
    fn checks(&self) -> &CheckCache;

    /// Stores the contents of waiting transactions. Returns the ids of those for which there is no
    /// room. Contents of purged records are ignored.
    fn keep(&self, new: &[New]) -> Result<BTreeSet<ContentId>, VaultError>;
    /// The same for the contents of a proposal. They can be discarded until the node promises to
    /// hold them, by [`Self::keep`].
    fn keep_proposed(&self, new: &[New], now: Timestamp)
    -> Result<BTreeSet<ContentId>, VaultError>;
    /// The contents that can be discarded, and came before this time.
    fn proposed_before(&self, time: Timestamp) -> Result<Vec<ContentId>, VaultError>;
    /// Destroys the contents of proposals that have ended, with their attachments. What the node has
    /// endorsed may still be committed, and stays until its transaction expires.
    fn discard(&self, ids: &[ContentId]) -> Result<(), VaultError>;
    /// Keeps the extracts of the node's own decision, whatever the keeper's quota. Returns whether
    /// the disk had room.
    fn keep_extracts(&self, new: &[New]) -> Result<bool, VaultError>;
    /// Stores each fetched content that is lacking. Returns the number stored.
    fn keep_fetched(&self, fetched: &[FetchedContent]) -> Result<usize, VaultError>;
    /// Whether the disk has enough free space to accept any new content.
    fn has_room(&self) -> Result<bool, VaultError>;
    /// Returns the reason why there was no room for a content or its attachments. `by` is the
    /// author's organisation.
    fn no_room(&self, id: &ContentId, by: &Name) -> Result<PrivateRefused, VaultError>;
    /// Takes the current [charges](minidlt_protocol::bookkeeping::Bookkeeping::charge) of these
    /// organisations.
    fn set_charges(&self, charges: Vec<(Name, i64)>);
    /// The organisations whose extracts have taken them beyond their quota.
    fn over_quota(&self) -> BTreeSet<Name>;

    /// The last block that was searched, with its hash. Earlier releases did not write the hash.
    fn reached(&self) -> Result<(Height, Option<Hash>), VaultError>;
    /// Forgets that block if the number of members that have moved here has changed. Returns whether
    /// it has.
    fn restart_for(&self, arrivals: u64) -> Result<bool, VaultError>;
    /// Applies, in order, the events of the blocks up to `height`, and records that these blocks
    /// were searched.
    fn follow(&self, height: Height, block: &Hash, events: &[Event]) -> Result<(), VaultError>;
    /// Forgets the expired contents, and returns their number.
    ///
    /// `ledger` is the time of the last block that was searched. It alone decides whether a waiting
    /// transaction has expired. `now` decides whether a term has ended, since terms also end while
    /// there are no blocks.
    fn forget_expired(&self, ledger: Timestamp, now: Timestamp) -> Result<usize, VaultError>;
    /// Stops waiting for something of a member that has moved away.
    fn give_up(&self, id: &ContentId) -> Result<(), VaultError>;

    /// Checks that the node can take the attachments of a content.
    fn check_attachments(&self, content: &PrivateContent) -> Result<(), PrivateRefused>;
    /// The names of a stored content's attachments that are not here.
    fn missing_attachments(&self, id: &ContentId) -> Result<Vec<String>, VaultError>;
    /// Copies the missing attachments of a revision from earlier ones of its record. Returns whether
    /// there was room.
    fn carry_attachments(
        &self,
        id: &ContentId,
        private: &PrivateRecord,
        state: &SharedReader,
    ) -> Result<bool, VaultError>;
    /// Lets organisations fetch the attachments of a record, although the ledger does not say yet
    /// that they hold it.
    fn offer_attachments(
        &self,
        id: &ContentId,
        to: &[Name],
        until: Timestamp,
    ) -> Result<(), VaultError>;

    /// The contents of a transaction, if it has any, all are here, and they fit into a message.
    fn get_all(&self, ids: &[ContentId]) -> Result<Option<PrivateContents>, VaultError> {
        let mut all = Vec::new();
        let mut room = MAX_PROPOSED_BYTES;
        for id in ids {
            let Some(content) = self.get(id)?.filter(|content| content.size() <= room) else {
                return Ok(None);
            };
            room -= content.size();
            all.push(content);
        }
        Ok((!all.is_empty()).then_some(PrivateContents(all)))
    }
}

/// The content of a transaction that waits.
pub struct New {
    pub id: ContentId,
    /// The organisation of the author.
    pub by: Name,
    /// When the transaction that needs it expires.
    pub expires: Timestamp,
    pub content: PrivateContent,
}

impl New {
    pub fn all(
        transaction: &Transaction,
        ids: &[ContentId],
        contents: PrivateContents,
    ) -> Vec<Self> {
        let by = &transaction.author.organisation;
        let expires = transaction.expires;
        ids.iter()
            .zip(contents.0)
            .map(|(id, content)| Self { id: *id, by: by.clone(), expires, content })
            .collect()
    }
}

/// The content of a record on the ledger, from another holder.
pub struct FetchedContent {
    pub id: ContentId,
    /// The organisation of the author.
    pub by: Name,
    pub content: PrivateContent,
}
