//! Takes the private contents that come with a transaction, before it is committed. A [`Gateway`]
//! and a [holder](Intake::hold) take the same steps, and differ in whom they check for.
//!
//! ```text
//! find ─▶ check ─▶ keep ─▶ complete
//! ```
//!
//! A *change of custody* is either a *share*, which gives a record to another organisation, or a
//! *purge*, which destroys its content. *Documents* are the attachments of a public transaction. A
//! *tag* is the keyed hash that stands for a private record's key on the ledger.

mod change_check;
mod content_check;
mod gateway;

use std::collections::BTreeSet;

use minidlt_protocol::{
    block::SharedTransaction,
    endorsement::Reason,
    private::{ContentId, PrivateContents, PrivateRefused},
    registry::Tenants,
    transaction::{Refusal, Transaction},
};

pub(crate) use self::change_check::check_purge;
pub use self::{
    change_check::{batch_hint, check_named_record},
    content_check::{check_contents, checked_for},
    gateway::Gateway,
};
use crate::{
    LocalNode,
    stores::{New, StoreError, VaultError, VaultStore},
};

/// The result of a check, unless a store has failed.
pub type Checked = Result<Result<(), Refusal>, StoreError>;

/// Runs the check of a transaction's contents at somebody's expense, or refuses it as too costly.
pub type Budget<'a> = dyn Fn(&Transaction, &PrivateContents, &dyn Fn() -> Checked) -> Checked + 'a;

pub struct Arrival {
    pub transaction: SharedTransaction,
    /// `None` if none came with it.
    pub contents: Option<PrivateContents>,
}

pub struct Intake<'a> {
    pub node: &'a LocalNode<'a>,
    pub budget: &'a Budget<'a>,
}

enum NotTaken {
    /// The contents did not come with the transaction, and are not in the vault.
    Absent,
    Refused(Refusal),
}

type Taken<T> = Result<Result<T, NotTaken>, StoreError>;

impl Intake<'_> {
    /// Keeps the contents that this node must hold before it endorses. Its endorsement promises that
    /// they are on disk, with all attachments, and that they fit their types. The reason for a
    /// refusal goes to another node.
    pub fn hold(&self, arrivals: Vec<Arrival>) -> Result<Vec<Result<(), Reason>>, StoreError> {
        let LocalNode { vault, registry, now, .. } = self.node;
        let ids: Vec<_> =
            arrivals.iter().map(|one| self.node.contents_of(&one.transaction)).collect();
        let mut taken = self.take(arrivals, |transaction, contents| {
            if contents.is_none() && vault.checks().has_batch(&transaction.id, registry, *now) {
                return Ok(Ok(Vec::new()));
            }

            let Some(contents) = self.find(transaction, contents)? else {
                return Ok(Err(NotTaken::Absent));
            };
            let checked = self.check(self.node.tenants(), transaction, contents)?;
            Ok(checked.map_err(NotTaken::Refused))
        })?;

        // The vault ignores the content of a purged record.
        for (result, ids) in taken.iter_mut().zip(ids) {
            for id in &ids {
                if result.is_ok() && !vault.holds(id)? {
                    *result = Err(NotTaken::Absent);
                }
            }
        }

        let reason = |cause| match cause {
            NotTaken::Absent => {
                Reason::new("private-not-held", "the content of the private record is not here")
            }
            NotTaken::Refused(refusal) => Reason::from(&refusal),
        };
        Ok(taken.into_iter().map(|result| result.map_err(reason)).collect())
    }

    /// Keeps the contents that `review` accepts, in one write. Returns for each transaction whether
    /// all that it needs is here now.
    fn take(
        &self,
        arrivals: Vec<Arrival>,
        review: impl Fn(&Transaction, Option<PrivateContents>) -> Taken<Vec<New>>,
    ) -> Result<Vec<Result<(), NotTaken>>, StoreError> {
        let mut new = Vec::new();
        let mut reviewed = Vec::new();
        for Arrival { transaction, contents } in arrivals {
            let result = review(&transaction, contents)?.map(|accepted| new.extend(accepted));
            reviewed.push((transaction, result));
        }

        let full = self.node.vault.keep(&new)?;

        let results = reviewed.into_iter().map(|(transaction, result)| match result {
            Ok(()) => Ok(self.complete(&transaction, &full)?.map_err(NotTaken::Refused)),
            refused => Ok(refused),
        });
        results.collect()
    }

    /// Returns the contents of a transaction that this node keeps. Those in the vault must be
    /// checked, too: they may have come with a share, which says nothing about their type.
    pub fn find(
        &self,
        transaction: &Transaction,
        given: Option<PrivateContents>,
    ) -> Result<Option<PrivateContents>, VaultError> {
        let ids = self.node.contents_of(transaction);
        if ids.is_empty() {
            return Ok(None);
        }

        match transaction.documents().map(PrivateContents::from).or(given) {
            Some(contents) => Ok(Some(contents)),
            None => self.node.vault.get_all(&ids),
        }
    }

    /// Makes the checks of these holders, within the budget. Returns the contents to store.
    pub fn check(
        &self,
        holders: Tenants<'_>,
        transaction: &Transaction,
        contents: PrivateContents,
    ) -> Result<Result<Vec<New>, Refusal>, StoreError> {
        let check = || check_contents(self.node, holders, transaction, &contents);
        let checked = (self.budget)(transaction, &contents, &check)?;
        Ok(checked.map(|()| New::all(transaction, &self.node.contents_of(transaction), contents)))
    }

    /// Copies the attachments that a transaction repeats for a joining holder, and says what is
    /// still missing. `full` lists the contents for which the vault had no room.
    pub fn complete(&self, transaction: &Transaction, full: &BTreeSet<ContentId>) -> Checked {
        let LocalNode { vault, state, .. } = self.node;
        let ids = self.node.contents_of(transaction);

        for (at, id) in ids.iter().enumerate() {
            let has_room = match transaction.private_records().get(at) {
                _ if full.contains(id) => false,
                Some(private) if !private.joining.is_empty() => {
                    vault.carry_attachments(id, private, state)?
                }
                _ => true,
            };
            if !has_room {
                return Ok(Err(vault.no_room(id, &transaction.author.organisation)?.into()));
            }
        }

        Ok(check_attached(*vault, &ids)?)
    }
}

/// Refuses contents whose attachments are missing. Each name is listed once.
pub fn check_attached(
    vault: &dyn VaultStore,
    ids: &[ContentId],
) -> Result<Result<(), Refusal>, VaultError> {
    let mut names = Vec::new();
    let mut seen = BTreeSet::new();
    for id in ids {
        let missing = vault.missing_attachments(id)?.into_iter();
        names.extend(missing.filter(|name| seen.insert(name.clone())));
    }
    Ok(if names.is_empty() { Ok(()) } else { Err(PrivateRefused::Attachments(names).into()) })
}
