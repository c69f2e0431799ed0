//! Promise 6: nobody loses a copy without signing. That nodes erase exactly what the model erases
//! is checked on the disks.

use std::collections::BTreeSet;

use super::census::describe;
use crate::{
    model::{Commit, ItemKind, Model, Org, Record, organisations},
    violation::{Promise::Durability, Violation},
    world::World,
};

#[derive(Clone, Default)]
pub struct PurgeConsent {
    /// Each holder with the items that it has lost to a purge.
    erased: BTreeSet<(Org, usize)>,
    /// The nodes that may have lacked a record.
    damaged: BTreeSet<Org>,
}

impl PurgeConsent {
    pub fn note_faults(&mut self, world: &World) {
        let damaged = world
            .network
            .nodes
            .iter()
            .filter(|(_, node)| node.disk_faults > 0 || !node.vault.lacking().is_empty());
        self.damaged.extend(damaged.filter_map(|(name, _)| Org::of(name.as_str())));
    }

    pub fn check(&mut self, commit: &Commit, model: &Model) -> Vec<Violation> {
        let Some(purge) = commit.operation["custody"].get("purge") else { return vec![] };
        let inventory = &model.inventory;
        let Some(named) = inventory.named_by(purge) else {
            return vec![Durability.violation("a purge of no record takes effect", purge)];
        };
        let signers = &commit.origin.signers;
        let listed = organisations(&purge["holders"]);
        let meets_policy = inventory.before.meets_purge_policy(signers);
        let is_ignored = |holder: &Org| {
            inventory.before.hosts.contains_key(holder)
                && !inventory.before.consents_to_purge(*holder, signers)
        };
        let item = &inventory.items[named];
        let record = item.record().map(|record| &model.records[record]);
        let current = record.map_or_else(|| item.holders.clone(), Record::holders);
        let subject = inventory.subject(named, &model.records);
        let is_first = inventory.purges[&subject[0]].count == 1;
        let flaw = if matches!(item.kind, ItemKind::Secret { .. } | ItemKind::Extract { .. }) {
            Some("a secret or an extract is purged")
        } else if listed != current
            && (is_first || listed.iter().any(|holder| !item.holders.contains(holder)))
        {
            Some("a purge is not that of the record's holders")
        } else if !listed.contains(&signers[0].organisation) {
            Some("the author of a purge is no holder")
        } else if meets_policy == Some(false) {
            Some("a purge does not meet its policy")
        } else if is_first && record.is_some_and(|record| self.is_known_to_bind(record, model)) {
            Some("a purge locks a reservation or a control")
        } else {
            None
        };
        let mut violations: Vec<_> = flaw
            .map(|flaw| Durability.violation(flaw, describe(item, model)))
            .into_iter()
            .collect();

        let mut losers = BTreeSet::new();
        for position in subject {
            let revision = &inventory.items[position];
            let bound =
                revision.holders.iter().copied().filter(|holder| revision.erased.contains(holder));
            losers.extend(bound.filter(|holder| self.erased.insert((*holder, position))));
        }
        for loser in losers.into_iter().filter(is_ignored) {
            violations.push(Durability.violation(
                "a holder loses its copy without the consent of its admin",
                format!("{loser}, by the purge of {}", describe(item, model)),
            ));
        }
        violations
    }

    /// Whether an honest holder has seen that it reserves an amount, or sets a control.
    fn is_known_to_bind(&self, record: &Record, model: &Model) -> bool {
        let is_witness = |holder: &Org| {
            *holder != Org::Shop && model.has_honest_node(*holder) && !self.damaged.contains(holder)
        };
        record.is_binding() && record.holders().iter().any(is_witness)
    }
}
