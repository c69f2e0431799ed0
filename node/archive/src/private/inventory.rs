//! Reads the [inventory](minidlt_protocol::inventory) from the blocks of an archive.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    governance::Change,
    inventory::{Holding, InventoryChange, Purges},
    private::PrivateRecord,
    transaction::{Body, Operation, id_of, open},
    types::{Hash, Height, Name, Timestamp},
};

use crate::{Archive, ArchiveError, part::Entry};

/// A content that a block gives to some of the organisations that an archive is for.
pub struct Object {
    pub height: Height,
    pub holding: Holding,
    pub recipients: Vec<Name>,
    /// A share does not repeat it.
    revision: Option<PrivateRecord>,
}

impl Object {
    pub fn of_block(entry: &Entry, organisations: &BTreeSet<Name>) -> Vec<Self> {
        let height = entry.0.block.header.height;
        let mut objects = Vec::new();
        for transaction in transactions(entry) {
            for change in transaction.changes() {
                let recipients: Vec<_> = change
                    .recipients()
                    .filter(|name| organisations.contains(name))
                    .cloned()
                    .collect();
                let Some(holding) = change.holding().filter(|_| !recipients.is_empty()) else {
                    continue;
                };
                let revision = match change {
                    InventoryChange::Store(commitment) => Some(commitment.record.into_owned()),
                    _ => None,
                };
                objects.push(Self { height, holding, recipients, revision });
            }
        }
        objects
    }

    pub fn id(&self) -> Hash {
        self.holding.id.record
    }

    pub fn has_expired(&self, time: Timestamp) -> bool {
        self.revision.as_ref().is_some_and(|revision| revision.has_expired(time))
    }
}

struct CommittedTransaction {
    id: Hash,
    body: Body,
    is_ok: bool,
}

impl CommittedTransaction {
    fn changes(&self) -> Vec<InventoryChange<'_>> {
        InventoryChange::of_body(self.id, &self.body, self.is_ok)
    }
}

fn transactions((certified, results): &Entry) -> impl Iterator<Item = CommittedTransaction> {
    certified.block.transactions.iter().zip(results).filter_map(|(bytes, result)| {
        let (signed, body) = open(bytes.as_slice()).ok()?;
        Some(CommittedTransaction {
            id: id_of(&body.network, &signed.body),
            body,
            is_ok: result.is_ok(),
        })
    })
}

/// Whether a member joins in this block, or moves to another host.
pub fn admits_member(entry: &Entry) -> bool {
    transactions(entry).any(|transaction| match &transaction.body.operation {
        Operation::Change(change) => matches!(**change, Change::Join(_)),
        _ => false,
    })
}

/// What later blocks change about the contents of earlier ones: who hosts their holders, and what
/// is purged. Its memory grows with the purges and shares, not with the records.
#[derive(Default)]
pub struct Inventory {
    /// The hosts of each organisation, the present one last. One with its own node is its own host.
    hosts: BTreeMap<Name, Vec<Name>>,
    /// For each host, the last block in which each member has left it.
    departures: BTreeMap<Name, BTreeMap<Name, Height>>,
    /// By [`Purges::subject`].
    purges: BTreeMap<Hash, Purges>,
    /// The revisions that purges and shares name.
    revisions: BTreeMap<Hash, PrivateRecord>,
}

