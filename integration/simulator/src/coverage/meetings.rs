//! Which features meet in an accepted transaction: those that it uses, and those that have left a
//! mark on its records. For example, a recovery meets a reservation when a record that has been
//! through both gets another revision.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::transaction::Effect;
use minidlt_sandbox::CommittedBlock;
use serde_json::Value;

use crate::{
    feature::Feature,
    history::{Action, Request, Transaction},
    model::{Commit, Model, Org, Record, changes},
    world::World,
};

/// By the position of the record in the model.
#[derive(Clone, Default)]
pub struct Marks(BTreeMap<usize, BTreeSet<Feature>>);

/// A transaction that has taken effect, and that the model has read.
pub struct Occasion<'a> {
    pub action: &'a Action,
    pub block: &'a CommittedBlock,
    pub commit: &'a Commit,
    pub revised: &'a [usize],
    pub world: &'a World,
    pub model: &'a Model,
}

impl Marks {
    /// The features that meet in it.
    pub fn meet(&mut self, occasion: &Occasion<'_>) -> BTreeSet<Feature> {
        let mut met = BTreeSet::new();
        for position in occasion.records() {
            let record = &occasion.model.records[position];
            let marks = self.0.entry(position).or_default();
            for &feature in Feature::ALL {
                if !marks.contains(&feature) && occasion.uses(feature, record) {
                    marks.insert(feature);
                }
            }
            met.extend(marks.iter());
        }
        for (kind, change) in changes::parts(&occasion.commit.operation["change"]) {
            self.mark(occasion.model, |record| {
                mark_of_change(kind, change, record, occasion.model)
            });
        }
        met
    }

    /// For an action that has succeeded.
    pub fn note(&mut self, action: &Action, model: &Model) {
        self.mark(model, |record| mark_of_action(action, record));
    }

    fn mark(&mut self, model: &Model, mark_on: impl Fn(&Record) -> Option<Feature>) {
        self.0
            .iter_mut()
            .for_each(|(position, marks)| marks.extend(mark_on(&model.records[*position])));
    }
}

fn involves(record: &Record, organisation: Org) -> bool {
    let is_named = ["/from", "/to"]
        .iter()
        .any(|field| record.current().content.party(field) == Some(organisation));
    is_named || record.owner == organisation || record.holders().contains(&organisation)
}

fn mark_of_action(action: &Action, record: &Record) -> Option<Feature> {
    let (feature, is_affected) = match action {
        Action::Recover(_) => (Feature::Recovery, true),
        Action::Stop(node) => (Feature::Outages, involves(record, *node)),
        Action::LoseBooks(loss) => (Feature::Losses, loss.record == record.name),
        Action::Wipe(node) | Action::Restore(node) => {
            (Feature::Losses, record.holders().contains(node))
        }
        _ => return None,
    };
    is_affected.then_some(feature)
}

fn mark_of_change(kind: &str, change: &Value, record: &Record, model: &Model) -> Option<Feature> {
    let is_party =
        |entry: &Value| Some(involves(record, Org::of(entry["organisation"].as_str()?)?));
    let (feature, is_affected) = match kind {
        "set_record_type" => (Feature::TypeChanges, change["name"] == record.name.record_type),
        "set_book" => {
            let moves = &record.type_in(&model.definitions).keyed.moves;
            (Feature::BookChanges, moves.iter().any(|rule| change["name"] == rule.book))
        }
        "set_policy" => (Feature::Adoption, change["name"].as_str()?.starts_with("rules")),
        "remove_organisation" => (Feature::Removals, is_party(change)?),
        "change_user" | "change_node" => {
            (Feature::Administration, is_party(change.get("user").or(change.get("node"))?)?)
        }
        _ => return None,
    };
    is_affected.then_some(feature)
}

