//! Takes the contents and attachments of private records from their authors, before the holders are
//! asked to endorse.
//!
//! Contents are stored in the *vault*, apart from the ledger. A *change of custody* is either a
//! *share*, which gives a record to another organisation, or a *purge*, which destroys its content.
//! *Documents* are the attachments of a public transaction. A *tag* is the keyed hash that stands
//! for a private record's key on the ledger.

use std::{collections::BTreeSet, slice, sync::Arc};

use minidlt_protocol::{
    custody::ChangeCheck,
    private::{ContentId, CustodyChange, PrivateContents, PrivateRefused},
    registry::Registry,
    transaction::{Effect, Operation, Refusal, Transaction, open},
    types::{Hash, Identity, Name},
};
use minidlt_storage::{
    fatal,
    ledger::reader::ReadError,
    vault::{IncomingAttachment, New},
};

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
    /// Keeps the contents of private records that lack only endorsements, so that their holders can
    /// be asked. Refuses records that nobody could hold, and changes of custody that the ledger
    /// contradicts. `contents` has one entry for each admission, `None` if no content came with it.
    pub async fn keep(
        self: &Arc<Self>,
        caller: &Identity,
        admissions: Admissions,
        contents: Vec<Option<PrivateContents>>,
    ) -> Result<Admissions, ServiceError> {
        let mut unendorsed = admissions.iter().flatten().filter_map(Admission::unendorsed);
        let has_private = unendorsed.any(|one| {
            one.has_documents()
                || one.holders().is_some()
                || matches!(one.effect, Effect::Custody(_))
        });
        if !has_private && contents.iter().all(Option::is_none) {
            return Ok(admissions);
        }

        let records = self.clone();
        let caller = caller.clone();
        blocking::run(move || records.keep_all(&caller, admissions, contents)).await?
    }

    /// Checks and stores the contents, and replaces each admission that fails with its refusal.
    /// Blocks on the disk.
    fn keep_all(
        self: &Arc<Self>,
        caller: &Identity,
        mut admissions: Admissions,
        contents: Vec<Option<PrivateContents>>,
    ) -> Result<Admissions, ServiceError> {
        let registry = self.members.registry();
        let mut new = Vec::new();
        for (admission, content) in admissions.iter_mut().zip(contents) {
            let Ok(Admission::LacksEndorsements { transaction, .. }) = admission else { continue };
            let checked = match (&transaction.effect, content) {
                (_, content)
                    if transaction.holders().is_some() || transaction.restatement().is_some() =>
                {
                    self.check(caller, transaction, content, &registry)?
                }
                (_, Some(_)) => Err(Refusal::Malformed(
                    "it holds no private record, and came with a content".into(),
                )),
                (Effect::Custody(change), None) => {
                    self.check_custody(transaction, change)?.map(|()| vec![])
                }
                (_, None) if transaction.has_documents() => {
                    self.check(caller, transaction, None, &registry)?
                }
                (_, None) => continue,
            };
            match checked {
                Ok(content) => new.extend(content),
                Err(refusal) => *admission = Err(refusal),
            }
        }

        let full = self.vault.keep(&new)?;
        for admission in &mut admissions {
            if let Ok(Admission::LacksEndorsements { transaction, .. }) = admission
                && let Err(refusal) = self.offer(transaction, &full)?
            {
                *admission = Err(refusal);
            }
        }

        let kept = admissions.iter().flatten().filter_map(Admission::unendorsed);
        let is_unchecked = |holder: &Name| {
            *holder != caller.organisation && *registry.host_of(holder) == self.me.organisation
        };
        kept.filter(|one| {
            one.is_batch() && !one.holders().unwrap_or_default().iter().any(is_unchecked)
        })
        .for_each(|batch| self.vault.checks.add(batch.id, &registry));

        Ok(admissions)
    }

    /// Lets the recipients of a transaction's private records fetch the attachments before the
    /// commit. Refuses the transaction if a content or attachment is not here. `full` lists the
    /// contents for which the vault had no room.
    fn offer(
        &self,
        transaction: &Transaction,
        full: &BTreeSet<ContentId>,
    ) -> Result<Result<(), Refusal>, ServiceError> {
        let vault = &self.vault;
        let own = &self.me.organisation;
        let (to, ids) = match &transaction.effect {
            Effect::Custody(change) => match &**change {
                CustodyChange::Share(share) => {
                    (slice::from_ref(&share.with), transaction.contents_for(&share.with))
                }
                CustodyChange::Purge(_) => return Ok(Ok(())),
            },
            // Documents have no holders: any node may fetch them.
            _ => (
                transaction.holders().unwrap_or_default(),
                transaction.contents_for(self.members.registry().tenants(own)),
            ),
        };

        if let Err(refusal) = vault.complete((transaction, &ids), full, &self.ledger.state())? {
            return Ok(Err(refusal));
        }
        ids.iter().try_for_each(|id| vault.offer_attachments(id, to, transaction.expires))?;
        Ok(Ok(()))
    }

    /// Checks the contents of new private records, or the content derived from a transaction's
    /// documents. Returns the contents to store.
    fn check(
        self: &Arc<Self>,
        caller: &Identity,
        transaction: &Transaction,
        content: Option<PrivateContents>,
        registry: &Arc<Registry>,
    ) -> Result<Result<Vec<New>, Refusal>, ServiceError> {
        let not_here = || Ok(Err(PrivateRefused::Gateway(self.me.clone()).into()));
        let ids = transaction.contents_for(registry.tenants(&self.me.organisation));
        // A content that is already stored is checked, too: it may have come with a share, which
        // says nothing about its type.
        let found = content
            .or_else(|| transaction.documents().map(PrivateContents::from))
            .map_or_else(|| self.vault.get_all(&ids), |content| Ok(Some(content)))?;
        let Some(contents) = found.filter(|_| !ids.is_empty()) else { return not_here() };

        // The caller need not be the author, and must be allowed to read keyed records: a refusal
        // can reveal whether a key has a tag, and what the previous revision contains.
        let is_keyed = transaction.private_records().iter().any(|private| private.keyed.is_some());
        if is_keyed
            && (self.access(caller).is_err()
                || transaction.contents_for(&caller.organisation).is_empty())
        {
            return Ok(Err(PrivateRefused::Reader(caller.clone()).into()));
        }

        let payer = Payer::direct(&caller.organisation);
        let state = self.ledger.state();
        let check = || {
            self.vault
                .check(
                    self.vault.checker(&caller.organisation, transaction, registry),
                    transaction,
                    (&ids, &contents),
                    &state,
                    registry,
                )
                .unwrap_or_else(|error| fatal::stop(error))
        };
        let fits = self.members.cpu_shares().check_contents(
            &payer,
            (transaction, &contents),
            registry,
            check,
        );

        Ok(fits.map(|()| New::all(transaction, &ids, contents)))
    }

    /// If `id` names a committed batch rather than one of its private records, returns a hint that
    /// says so.
    pub fn batch_hint(&self, id: &Hash) -> Result<Option<&'static str>, ReadError> {
        let opened =
            self.ledger.transaction(id)?.and_then(|(_, bytes)| open(bytes.as_slice()).ok());
        let is_batch =
            opened.is_some_and(|(_, body)| matches!(body.operation, Operation::Batch(_)));
        Ok(is_batch.then_some(
            "that is a batch; name one of its records by the `private_id` that the transaction \
             lists",
        ))
    }

    /// Checks a change of custody against the record. If a share passes, this node later signs it
    /// to attest that its author may read the record.
    fn check_custody(
        self: &Arc<Self>,
        transaction: &Transaction,
        change: &CustodyChange,
    ) -> Result<Result<(), Refusal>, ServiceError> {
        let private = self.ledger.private_record(change.record())?.map(|found| found.record);
        let state = self.ledger.state();
        let registry = self.members.registry();
        if private.is_none()
            && let Some(hint) = self.batch_hint(change.record())?
        {
            return Ok(Err(PrivateRefused::Custody(hint).into()));
        }

        let check = ChangeCheck {
            change,
            author: &transaction.author,
            may_read: self.access(&transaction.author).is_ok(),
            private: private.as_ref(),
            state: &state,
            registry: &registry,
            now: self.members.ledger_clock().now,
        };
        if let Err(refused) = check.run(&*self.vault).map_err(ReadError::from)? {
            return Ok(Err(refused.into()));
        }

        if let (CustodyChange::Purge(purge), Some(private)) = (change, &private) {
            return Ok(self.vault.check_purge((&purge.record, private), &state, &registry)?);
        }

        let shared = match change {
            CustodyChange::Share(share) => transaction.contents_for(&share.with).pop(),
            CustodyChange::Purge(_) => None,
        };
        let vault = &self.vault;
        let is_here = match shared {
            Some(id) => vault.holds(&id)? && vault.missing(&id)?.is_empty(),
            None => true,
        };
        Ok(if is_here { Ok(()) } else { Err(PrivateRefused::Gateway(self.me.clone()).into()) })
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
