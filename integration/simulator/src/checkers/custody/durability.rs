//! Promise 6: a node keeps each content of its members, and gets it back while another node or its
//! archive has it.

use std::collections::{BTreeMap, BTreeSet};

use super::census::{Census, Site};
use crate::{
    history::{Action, CustodyAction, Request, RowChange, Timing, Transaction},
    model::Org,
    violation::{Promise, Violation},
};

#[derive(Clone, Default)]
pub struct Durability {
    disks: BTreeMap<Org, Disk>,
    /// The nodes with the items that they have archived.
    archived: BTreeSet<(Org, usize)>,
    /// How many records the model had before the action.
    records: usize,
}

/// A node at the last census.
#[derive(Clone, Default)]
struct Disk {
    faults: u32,
    /// For each item, the members for whom the node had it. A former host keeps those, too.
    copies: Vec<Vec<Org>>,
}

impl Durability {
    pub fn check(&mut self, census: &Census<'_>) -> Option<Violation> {
        let mut missing = Vec::new();
        for site in &census.sites {
            let disk = self.disks.entry(site.owner).or_default();
            let is_intact =
                std::mem::replace(&mut disk.faults, site.node.disk_faults) == site.node.disk_faults;
            disk.copies.resize(census.ids.len(), vec![]);
            for (position, members) in disk.copies.iter_mut().enumerate() {
                if !is_intact {
                    members.clear();
                }
                if census.has(position, site) {
                    for member in &site.members {
                        if !members.contains(member) && census.is_for(position, *member) {
                            members.push(*member);
                        }
                    }
                    continue;
                }
                if members.iter().any(|member| census.is_for(position, *member)) {
                    return broken("a node drops a copy", position, site, census);
                }
                let item = census.item(position);
                let has_endorsed = item
                    .endorsers
                    .iter()
                    .any(|(holder, node)| *node == site.owner && census.is_for(position, *holder));
                if has_endorsed && disk.faults == 0 && item.erased.is_empty() {
                    return broken(
                        "a node does not keep what it has endorsed",
                        position,
                        site,
                        census,
                    );
                }
                members.clear();
                if census.is_owed(position, site) {
                    missing.push((position, site));
                }
            }
        }
        missing.into_iter().find_map(|(position, site)| self.check_missing(position, site, census))
    }

    fn check_missing(
        &self,
        position: usize,
        site: &Site<'_>,
        census: &Census<'_>,
    ) -> Option<Violation> {
        let is_source = |other: &Site<'_>| {
            let members = &self.disks[&other.owner].copies[position];
            other.node.sends_contents
                && members.iter().any(|member| census.is_for(position, *member))
        };
        census.sites.iter().find(|other| is_source(other))?;
        broken("a content does not come back", position, site, census)
    }

    pub fn check_action(&mut self, action: &Action, census: &Census<'_>) -> Option<Violation> {
        let earlier_records = std::mem::replace(&mut self.records, census.model.records.len());
        match action {
            Action::Archive(owner) => {
                let site = census.site_of(*owner)?;
                let held = (0..census.ids.len())
                    .filter(|item| census.has(*item, site) && census.is_owed(*item, site));
                self.archived.extend(held.map(|position| (*owner, position)));
                None
            }
            Action::Restore(owner) => {
                let site = census.site_of(*owner)?;
                let mut archived =
                    self.archived.iter().filter(|(node, _)| node == owner).map(|(_, item)| *item);
                let lost = archived
                    .find(|item| census.is_owed(*item, site) && !census.has(*item, site))?;
                broken("an archived content does not come back", lost, site, census)
            }
            Action::Custody(CustodyAction::Flood(_)) => check_bytes(census),
            Action::Submit(transaction) => check_key(transaction, earlier_records, census),
            _ => None,
        }
    }
}

/// A record's key stays taken while it is missing, until its holder writes it off.
fn check_key(
    transaction: &Transaction,
    earlier_records: usize,
    census: &Census<'_>,
) -> Option<Violation> {
    let Transaction { author, request: Request::Edit { rows, .. }, timing: Timing::Now, .. } =
        transaction
    else {
        return None;
    };
    let model = census.model;
    let author = Some(author.organisation).filter(|author| model.has_honest_node(*author))?;
    let row = rows.first().filter(|row| matches!(row.change, RowChange::Create(_)))?;
    let id = census.world.last_commit?.to_string();
    let (earlier, new) = model.records.split_at(earlier_records);

    // The ledger cannot keep a public record from having a private key. That is a matter of intent.
    let mut private = new.iter().filter(|record| record.tag.is_some());
    private.find(|record| record.name == row.record && record.revisions[0].origin.id == id)?;
    let mut namesakes =
        earlier.iter().filter(|record| record.name == row.record && !record.is_purged());
    let taken = namesakes.find(|record| {
        record
            .revisions
            .iter()
            .all(|revision| revision.content.text("/id") == Some(&row.record.key))
            && record.revisions[0]
                .private
                .as_ref()
                .is_some_and(|first| first.holders.contains(&author))
            && !model
                .inventory
                .revisions(record)
                .iter()
                .any(|position| census.is_written_off(*position, author))
    })?;
    Some(Promise::Durability.violation("a holder creates its record again", &taken.name))
}

pub fn check_bytes(census: &Census<'_>) -> Option<Violation> {
    for (position, id) in census.ids.iter().enumerate() {
        let original = census.world.network.transcript.get(&id.root).map(AsRef::as_ref);
        for site in census.sites.iter().filter(|site| site.node.is_honest) {
            if site
                .node
                .vault
                .content(id)
                .zip(original)
                .is_some_and(|(stored, original)| *stored != *original)
            {
                return broken("a node stores false bytes", position, site, census);
            }
        }
    }
    None
}

fn broken(
    summary: &'static str,
    position: usize,
    site: &Site<'_>,
    census: &Census<'_>,
) -> Option<Violation> {
    Some(Promise::Durability.violation(summary, census.describe(position, site.owner)))
}