impl Inventory {
    pub fn read(archive: &Archive) -> Result<Self, ArchiveError> {
        let mut inventory = Self::default();
        // Each with the block that removed it.
        let mut removed = BTreeMap::new();
        for organisation in &archive.genesis().at(Height::GENESIS).organisations {
            inventory.add_host(&organisation.name, organisation.host(), Height::GENESIS);
            if !organisation.standing.is_active() {
                removed.insert(organisation.name.clone(), Height::GENESIS);
            }
        }
        let mut purges = Vec::new();
        let mut named = BTreeSet::new();
        for entry in archive.blocks(Height::GENESIS) {
            let entry = entry?;
            let header = &entry.0.block.header;
            for transaction in transactions(&entry).filter(|transaction| transaction.is_ok) {
                if let Operation::Change(change) = &transaction.body.operation {
                    match &**change {
                        Change::Join(join) => inventory.add_host(
                            &join.request.organisation,
                            join.request.host.as_ref(),
                            header.height,
                        ),
                        Change::RemoveOrganisation(removal) => {
                            removed.extend([(removal.organisation.clone(), header.height)])
                        }
                        _ => {}
                    }
                }
                for change in transaction.changes() {
                    match change {
                        InventoryChange::Purge(purge) => {
                            purges.push((purge.clone(), header.height, header.rules))
                        }
                        InventoryChange::Share(share) => named.extend([share.record]),
                        InventoryChange::Store(_) | InventoryChange::Discard(_) => {}
                    }
                }
            }
        }
        named.extend(purges.iter().map(|(purge, ..)| purge.record));
        inventory.find_revisions(archive, named)?;
        for (purge, height, rules) in purges {
            let Some(revision) = inventory.revisions.get(&purge.record) else { continue };
            let removed =
                removed.iter().filter(|(_, since)| **since < height).map(|(name, _)| name.clone());
            inventory
                .purges
                .entry(Purges::subject(&purge.record, revision))
                .or_default()
                .add_by(&purge, rules, removed);
        }
        Ok(inventory)
    }

    fn add_host(&mut self, organisation: &Name, host: Option<&Name>, height: Height) {
        let hosts = self.hosts.entry(organisation.clone()).or_default();
        if let Some(former) = hosts.last() {
            self.departures.entry(former.clone()).or_default().insert(organisation.clone(), height);
        }
        hosts.push(host.unwrap_or(organisation).clone());
    }

    fn find_revisions(
        &mut self,
        archive: &Archive,
        mut ids: BTreeSet<Hash>,
    ) -> Result<(), ArchiveError> {
        let mut blocks = archive.blocks(Height::GENESIS);
        while !ids.is_empty()
            && let Some(entry) = blocks.next()
        {
            for transaction in transactions(&entry?) {
                for change in transaction.changes() {
                    if let InventoryChange::Store(commitment) | InventoryChange::Discard(commitment) =
                        change
                        && ids.remove(&commitment.id)
                    {
                        self.revisions.insert(commitment.id, commitment.record.into_owned());
                    }
                }
            }
        }
        Ok(())
    }

    /// An organisation, and those that it hosts as of the last block.
    pub fn tenants(&self, host: &Name) -> BTreeSet<Name> {
        let hosted = self.hosts.iter().filter(|(_, hosts)| hosts.last() == Some(host));
        hosted.map(|(organisation, _)| organisation).chain([host]).cloned().collect()
    }

    /// An organisation, and all that it has ever hosted.
    pub fn all_tenants(&self, host: &Name) -> BTreeSet<Name> {
        let hosted = self.hosts.iter().filter(|(_, hosts)| hosts.contains(host));
        hosted.map(|(organisation, _)| organisation).chain([host]).cloned().collect()
    }

    /// The members that have moved away from a host, each with the block of its move.
    pub fn former_members(&self, host: &Name) -> BTreeMap<Name, Height> {
        let tenants = self.tenants(host);
        let mut members = self.departures.get(host).cloned().unwrap_or_default();
        members.retain(|member, _| !tenants.contains(member));
        members
    }

    /// Whether `host` is one of these organisations, or has ever hosted one.
    pub fn has_served(&self, host: &Name, organisations: &BTreeSet<Name>) -> bool {
        let mut hosts =
            organisations.iter().filter_map(|organisation| self.hosts.get(organisation));
        organisations.contains(host) || hosts.any(|hosts| hosts.contains(host))
    }

    /// Whether none of its recipients must have it at this time.
    pub(super) fn is_erased(&self, object: &Object, time: Timestamp) -> bool {
        let Some(revision) = object.revision.as_ref().or(self.revisions.get(&object.id())) else {
            return false;
        };
        let binds_all =
            |purges: &Purges| object.recipients.iter().all(|name| purges.erases(revision, name));
        revision.has_expired(time)
            || self.purges.get(&Purges::subject(&object.id(), revision)).is_some_and(binds_all)
    }
}
