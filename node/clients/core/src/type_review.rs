//! What the signers of changed record types should know, and the definitions do not show.
//!
//! ```text
//! current definitions ─┬─▶ a review of each type that the change sets
//! a change ────────────┴─▶ and of each other type that gets a new version with them
//! ```

pub mod keeper_targets;
#[cfg(test)]
mod tests;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::{
    types::{Name, RulesVersion},
    vote::ConsensusMode,
};
use minidlt_rules::{
    governance::{Change, SetRecordType},
    registry::{Entry, RecordType, Registry},
};
use serde::{Deserialize, Serialize};

/// What a node says of the definitions before the change. It is empty if no node was asked.
#[derive(Debug, Default, Deserialize)]
pub struct CurrentDefinitions {
    pub rules: Option<RulesVersion>,
    /// At least those that the change sets, that have references, or that are private.
    pub types: BTreeMap<Name, RecordType>,
    /// The current version of each type whose records keep theirs.
    pub versions: BTreeMap<Name, u64>,
    /// The keeper of each private book.
    pub keepers: BTreeMap<Name, Name>,
}

#[derive(Debug, Default, Serialize)]
pub struct TypeReview {
    /// Whether it gets a new version, while its records keep theirs.
    pub is_new_version: bool,
    pub notes: Vec<String>,
    pub warnings: Vec<String>,
}

impl CurrentDefinitions {
    /// Whether another change has set one of its types first. Then it has no effect.
    pub fn have_overtaken(&self, change: &Change) -> bool {
        let is_stale = |set: &SetRecordType| {
            self.types.get(&set.name).is_some_and(|now| Some(now.revision) != set.revision)
        };
        change.types_set().iter().any(is_stale)
    }

    /// It skips types with an invalid schema, which nodes refuse.
    pub fn review(&self, change: &Change) -> BTreeMap<Name, TypeReview> {
        let changed: BTreeMap<_, _> = change.types_set().iter().filter_map(compile).collect();
        let mut types = self.types.clone();
        types.extend(changed.clone());
        let mut keepers = self.keepers.clone();
        keepers.extend(
            change
                .books_set()
                .iter()
                .filter_map(|set| Some((set.name.clone(), set.keeper.clone()?))),
        );

        let mut reviews = self.new_versions(&changed);
        for (name, after) in &changed {
            let review = reviews.entry(name.clone()).or_default();
            review.warnings.extend(after.ambiguous_checks().map(|error| error.to_string()));
            review.warnings.extend(keeper_targets::warnings(name, &types, &keepers));
            review.warnings.extend(keeper_targets::link_warnings(name, &types, &keepers));
            review.warnings.extend(warnings::absent_signers(after));
            if let Some(before) = self.types.get(name) {
                review.add_terms(before, after, self.versions.get(name));
                review.notes.extend(warnings::added_parties(name, before, after, change));
                review.warnings.extend(warnings::removed_checks(before, after));
                review.warnings.extend(warnings::new_references(name, before, after));
            }
        }
        reviews
    }

    fn new_versions(&self, changed: &BTreeMap<Name, RecordType>) -> BTreeMap<Name, TypeReview> {
        let entries =
            self.types.clone().into_iter().map(|(name, found)| Entry::RecordType(name, found));
        let mut registry = Registry::new(ConsensusMode::Bft, entries);
        registry.rules = self.rules.unwrap_or(registry.rules);

        // For each type, the changed types that give it a version.
        let mut causes = BTreeMap::<&Name, BTreeSet<&str>>::new();
        for (name, after) in changed {
            if self
                .types
                .get(name)
                .is_some_and(|before| !after.has_terms_under(before, registry.rules))
            {
                for affected in registry.dependent_types(name).into_iter().chain([name]) {
                    causes.entry(affected).or_default().insert(name.as_str());
                }
            }
        }
        let review = |(name, causes): (&Name, BTreeSet<&str>)| {
            let mut note =
                format!("this makes version {}", self.versions.get(name)?.saturating_add(1));
            if !causes.contains(name.as_str()) {
                note += &format!(
                    ", because its checks depend on {}",
                    causes.into_iter().collect::<Vec<_>>().join(", ")
                );
            }
            note += "; pending proposals of new records lapse";
            Some((
                name.clone(),
                TypeReview { is_new_version: true, notes: vec![note], warnings: Vec::new() },
            ))
        };
        causes.into_iter().filter_map(review).collect()
    }
}

impl TypeReview {
    fn add_terms(&mut self, before: &RecordType, after: &RecordType, version: Option<&u64>) {
        match version {
            None if after.terms_after(before) > before.terms => self.warnings.push(
                "this changes the terms: the parties of each record must sign its next step, and \
                 pending proposals lapse"
                    .into(),
            ),
            Some(_) if before.standing.is_active() && !after.standing.is_active() => {
                self.notes.push(
                    "this stops new records, upgrades, and amendments that move more; existing \
                     records can still take their steps and be cancelled"
                        .into(),
                )
            }
            Some(version) if !self.is_new_version && before.standing == after.standing => {
                self.notes.push(format!(
                    "it stays at version {version}; consent and proposals stay valid"
                ));
            }
            _ => {}
        }
    }
}

fn compile(set: &SetRecordType) -> Option<(Name, RecordType)> {
    Some((
        set.name.clone(),
        RecordType { standing: set.standing.unwrap_or_default(), ..set.compile().ok()? },
    ))
}
