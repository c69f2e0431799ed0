//! Collects what all public edits of a transaction demand. Validation makes a [`Consent`], and the
//! transaction keeps it for the check of its endorsements.
//!
//! This is not the [`RecordConsent`](crate::keyed::RecordConsent) of a revision, which lists the
//! parties that have already agreed to one record.

use std::collections::BTreeSet;

use super::{demand::Demand, derivation::Derivation, plan::Plan};
use crate::{
    keyed::{Edit, EditRefusal, EditRefused, Edits},
    registry::Registry,
};
use minidlt_core::types::{Name, RulesVersion};

/// Limit: most different policies that one transaction with keyed records must meet. A policy
/// counts once for each set of organisations that the records name.
pub const MAX_DEMANDS: usize = 256;

/// The policies that the edits of a transaction must meet, by the definitions at one time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Consent {
    pub demands: BTreeSet<Demand>,
    /// The [`revision_sum`] of each edited type at that time.
    revision_sums: Vec<Option<u64>>,
    rules_version: RulesVersion,
}

impl Consent {
    /// Checks edits against their types, which must exist, and collects their demands.
    pub fn of(
        edits: &[Edit],
        sizes: &Edits,
        author: &Name,
        registry: &Registry,
    ) -> Result<Self, EditRefused> {
        let plan = Plan::new(edits.to_vec(), author, registry)?;
        Self::of_plan(&plan, sizes, author, registry, |_, _| Ok(()))
    }

    /// Collects the demands of a plan's edits. `visit` gets the position and the derivation of each
    /// edit, up to the first refused one, so that the caller need not derive it again.
    pub(super) fn of_plan<'a>(
        plan: &'a Plan,
        sizes: &Edits,
        author: &'a Name,
        registry: &'a Registry,
        mut visit: impl FnMut(usize, &Derivation<'a>) -> Result<(), EditRefusal>,
    ) -> Result<Self, EditRefused> {
        let mut demands = BTreeSet::new();
        let mut records = BTreeSet::new();
        for (position, (edit, id)) in plan.edits().enumerate() {
            let refuse = |cause: EditRefusal| cause.of(position, id);
            let derivation = Derivation::new(edit, id, author, registry).map_err(refuse)?;
            visit(position, &derivation).map_err(refuse)?;

            demands.extend(derivation.signatures().map_err(refuse)?);
            if demands.len() > MAX_DEMANDS {
                return Err(EditRefused::TooMany(
                    "its records need the consent of too many different parties",
                ));
            }

            // Keys differ most often, so they are compared first.
            if !records.insert((&id.key, id)) {
                return Err(refuse(EditRefusal::Repeated));
            }
        }

        let revision_sums = sizes.types().map(|name| revision_sum(name, registry)).collect();
        Ok(Self { demands, revision_sums, rules_version: registry.rules })
    }

    /// Returns whether the rules and the definitions behind the demands are still the same.
    pub fn holds_for(&self, sizes: &Edits, registry: &Registry) -> bool {
        let current_sums = sizes.types().map(|name| revision_sum(name, registry));
        self.rules_version == registry.rules && self.revision_sums.iter().copied().eq(current_sums)
    }
}

/// Sums the revisions of a type and of what its moves depend on: their books, and all
/// organisations. Revisions only rise and entries stay, so any change raises the sum.
fn revision_sum(type_name: &Name, registry: &Registry) -> Option<u64> {
    let record_type = registry.record_types.get(type_name)?;
    let type_version = record_type.terms;
    let mut sum = record_type.revision + type_version;

    for book_name in registry.books_moved_by(type_name, type_version) {
        if let Some(book) = registry.books.get(book_name) {
            sum += book.revision;
        }
    }

    if !record_type.moves().is_empty() {
        for organisation in registry.organisations.values() {
            // A new organisation must raise the sum, too.
            sum += organisation.revision + 1;
        }
    }
    Some(sum)
}
