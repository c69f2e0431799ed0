//! Which private contents an organisation must have, and which it must erase. This follows from the
//! chain alone, so nodes, archives, mirrors, webhooks and clients all compare what they have with
//! the same inventory.
//!
//! ```text
//! committed transaction ─▶ InventoryChange ─┬─ gives_to(organisation) ─▶ Holding
//!                                           └─ Purge ─▶ Purges ─ erases(revision, organisation)
//! ```
//!
//! Attachments are listed in the content of their record, and go wherever that goes.

mod gaps;

use std::{borrow::Cow, slice};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::gaps::{Gap, Gaps, NAMED_GAPS};
pub use crate::private::Purges;
use crate::{
    decision::Decision,
    private::{ContentId, CustodyChange, PrivateRecord, Purge, Share},
    private_keyed::Scope,
    transaction::{Body, Effect, Operation, Transaction},
};
use minidlt_core::types::{Hash, Name};

/// What a private content is: a record or one of its revisions, the secret that hides keys, or a
/// keeper's extract.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum ContentKind {
    Record,
    Secret,
    Extract,
}

/// What the ledger has of a private content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Commitment<'a> {
    pub id: Hash,
    pub kind: ContentKind,
    pub record: Cow<'a, PrivateRecord>,
}

/// A content that an organisation must have, until it expires or is purged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Holding {
    pub id: ContentId,
    pub kind: ContentKind,
}

/// One effect of a committed transaction on private contents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InventoryChange<'a> {
    /// Its holders and readers must have it.
    Store(Commitment<'a>),
    /// A revision or extract whose transaction failed. No purge would find it, so its holders erase
    /// it at once.
    Discard(Commitment<'a>),
    Share(&'a Share),
    /// [`Purges`] says who erases what.
    Purge(&'a Purge),
}

impl Purges {
    /// What all revisions of a record have in common. A purge names any one of them.
    pub fn subject(id: &Hash, revision: &PrivateRecord) -> Hash {
        Scope::record_of(revision).unwrap_or(*id)
    }
}

impl Commitment<'_> {
    pub fn content(&self) -> ContentId {
        ContentId { record: self.id, root: self.record.root }
    }
}

impl<'a> InventoryChange<'a> {
    /// Returns the inventory changes of the transaction with this id, in the order of its records.
    /// `is_ok` says whether it took effect.
    pub fn of_body(id: Hash, body: &'a Body, is_ok: bool) -> Vec<Self> {
        match &body.operation {
            Operation::Custody(change) => Self::of_custody(change, is_ok),
            Operation::Decide(decision) => {
                Self::of_decision(id, decision, &body.author.organisation, is_ok)
            }
            other => Self::of_records(other.private_ids(id), is_ok),
        }
    }

    /// Returns the inventory changes of a verified transaction, in the order of its records.
    /// `is_ok` says whether it took effect.
    pub fn of_transaction(transaction: &'a Transaction, is_ok: bool) -> Vec<Self> {
        match &transaction.effect {
            Effect::Custody(change) => Self::of_custody(change, is_ok),
            Effect::Decide(decision) => {
                Self::of_decision(transaction.id, decision, &transaction.author.organisation, is_ok)
            }
            _ => Self::of_records(transaction.private_ids(), is_ok),
        }
    }

    pub fn of_custody(change: &'a CustodyChange, is_ok: bool) -> Vec<Self> {
        match change {
            _ if !is_ok => vec![],
            CustodyChange::Share(share) => vec![Self::Share(share)],
            CustodyChange::Purge(purge) => vec![Self::Purge(purge)],
        }
    }

    fn of_decision(id: Hash, decision: &Decision, keeper: &Name, is_ok: bool) -> Vec<Self> {
        let change = |(id, record)| {
            let commitment =
                Commitment { id, kind: ContentKind::Extract, record: Cow::Owned(record) };
            if is_ok { Self::Store(commitment) } else { Self::Discard(commitment) }
        };
        decision.records(id, keeper).map(change).collect()
    }

    pub fn of_records(
        records: impl Iterator<Item = (Hash, &'a PrivateRecord)>,
        is_ok: bool,
    ) -> Vec<Self> {
        let change = |(id, record): (Hash, &'a PrivateRecord)| {
            let kind = if record.is_secret() { ContentKind::Secret } else { ContentKind::Record };
            let commitment = Commitment { id, kind, record: Cow::Borrowed(record) };
            if is_ok || record.keyed.is_none() {
                Self::Store(commitment)
            } else {
                Self::Discard(commitment)
            }
        };
        records.map(change).collect()
    }

    /// The content that it gives to its [recipients](Self::recipients).
    pub fn holding(&self) -> Option<Holding> {
        match self {
            Self::Store(commitment) => {
                Some(Holding { id: commitment.content(), kind: commitment.kind })
            }
            Self::Share(share) => Some(Holding {
                id: ContentId { record: share.record, root: share.root },
                kind: ContentKind::Record,
            }),
            Self::Discard(_) | Self::Purge(_) => None,
        }
    }

    pub fn recipients(&self) -> impl Iterator<Item = &Name> {
        let lists: [&[Name]; 2] = match self {
            Self::Store(Commitment { record, .. }) => [&record.holders, &record.readers],
            Self::Share(share) => [slice::from_ref(&share.with), &[]],
            Self::Discard(_) | Self::Purge(_) => [&[], &[]],
        };
        lists.into_iter().flatten()
    }

    pub fn gives_to(&self, organisation: &Name) -> Option<Holding> {
        self.holding().filter(|_| self.recipients().any(|one| one == organisation))
    }
}
