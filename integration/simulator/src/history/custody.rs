//! What happens to single private contents.

use std::{
    collections::BTreeSet,
    fmt::{Display, Formatter, Result},
};

use serde::{Deserialize, Serialize};

use super::{
    Row,
    story::{listed, plain},
};
use crate::model::{Item, ItemKind, Member, Model, Org, Policy, RecordName};

/// Names a content without its id, which changes when a history is shortened. Revisions count
/// from 1.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ItemName {
    /// Without a number, the current one.
    Revision {
        record: RecordName,
        number: Option<usize>,
    },
    /// That of the record's first holders.
    Secret(RecordName),
    /// What a party got of the decision on the current revision.
    Extract {
        record: RecordName,
        party: Org,
    },
    Memo(u32),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum CustodyRequest {
    /// A private record without a key.
    Memo {
        number: u32,
        holders: BTreeSet<Org>,
        hours: Option<u64>,
    },
    Share {
        item: ItemName,
        with: Org,
    },
    Purge {
        item: ItemName,
        holders: BTreeSet<Org>,
    },
    SetPurgePolicy(Policy),
    /// Gives the admin of an organisation the role that accepts that policy, or takes it away.
    AcceptPurgePolicy {
        organisation: Org,
        accepts: bool,
    },
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum CustodyAction {
    Lose {
        items: Vec<ItemName>,
        nodes: BTreeSet<Org>,
    },
    /// It writes off all that it lacks.
    WriteOff(Org),
    /// Its node stops sending contents, or resumes that.
    Withhold {
        node: Org,
        withholds: bool,
    },
    /// Its node asks all others for every content.
    AskForAll(Org),
    /// A node is sent false bytes for what it lacks, and recent contents for which it has not
    /// asked.
    Flood(Org),
    /// Each holder is shown invalid variants of this private edit. It changes nothing.
    ForgeEdit {
        author: Member,
        row: Row,
    },
    /// The same for shares and purges, which validators are shown too.
    ForgeChanges(ItemName),
}

impl ItemName {
    pub fn find<'a>(&self, model: &'a Model) -> Option<&'a Item> {
        let mut items = model.inventory.items.iter();
        match self {
            Self::Revision { record, number } => {
                let revisions = model.inventory.revisions(model.record(record)?);
                items.nth(*revisions.get(number.unwrap_or(revisions.len()).checked_sub(1)?)?)
            }
            Self::Secret(record) => {
                let first = model.record(record)?.revisions[0].private.as_ref()?;
                let kind = ItemKind::Secret { record_type: record.record_type.clone() };
                items.find(|item| item.kind == kind && item.holders == first.holders)
            }
            Self::Extract { record, party: wanted } => {
                let id = &model.record(record)?.current().origin.id;
                items.find(|item| match &item.kind {
                    ItemKind::Extract { party, transactions, .. } => {
                        party == wanted && transactions.contains(id)
                    }
                    _ => false,
                })
            }
            Self::Memo(number) => {
                items.find(|item| item.kind == ItemKind::Memo { number: Some((*number).into()) })
            }
        }
    }
}

impl Display for ItemName {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Revision { record, number: None } => record.fmt(f),
            Self::Revision { record, number: Some(number) } => {
                write!(f, "revision {number} of {record}")
            }
            Self::Secret(record) => write!(f, "the secret of {record}"),
            Self::Extract { record, party } => write!(f, "{party}'s extract of {record}"),
            Self::Memo(number) => write!(f, "memo {number}"),
        }
    }
}

impl Display for CustodyRequest {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Memo { number, holders, hours } => {
                write!(f, "writes memo {number} for {}", listed(holders))?;
                hours.iter().try_for_each(|hours| write!(f, ", to be kept for {hours} hours"))
            }
            Self::Share { item, with } => write!(f, "shares {item} with {with}"),
            Self::Purge { item, holders } => {
                write!(f, "purges {item} in the name of {}", listed(holders))
            }
            Self::SetPurgePolicy(policy) => write!(f, "sets private.purge to {}", plain(policy)),
            Self::AcceptPurgePolicy { organisation, accepts } => {
                write!(
                    f,
                    "{} private.purge for {organisation}",
                    if *accepts { "accepts" } else { "rejects" }
                )
            }
        }
    }
}

impl Display for CustodyAction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Lose { items, nodes } => {
                write!(f, "The nodes of {} lose {}", listed(nodes), listed(items))
            }
            Self::WriteOff(organisation) => write!(f, "{organisation} writes off what it lacks"),
            Self::Withhold { node, withholds: true } => {
                write!(f, "{node} begins to withhold contents")
            }
            Self::Withhold { node, withholds: false } => write!(f, "{node} sends contents again"),
            Self::AskForAll(node) => write!(f, "{node} asks the others for all contents"),
            Self::ForgeEdit { author, row } => {
                write!(f, "Nodes must refuse forged variants of this: {author} {row}")
            }
            Self::ForgeChanges(item) => {
                write!(f, "Nodes must refuse forged shares and purges of {item}")
            }
            Self::Flood(node) => write!(f, "{node} is sent false and unwanted contents"),
        }
    }
}
