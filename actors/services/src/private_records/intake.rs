//! Takes the contents and attachments of private records from their authors, before the holders are asked to endorse.

use std::{collections::BTreeSet, slice, sync::Arc};

use minidlt_protocol::{
    private::{ContentId, CustodyChange, PrivateContent, PrivateRefused, private_record},
    registry::Registry,
    transaction::{Effect, Refusal, Transaction},
    types::{Hash, Identity},
};
use minidlt_storage::vault::{IncomingAttachment, New};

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
    /// Keeps the contents of private records that lack only endorsements, so that their holders can be asked. Refuses
    /// those that nobody could hold, and changes of custody that the ledger contradicts. `contents` has one for each
    /// admission, if it came.
    pub async fn keep(
        self: &Arc<Self>,
        caller: &Identity,
        admissions: Admissions,
        contents: Vec<Option<PrivateContent>>,
    ) -> Result<Admissions, ServiceError> {
        let mut unendorsed = admissions.iter().flatten().filter_map(Admission::unendorsed);
        let has_private =
            unendorsed.any(|one| one.has_documents() || matches!(one.effect, Effect::Private(_) | Effect::Custody(_)));
        if !has_private && contents.iter().all(Option::is_none) {
            return Ok(admissions);
        }
        let (records, caller) = (self.clone(), caller.clone());
        blocking::run(move || records.keep_all(&caller, admissions, contents)).await?
    }

    fn keep_all(
        self: &Arc<Self>,
        caller: &Identity,
        mut admissions: Admissions,
        contents: Vec<Option<PrivateContent>>,
    ) -> Result<Admissions, ServiceError> {
        let registry = self.members.registry();
        let mut new = Vec::new();
        for (admission, content) in admissions.iter_mut().zip(contents) {
            let Ok(Admission::LacksEndorsements { transaction, .. }) = admission else { continue };
            let checked = match (&transaction.effect, content) {
                (Effect::Private(_), content) => self.check(caller, transaction, content, &registry)?,
                (_, Some(_)) => Err(Refusal::Malformed("it holds no private record, and came with a content".into())),
                (Effect::Custody(change), None) => self.check_custody(transaction, change)?.map(|()| None),
                (_, None) if transaction.has_documents() => self.check(caller, transaction, None, &registry)?,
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
        Ok(admissions)
    }

    /// Lets the holders of a transaction's private record fetch its attachments. Refuses it if something of it is not here.
    fn offer(
        &self,
        transaction: &Transaction,
        full: &BTreeSet<ContentId>,
    ) -> Result<Result<(), Refusal>, ServiceError> {
        let (vault, own) = (&self.vault, &self.me.organisation);
        let (to, id) = match &transaction.effect {
            Effect::Private(private) => (&private.holders[..], transaction.content_for(own)),
            Effect::Custody(change) => match &**change {
                CustodyChange::Share(share) => (slice::from_ref(&share.with), transaction.content_for(&share.with)),
                CustodyChange::Purge(_) => return Ok(Ok(())),
            },
            // Any node may fetch documents.
            _ => (&[][..], transaction.content_for(own)),
        };
        let Some(id) = id else { return Ok(Ok(())) };
        if full.contains(&id) {
            return Ok(Err(vault.no_room(&id, &transaction.author.organisation)?.into()));
        }
        let missing: Vec<String> = vault.missing(&id)?.into_iter().map(|wanted| wanted.attachment.name).collect();
        if !missing.is_empty() {
            return Ok(Err(PrivateRefused::Attachments(missing).into()));
        }
        vault.offer_attachments(&id, to, transaction.expires)?;
        Ok(Ok(()))
    }

    /// Checks a new private record, or what stands for documents. Returns the content.
    fn check(
        self: &Arc<Self>,
        caller: &Identity,
        transaction: &Transaction,
        content: Option<PrivateContent>,
        registry: &Registry,
    ) -> Result<Result<Option<New>, Refusal>, ServiceError> {
        let not_here = || Ok(Err(PrivateRefused::Gateway(self.me.clone()).into()));
        let Some(id) = transaction.content_for(&self.me.organisation) else { return not_here() };
        // What is here already is checked, too: it may have come with a share, which says nothing about its type.
        let found = content
            .or_else(|| transaction.documents())
            .map_or_else(|| self.vault.get(&id), |content| Ok(Some(content)))?;
        let Some(content) = found else { return not_here() };
        // Refusals tell the caller, who need not be the author, whether a key has a tag, and what the revision before has.
        let is_keyed = matches!(&transaction.effect, Effect::Private(private) if private.keyed.is_some());
        if is_keyed && self.access(caller).is_err() {
            return Ok(Err(PrivateRefused::Reader(caller.clone()).into()));
        }
        let (payer, weight) = (Payer::direct(&caller.organisation), transaction.content_weight(&content, registry));
        let check = || self.vault.check(transaction, (&id, &content), &self.ledger.state(), registry);
        let checked = self.members.cpu_shares().spend(&payer, weight, || Ok(check()));
        let fits = checked.unwrap_or_else(|refusal| Ok(Err(refusal)))?;
        Ok(fits.map(|()| Some(New::of(transaction, id, content))))
    }

    /// Checks a change of custody against the record. Without this check, anybody who may submit here could have the content
    /// sent to his own organisation. This node signs a share that passes: that its author may read the record.
    fn check_custody(
        self: &Arc<Self>,
        transaction: &Transaction,
        change: &CustodyChange,
    ) -> Result<Result<(), Refusal>, ServiceError> {
        let found = self.ledger.transaction(change.record())?;
        let private = found.and_then(|(_, bytes)| private_record(&bytes));
        let refused = |reason| Ok(Err(PrivateRefused::Custody(reason).into()));
        if let Err(reason) = change.check_record(private.as_ref(), &transaction.author) {
            return refused(reason);
        }
        if self.vault.is_purged(change.record())? {
            return refused("the record was destroyed");
        }
        if let CustodyChange::Share(share) = change {
            let until = private.as_ref().and_then(|private| private.until);
            if until.is_some_and(|until| until < self.members.ledger_clock().now) {
                // Its term is over, also if this node has not destroyed it yet.
                return refused("the record was destroyed");
            }
            let author = &transaction.author;
            if author.organisation != self.me.organisation {
                return Ok(Err(PrivateRefused::ShareGateway(author.organisation.clone()).into()));
            }
            if self.access(author).is_err() {
                return refused("its author may not read the record");
            }
            if self.vault.shared_with(&share.record)?.contains(&share.with) {
                return refused("the organisation holds the record already");
            }
        }
        let shared = match change {
            CustodyChange::Share(share) => transaction.content_for(&share.with),
            CustodyChange::Purge(_) => None,
        };
        let vault = &self.vault;
        let is_here = match shared {
            Some(id) => vault.holds(&id)? && vault.missing(&id)?.is_empty(),
            None => true,
        };
        Ok(if is_here { Ok(()) } else { Err(PrivateRefused::Gateway(self.me.clone()).into()) })
    }

    /// Begins to take an attachment of a record that waits here. So a node takes no file that no signed transaction has
    /// announced.
    pub async fn begin_upload(
        self: &Arc<Self>,
        sender: Identity,
        record: Hash,
        name: String,
    ) -> Result<Upload, ServiceError> {
        let (vault, may_read) = (self.vault.clone(), self.access(&sender).is_ok());
        let begun = blocking::run(move || {
            // Members of other organisations must not learn what there is.
            let found = vault.with_attachments(&record)?.filter(|(_, by)| *by == sender.organisation);
            let Some((id, _)) = found else { return Ok(Upload::Unknown) };
            let Some(content) = vault.get(&id)? else { return Ok(Upload::Unknown) };
            // Whoever submits a record for its author sends the attachments before it is on the ledger.
            if vault.is_held(&id)? && !may_read && content.author != sender {
                return Ok(Upload::Unknown);
            }
            let Some(missing) = vault.missing(&id)?.into_iter().find(|one| one.attachment.name == name) else {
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
