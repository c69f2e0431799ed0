//! Copies the attachments that a revision repeats for a joining holder.

use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::{
    contract::SharedReader,
    keyed::Moment,
    private::{ContentId, PrivateRecord},
    private_keyed::{Scope, TagTable},
};

use super::{
    AttachmentError, IncomingAttachment, MissingAttachment, StoredFile, Vault, VaultError,
};

impl Vault {
    pub(super) fn carry(
        &self,
        id: &ContentId,
        private: &PrivateRecord,
        state: &SharedReader,
    ) -> Result<bool, VaultError> {
        let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else { return Ok(true) };
        let table = TagTable::at(state, Moment::LATEST);
        let mut missing = self.missing(id)?;
        for revision in (1..keyed.revision()).rev() {
            let entry =
                table.get(&scope, keyed.tag(), revision).map_err(|error| self.failed(error))?;
            let Some(earlier) = entry.filter(|_| !missing.is_empty()).map(|entry| entry.content())
            else {
                break;
            };
            let Some(content) = self.get(&earlier)? else { break };
            for (leaf, file) in content.attached().unwrap_or_default() {
                // Only the latest file of a name is repeated.
                let Some(at) =
                    missing.iter().position(|wanted| wanted.attachment.name == file.name)
                else {
                    continue;
                };
                let wanted = missing.remove(at);
                if wanted.attachment == *file {
                    match self.copy(&ContentId { root: leaf, ..earlier }, wanted) {
                        Ok(false) => return Ok(false),
                        Err(AttachmentError::Vault(error)) => return Err(error),
                        // The copy of a damaged file stays missing.
                        Ok(true) | Err(_) => {}
                    }
                }
            }
        }
        Ok(true)
    }

    fn copy(&self, from: &ContentId, wanted: MissingAttachment) -> Result<bool, AttachmentError> {
        let Some(file) = StoredFile::open(self, from)? else { return Ok(true) };
        let Some(mut incoming) = IncomingAttachment::begin(self, wanted)? else { return Ok(false) };
        for piece in (0..file.pieces()).map_while(|number| file.piece(number).transpose()) {
            incoming.write(&piece?)?;
        }
        incoming.finish().map(|()| true)
    }
}
