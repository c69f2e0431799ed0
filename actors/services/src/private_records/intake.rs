//! Takes the contents and attachments of private records from their authors, before the holders are
//! asked to endorse.

use std::sync::Arc;

use minidlt_logic::{
    intake::{Arrival, Gateway, Intake},
    stores::VaultStore as _,
};
use minidlt_protocol::{
    private::PrivateContents,
    transaction::Refusal,
    types::{Hash, Identity},
};
use minidlt_storage::vault::IncomingAttachment;

use super::PrivateRecords;
use crate::{ServiceError, blocking, cpu_shares::Payer, messages::mempool::Admission};

type Admissions = Vec<Result<Admission, Refusal>>;

/// What becomes of an attachment that somebody wants to send.
pub enum Upload {
    /// No record waits for it, as far as the sender may know.
    Unknown,
    NoRoom(Refusal),
    /// It is here already.
    Complete,
    Open(Box<IncomingAttachment>),
}

impl PrivateRecords {
    /// Has the transactions that lack only endorsements [admitted](Gateway::admit), and replaces
    /// each admission that fails with its refusal. `contents` has one entry for each admission,
    /// `None` if no content came with it.
    pub async fn keep(
        self: &Arc<Self>,
        caller: &Identity,
        mut admissions: Admissions,
        contents: Vec<Option<PrivateContents>>,
    ) -> Result<Admissions, ServiceError> {
        let mut positions = Vec::new();
        let mut submitted = Vec::new();
        for (position, (admission, contents)) in admissions.iter().zip(contents).enumerate() {
            if let Ok(Admission::LacksEndorsements { transaction, .. }) = admission
                && Gateway::is_needed(transaction, contents.is_some())
            {
                positions.push(position);
                submitted.push(Arrival { transaction: transaction.clone(), contents });
            }
        }
        if submitted.is_empty() {
            return Ok(admissions);
        }

        let records = self.clone();
        let caller = caller.clone();
        let results = blocking::run(move || {
            let node = &records.node();
            let payer = Payer::direct(&caller.organisation);
            let budget = &records.members.cpu_shares().budget(payer, &node.registry);
            let intake = Intake { node, budget };
            let readers = &records.reading.readers;
            Gateway { intake, me: &records.me, readers, caller: &caller }.admit(submitted)
        });

        for (position, result) in positions.into_iter().zip(results.await??) {
            if let Err(refusal) = result {
                admissions[position] = Err(refusal);
            }
        }
        Ok(admissions)
    }

    /// Begins to receive an attachment of a record that waits here. The node accepts only files
    /// that a signed transaction has announced.
    pub async fn begin_upload(
        self: &Arc<Self>,
        sender: Identity,
        record: Hash,
        name: String,
    ) -> Result<Upload, ServiceError> {
        let vault = self.vault.clone();
        let may_read = self.access(&sender).is_ok();
        let begun = blocking::run(move || {
            // Members of other organisations must not learn which records and attachments exist.
            let found =
                vault.with_attachments(&record)?.filter(|(_, by)| *by == sender.organisation);
            let Some((id, _)) = found else { return Ok(Upload::Unknown) };
            let Some(content) = vault.get(&id)? else { return Ok(Upload::Unknown) };

            // Someone who submits a record for its author sends the attachments before the commit.
            // Afterwards, only the author and users who may read private records can send them.
            if vault.is_held(&id)? && !may_read && content.author != sender {
                return Ok(Upload::Unknown);
            }

            let Some(missing) =
                vault.missing(&id)?.into_iter().find(|one| one.attachment.name == name)
            else {
                let is_named = content.attachments.iter().any(|one| one.name == name);
                return Ok(if is_named { Upload::Complete } else { Upload::Unknown });
            };

            Ok(match vault.receive(missing)? {
                Some(incoming) => Upload::Open(incoming.into()),
                None => Upload::NoRoom(vault.no_room(&id, &sender.organisation)?.into()),
            })
        });
        begun.await?
    }
}
