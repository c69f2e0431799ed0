//! The signatures that all public edits of a transaction need.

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

/// What the edits of a transaction need, by the types as they were when this was made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Consent {
    pub demands: BTreeSet<Demand>,
    /// The revisions of the types, and of what their moves depend on.
    revisions: Vec<Option<u64>>,
    version: RulesVersion,
}

impl Consent {
    /// Checks edits against their types, which must be there.
    pub fn of(
        edits: &[Edit],
        sizes: &Edits,
        author: &Name,
        registry: &Registry,
    ) -> Result<Self, EditRefused> {
        Self::of_plan(
            &Plan::new(edits.to_vec(), author, registry)?,
            sizes,
            author,
            registry,
            |_, _| Ok(()),
        )
    }

    /// The same. `each` gets the position and the derivation of each edit, up to the first refused
    /// one.
    pub(super) fn of_plan<'a>(
        plan: &'a Plan,
        sizes: &Edits,
        author: &'a Name,
        registry: &'a Registry,
        mut each: impl FnMut(usize, &Derivation<'a>) -> Result<(), EditRefusal>,
    ) -> Result<Self, EditRefused> {
        let mut demands = BTreeSet::new();
        let mut ids = BTreeSet::new();
        for (at, (edit, id)) in plan.edits().enumerate() {
            let derivation =
                Derivation::new(edit, id, author, registry).map_err(|error| error.of(at, id))?;
            each(at, &derivation).map_err(|error| error.of(at, id))?;
            demands.extend(derivation.signatures().map_err(|error| error.of(at, id))?);
            if demands.len() > MAX_DEMANDS {
                return Err(EditRefused::TooMany(
                    "its records need the consent of too many different parties",
                ));
            }
            // Keys differ most often, so they are compared first.
            if !ids.insert((&id.key, id)) {
                return Err(EditRefusal::Repeated.of(at, id));
            }
        }
        Ok(Self {
            demands,
            revisions: revisions(sizes, registry).collect(),
            version: registry.rules,
        })
    }

    /// Whether the types and the rules are still the same.
    pub fn holds_for(&self, sizes: &Edits, registry: &Registry) -> bool {
        self.version == registry.rules
            && self.revisions.iter().copied().eq(revisions(sizes, registry))
    }
}

fn revisions(sizes: &Edits, registry: &Registry) -> impl Iterator<Item = Option<u64>> {
    sizes.types().map(|name| {
        let found = registry.record_types.get(name)?;
        // Revisions only rise and entries stay, so any change raises the sum.
        let books = registry.books_moved_by(name, found.terms).into_iter();
        let books = books.filter_map(|book| registry.books.get(book)).map(|book| book.revision);
        let members = registry.organisations.values().take_while(|_| !found.moves().is_empty());
        Some(
            found.revision
                + found.terms
                + books.chain(members.map(|one| one.revision + 1)).sum::<u64>(),
        )
    })
}
