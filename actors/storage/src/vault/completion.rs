//! Whether all that a waiting transaction needs is here. Attachments that it repeats for a joining
//! holder are copied.

use std::{collections::BTreeSet, sync::Arc};

use minidlt_protocol::{
    contract::SharedReader,
    keyed::Moment,
    private::{ContentId, PrivateRecord, PrivateRefused},
    private_keyed::{Scope, TagTable},
    transaction::{Refusal, Transaction},
};

use super::{AttachmentError, MissingAttachment, Vault, VaultError};

impl Vault {
    /// Completes the checked contents of a transaction, or says what is missing. `full` is the
    /// result of keeping them.
    pub fn complete(
        self: &Arc<Self>,
        (transaction, ids): (&Transaction, &[ContentId]),
        full: &BTreeSet<ContentId>,
        state: &SharedReader,
    ) -> Result<Result<(), Refusal>, VaultError> {
        for (at, id) in ids.iter().enumerate() {
            let join =
                transaction.private_records().get(at).filter(|private| !private.joining.is_empty());
            if full.contains(id)
                || !join.map_or(Ok(true), |private| self.carry(id, private, state))?
            {
                return Ok(Err(self.no_room(id, &transaction.author.organisation)?.into()));
            }
        }
        self.check_attached(ids)
    }

    /// Refuses contents whose attachments are missing. Each name is listed once.
    pub fn check_attached(&self, ids: &[ContentId]) -> Result<Result<(), Refusal>, VaultError> {
        let mut names = Vec::new();
        let mut seen = BTreeSet::new();
        for id in ids {
            let missing = self.missing(id)?.into_iter().map(|wanted| wanted.attachment.name);
            names.extend(missing.filter(|name| seen.insert(name.clone())));
        }
        Ok(if names.is_empty() { Ok(()) } else { Err(PrivateRefused::Attachments(names).into()) })
    }

    /// Copies the missing attachments of a revision from earlier ones of its record. Returns
    /// whether there was room.
    fn carry(
        self: &Arc<Self>,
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

    fn copy(
        self: &Arc<Self>,
        from: &ContentId,
        wanted: MissingAttachment,
    ) -> Result<bool, AttachmentError> {
        let Some(file) = self.open_attachment(from)? else { return Ok(true) };
        let Some(mut incoming) = self.receive(wanted)? else { return Ok(false) };
        for piece in (0..file.pieces()).map_while(|number| file.piece(number).transpose()) {
            incoming.write(&piece?)?;
        }
        incoming.finish().map(|()| true)
    }
}
