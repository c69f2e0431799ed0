//! Takes contents from their authors, before the holders are asked to endorse.

use std::slice;

use minidlt_config::Readers;
use minidlt_protocol::{
    private::{CustodyChange, PrivateContents, PrivateRefused},
    transaction::{Effect, Refusal, Transaction},
    types::Identity,
};

use super::{
    Arrival, Intake, NotTaken, Taken, change_check::ChangeCheck, content_check::checked_for,
};
use crate::{
    access,
    stores::{New, StoreError, VaultError},
};

pub struct Gateway<'a> {
    pub intake: Intake<'a>,
    pub me: &'a Identity,
    /// Whom the node's operator lets read private records.
    pub readers: &'a Readers,
    /// The user who submits, not always the author.
    pub caller: &'a Identity,
}

impl Gateway<'_> {
    /// Whether [`Self::admit`] has anything to do for a transaction.
    pub fn is_needed(transaction: &Transaction, has_contents: bool) -> bool {
        has_contents
            || transaction.has_documents()
            || transaction.holders().is_some()
            || matches!(transaction.effect, Effect::Custody(_))
    }

    /// Keeps the contents of transactions that lack only endorsements, so that their holders can be
    /// asked. Refuses records that nobody could hold, and changes of custody that the ledger
    /// contradicts.
    pub fn admit(&self, arrivals: Vec<Arrival>) -> Result<Vec<Result<(), Refusal>>, StoreError> {
        let transactions: Vec<_> =
            arrivals.iter().map(|arrival| arrival.transaction.clone()).collect();
        let taken = self
            .intake
            .take(arrivals, |transaction, contents| self.review(transaction, contents))?;

        let mut results = Vec::new();
        for (transaction, taken) in transactions.iter().zip(taken) {
            results.push(match taken {
                Ok(()) => {
                    self.offer_attachments(transaction)?;
                    self.remember_batch(transaction);
                    Ok(())
                }
                Err(NotTaken::Absent) => Err(PrivateRefused::Gateway(self.me.clone()).into()),
                Err(NotTaken::Refused(refusal)) => Err(refusal),
            });
        }
        Ok(results)
    }

    fn review(
        &self,
        transaction: &Transaction,
        contents: Option<PrivateContents>,
    ) -> Taken<Vec<New>> {
        let node = self.intake.node;
        let refused = |refusal| Ok(Err(NotTaken::Refused(refusal)));

        if contents.is_some() && !is_private(transaction) {
            let why = "it holds no private record, and came with a content";
            return refused(Refusal::Malformed(why.into()));
        }
        if let Effect::Custody(change) = &transaction.effect {
            return self.review_change(transaction, change);
        }
        if !is_private(transaction) && !transaction.has_documents() {
            return Ok(Ok(Vec::new()));
        }

        let Some(contents) = self.intake.find(transaction, contents)? else {
            return Ok(Err(NotTaken::Absent));
        };

        // The caller must be allowed to read keyed records: a refusal can reveal whether a key has a
        // tag, and what the previous revision contains.
        let own = &self.caller.organisation;
        let is_keyed = transaction.private_records().iter().any(|private| private.keyed.is_some());
        if is_keyed && (!self.may_read(self.caller) || transaction.contents_for(own).is_empty()) {
            return refused(PrivateRefused::Reader(self.caller.clone()).into());
        }

        let holders = checked_for(own, transaction, node.tenants());
        Ok(self.intake.check(holders, transaction, contents)?.map_err(NotTaken::Refused))
    }

    /// If a share passes, this node later signs it to attest that its author may read the record.
    fn review_change(&self, transaction: &Transaction, change: &CustodyChange) -> Taken<Vec<New>> {
        let node = self.intake.node;
        let author = &transaction.author;
        let check = ChangeCheck { node, change, author, may_read: self.may_read(author) };
        if let Err(refusal) = check.run()? {
            return Ok(Err(NotTaken::Refused(refusal)));
        }

        if let CustodyChange::Share(share) = change {
            for id in transaction.contents_for(&share.with) {
                if !node.vault.holds(&id)? || !node.vault.missing_attachments(&id)?.is_empty() {
                    return Ok(Err(NotTaken::Absent));
                }
            }
        }
        Ok(Ok(Vec::new()))
    }

    fn may_read(&self, who: &Identity) -> bool {
        let node = self.intake.node;
        access::check(who, node.own(), self.readers, &node.registry).is_ok()
    }

    /// Lets the recipients of a transaction's private records fetch the attachments before the
    /// commit.
    fn offer_attachments(&self, transaction: &Transaction) -> Result<(), VaultError> {
        let node = self.intake.node;
        let (to, ids) = match &transaction.effect {
            Effect::Custody(change) => match &**change {
                CustodyChange::Share(share) => {
                    (slice::from_ref(&share.with), transaction.contents_for(&share.with))
                }
                CustodyChange::Purge(_) => return Ok(()),
            },
            // Documents have no holders: any node may fetch them.
            _ => (transaction.holders().unwrap_or_default(), node.contents_of(transaction)),
        };
        ids.iter().try_for_each(|id| node.vault.offer_attachments(id, to, transaction.expires))
    }

    /// Spares a batch the holder's check, unless the node serves another of its holders.
    fn remember_batch(&self, transaction: &Transaction) {
        let node = self.intake.node;
        let has_unchecked_holder = transaction.holders().unwrap_or_default().iter().any(|holder| {
            *holder != self.caller.organisation && node.registry.host_of(holder) == node.own()
        });
        if transaction.is_batch() && !has_unchecked_holder {
            node.vault.checks().add_batch(transaction.id, &node.registry, node.refreshed().now);
        }
    }
}

/// Whether private contents belong to a transaction.
fn is_private(transaction: &Transaction) -> bool {
    transaction.holders().is_some() || transaction.restatement().is_some()
}