impl Occasion<'_> {
    /// The positions of those that it revises, purges or shares.
    fn records(&self) -> Vec<usize> {
        let mut positions = self.revised.to_vec();
        for change in self.commit.operation["custody"]
            .as_object()
            .into_iter()
            .flat_map(|change| change.values())
        {
            let is_named = |record: &Record| {
                record
                    .revisions
                    .iter()
                    .flat_map(|revision| &revision.private)
                    .any(|custody| change["record"] == custody.id)
            };
            positions.extend(self.model.records.iter().position(is_named));
        }
        positions
    }

    fn uses(&self, feature: Feature, record: &Record) -> bool {
        let Self { action, commit: Commit { operation, origin, .. }, model, world, .. } = *self;
        let edit = record.last_transition();
        let signers = || origin.signers.iter().map(|signer| signer.organisation);
        match feature {
            // These only leave marks.
            Feature::Administration
            | Feature::Adoption
            | Feature::BookChanges
            | Feature::Losses
            | Feature::Outages
            | Feature::Recovery
            | Feature::Removals
            | Feature::TypeChanges => false,
            Feature::Authority => edit
                .terms
                .keyed
                .moves
                .iter()
                .any(|rule| model.definitions.authority(&rule.book).is_some()),
            Feature::MoveOptions => {
                edit.terms.keyed.moves.iter().any(|rule| rule.signed || rule.when.is_some())
            }
            Feature::ValueDates => edit.terms.keyed.moves.iter().any(|rule| rule.date.is_some()),
            Feature::Batches => self.revised.len() > 1,
            Feature::Cancellations => edit.after.is_cancelled,
            Feature::Collusion => {
                let Action::Submit(transaction) = action else { return false };
                transaction.refusing.iter().any(|party| {
                    involves(record, *party) && signers().all(|signer| signer != *party)
                })
            }
            Feature::Deadlines => edit.checks().iter().any(|check| check.field() == "until"),
            Feature::Dishonesty => signers().any(|signer| model.dishonest.contains(&signer)),
            Feature::Documents => {
                edit.after.has_documents
                    || (matches!(
                        action,
                        Action::Submit(Transaction { request: Request::Attach(_), .. })
                    ) && !self.is_race())
            }
            Feature::Hosting => involves(record, Org::Shop),
            Feature::Intent => match action {
                Action::SingleEdit(_) | Action::UpgradeRun(_) => !self.is_race(),
                Action::Run(run) => run.selection.meant.is_some() && !self.is_race(),
                _ => record.name.record_type == "bill",
            },
            Feature::LateDefinitions => {
                let name = &record.name.record_type;
                world
                    .network
                    .chain
                    .lineage
                    .founding()
                    .record_types
                    .keys()
                    .all(|first| first.as_str() != name)
            }
            Feature::Lines => edit.terms.keyed.moves.iter().any(|rule| rule.each.is_some()),
            Feature::Matching => edit.step().is_some_and(|step| step.is_match),
            Feature::PartyChanges => edit.before.is_some_and(|before| {
                ["/from", "/to", "/agent"]
                    .iter()
                    .any(|field| before.content.party(field) != edit.after.content.party(field))
            }),
            Feature::Privacy => record.tag.is_some(),
            Feature::Proposals => {
                matches!(action, Action::Send(_) | Action::Proposal(_)) && !self.is_race()
            }
            Feature::PurgePolicy => {
                operation["custody"].get("purge").is_some()
                    && world.network.chain.registry.policy("private.purge").is_some()
            }
            Feature::Purges => operation["custody"].get("purge").is_some(),
            Feature::Races => self.is_race(),
            Feature::Readers => {
                edit.after.private.iter().any(|custody| !custody.readers.is_empty())
            }
            Feature::RecordAssets => edit
                .terms
                .keyed
                .moves
                .iter()
                .any(|rule| model.definitions.books[&rule.book].assets.is_some()),
            Feature::References => edit.after.content.0.contains_key("link"),
            Feature::Reservations => {
                record.flows(record.current()).values().any(|flow| flow.reserved > 0)
            }
            Feature::Shares => operation["custody"].get("share").is_some(),
            Feature::Sheets => {
                matches!(action, Action::Load(_) | Action::Run(_)) && !self.is_race()
            }
            Feature::Unreliable => world.network.faults.recent > 0,
        }
    }

    /// Whether it shares its block. It may then be left over from an earlier action.
    fn is_race(&self) -> bool {
        self.block
            .transactions
            .iter()
            .filter(|transaction| !matches!(transaction.effect, Effect::Decide(_)))
            .count()
            > 1
    }
}
