//! The private contents, and who is entitled to each, as `node/docs/use/private-records.md` says
//! it.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize as _;
use serde_json::Value;

use super::{
    agreements::Agreements,
    members::{Member, Org, Role},
    record::Record,
};

#[derive(Debug, Clone, Default)]
pub struct Inventory {
    pub items: Vec<Item>,
    /// By private id.
    pub positions: BTreeMap<String, usize>,
    pub agreements: Agreements,
    /// Those before the current block, by which it is judged.
    pub before: Agreements,
    /// Each hosted member with each host that it ever had.
    pub hostings: BTreeSet<(Org, Org)>,
    /// By the first item of their record.
    pub purges: BTreeMap<usize, Purges>,
}

/// One committed content.
#[derive(Debug, Clone)]
pub struct Item {
    pub id: String,
    pub root: String,
    pub kind: ItemKind,
    pub holders: Vec<Org>,
    /// Each holder with the node that has endorsed it for that holder.
    pub endorsers: Vec<(Org, Org)>,
    /// They have confirmed nothing, so the holders can withhold it from them.
    pub readers: Vec<Org>,
    /// The holders, the readers, and the recipients of shares.
    pub recipients: Vec<Org>,
    /// Those for whom a purge has erased it.
    pub erased: Vec<Org>,
    pub until_millis: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ItemKind {
    /// Both are positions.
    Revision {
        record: usize,
        revision: usize,
    },
    Secret {
        record_type: String,
    },
    Extract {
        book: String,
        party: Org,
        transactions: Vec<String>,
    },
    /// A record without a key.
    Memo {
        number: Option<u64>,
    },
}

#[derive(Debug, Clone, Default)]
pub struct Purges {
    pub count: usize,
    signers: BTreeSet<Org>,
}

impl Item {
    fn new(id: String, kind: ItemKind, holders: Vec<Org>, shown: &Value) -> Self {
        Self {
            id,
            root: text(&shown["root"]),
            kind,
            recipients: [holders.clone(), organisations(&shown["readers"])].concat(),
            holders,
            readers: organisations(&shown["readers"]),
            endorsers: vec![],
            erased: vec![],
            until_millis: shown["until"].as_u64(),
        }
    }

    pub fn is_for(&self, organisation: Org, now_millis: u64) -> bool {
        self.recipients.contains(&organisation)
            && !self.erased.contains(&organisation)
            && self.until_millis.is_none_or(|until| until >= now_millis)
    }

    pub fn record(&self) -> Option<usize> {
        if let ItemKind::Revision { record, .. } = self.kind { Some(record) } else { None }
    }
}

impl Inventory {
    pub fn begin_block(&mut self, hosts: &BTreeMap<Org, Org>) {
        self.before = Agreements { hosts: hosts.clone(), ..self.agreements.clone() };
    }

    pub fn has_served(&self, node: Org, member: Org) -> bool {
        node == member || self.hostings.contains(&(member, node))
    }

    /// The positions of its revisions.
    pub fn revisions(&self, record: &Record) -> Vec<usize> {
        let private = record.revisions.iter().filter_map(|revision| revision.private.as_ref());
        private.filter_map(|custody| self.positions.get(&custody.id).copied()).collect()
    }

    /// The items that a purge of this one is about.
    pub fn subject(&self, position: usize, records: &[Record]) -> Vec<usize> {
        self.items[position]
            .record()
            .map_or(vec![position], |record| self.revisions(&records[record]))
    }

    /// The item that a share or a purge names.
    pub fn named_by(&self, change: &Value) -> Option<usize> {
        self.positions.get(change["record"].as_str()?).copied()
    }

    pub(super) fn observe_record(
        &mut self,
        private: &Value,
        signers: &[Member],
        revised: &[usize],
        records: &[Record],
    ) {
        let id = text(&private["id"]);
        let revision = revised.iter().find_map(|&record| {
            let mut custodies =
                records[record].revisions.iter().filter_map(|revision| revision.private.as_ref());
            Some(ItemKind::Revision {
                record,
                revision: custodies.position(|custody| custody.id == id)?,
            })
        });
        let kind = match revision {
            Some(revision) => revision,
            None if private["keyed"] == "secret" => {
                ItemKind::Secret { record_type: text(&private["type"]) }
            }
            None => ItemKind::Memo { number: private["content"]["memo"].as_u64() },
        };
        let holders = organisations(&private["holders"]);
        let served =
            holders.iter().filter_map(|holder| Some((*holder, *self.before.hosts.get(holder)?)));
        let endorsers =
            served.filter(|(_, host)| host.member(Role::Peer).is_among(signers)).collect();
        self.add(Item { endorsers, ..Item::new(id, kind, holders, private) });
    }

    pub(super) fn observe_decision(
        &mut self,
        decision: &Value,
        id: &str,
        keeper: Org,
    ) -> Option<()> {
        for (extract, number) in decision["extracts"].as_array()?.iter().zip(1_u16..) {
            let party = Org::of(extract["organisation"].as_str()?)?;
            let transactions = decision["transactions"].as_array()?.iter().map(text).collect();
            let kind = ItemKind::Extract { book: text(&extract["book"]), party, transactions };
            let (prefix, end) = id.split_at(id.len() - 4);
            let id = format!("{prefix}{:04x}", u16::from_str_radix(end, 16).ok()? ^ number);
            self.add(Item::new(
                id,
                kind,
                BTreeSet::from([keeper, party]).into_iter().collect::<Vec<_>>(),
                extract,
            ));
        }
        Some(())
    }

    pub(super) fn observe_share(&mut self, share: &Value) -> Option<()> {
        let position = self.named_by(share)?;
        self.items[position].recipients.push(Org::of(share["with"].as_str()?)?);
        Some(())
    }

    pub(super) fn observe_purge(&mut self, purge: &Value, records: &[Record]) -> Option<()> {
        let subject = self.subject(self.named_by(purge)?, records);
        let is_member = |organisation: &Org| self.before.hosts.contains_key(organisation);
        let purges = self.purges.entry(subject[0]).or_default();
        purges.count += 1;
        purges.signers.extend(organisations(&purge["holders"]).into_iter().filter(is_member));
        for position in subject {
            let item = &mut self.items[position];
            let is_kept = item
                .holders
                .iter()
                .any(|holder| is_member(holder) && !purges.signers.contains(holder));
            item.erased = if is_kept {
                purges.signers.clone().into_iter().collect::<Vec<_>>()
            } else {
                Org::ALL.into()
            };
        }
        Some(())
    }

    fn add(&mut self, item: Item) {
        self.positions.insert(item.id.clone(), self.items.len());
        self.items.push(item);
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().into()
}

pub fn organisations(list: &Value) -> Vec<Org> {
    list.as_array().into_iter().flatten().filter_map(|name| Org::deserialize(name).ok()).collect()
}
