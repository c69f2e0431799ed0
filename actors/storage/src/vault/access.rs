//! Reads contents: for nodes that may have them, and for users who may see them.

use minidlt_logic::stores::{VaultNotes as _, VaultStore as _};
use minidlt_protocol::{
    private::{ContentId, PrivateContent, PrivateRecord},
    types::{Hash, Name, Timestamp},
};

use super::{
    Vault, VaultError, cipher,
    rows::{self, ENTRY, Entry, Form, SEALED},
};

/// The private records on the ledger as a member of this organisation sees them.
#[derive(Clone, Copy)]
pub struct MemberView<'a> {
    pub vault: &'a Vault,
    /// The node's own, or one that it hosts.
    pub organisation: &'a Name,
    /// The ledger's time. What ends before it is not shown any more.
    pub now: Timestamp,
}

/// What a member of this organisation sees of a private record.
pub enum Visibility {
    Content(Box<PrivateContent>),
    /// This organisation holds or reads it, and this node is still fetching it.
    NotHere,
    /// Others hold it, or it was destroyed, or it is the secret of their keys.
    Nothing,
}

impl MemberView<'_> {
    /// Whether the organisation gets a committed record, here or not.
    pub fn receives(&self, record: &Hash, private: &PrivateRecord) -> Result<bool, VaultError> {
        self.vault.gives(record, private, self.organisation)
    }

    /// The content of a committed record.
    pub fn content(
        &self,
        record: &Hash,
        private: &PrivateRecord,
    ) -> Result<Visibility, VaultError> {
        let vault = self.vault;
        let id = ContentId { record: *record, root: private.root };
        if !vault.shows(record, private, self.organisation, self.now)? {
            return Ok(Visibility::Nothing);
        }
        Ok(match vault.get(&id)? {
            Some(content) => Visibility::Content(content.into()),
            None if vault.is_purged_for(record, self.organisation)? => Visibility::Nothing,
            None => Visibility::NotHere,
        })
    }
}

impl Vault {
    /// Reads a content from the disk, even if it is in memory. A damaged one counts as lost.
    pub(super) fn load(&self, id: &ContentId) -> Result<Option<PrivateContent>, VaultError> {
        if let Ok(content) = self.open_content(id)?.transpose() {
            return Ok(content);
        }
        // Either it was forgotten or fetched again meanwhile, or it is damaged.
        let mut room = self.change();
        match self.open_content(id)? {
            None => Ok(None),
            Some(Ok(content)) => Ok(Some(content)),
            Some(Err(reason)) => self.lose(&mut room, id, &reason).map(|()| None),
        }
    }

    /// Decrypts a content. `None` if it is not here, and a reason if it is damaged.
    pub(super) fn open_content(
        &self,
        id: &ContentId,
    ) -> Result<Option<Result<PrivateContent, String>>, VaultError> {
        let epoch = self.keys.epoch();
        let Some(entry) = self.read::<Entry>(ENTRY, id)? else { return Ok(None) };
        let sealed =
            self.db.get_pinned(rows::key(SEALED, id)).map_err(|error| self.failed(error))?;
        let Some(sealed) = sealed else { return Ok(Some(Err("its bytes are gone".into()))) };
        let key = self.keys.get(entry.slot).map_err(|error| self.failed(error))?;
        let content = key
            .ok_or_else(|| "it has no key".into())
            .and_then(|key| cipher::open(id, &key, &sealed));
        Ok(Some(content.inspect(|content| self.keys.remember(id, entry, content, epoch))))
    }

    /// The attachments of a content that is here.
    pub(super) fn attached(&self, id: &ContentId) -> Result<Vec<ContentId>, VaultError> {
        if self.entry(id)?.is_none_or(|entry| entry.form != Form::RecordWithAttachments) {
            return Ok(Vec::new());
        }
        // If it is damaged, they become lacking when it is fetched again.
        let Some(Ok(content)) = self.open_content(id)? else { return Ok(Vec::new()) };
        Ok(content
            .attached()
            .unwrap_or_default()
            .into_iter()
            .map(|(leaf, _)| ContentId { root: leaf, ..*id })
            .collect())
    }
}
