//! Refuses a type in which the pointer to a party is written like the name of a field in a query.
//! `/buyer.name` finds nothing in a record, so the buyer would silently be no holder.
//!
//! This is a check on arrival only. A type may keep the pointers that it has, because a holder's
//! pointer cannot be removed.

use std::collections::BTreeSet;

use minidlt_cel::Shape;

use super::{Transaction, schema::shape_of};
use crate::{
    governance::ChangeRefused,
    registry::{KeyRules, Policy, Registry, pointer_steps},
    schema::{MAX_COMPILE_COST, SchemaError},
};
use minidlt_core::quotation::quote;

impl Transaction {
    pub(super) fn check_pointers(&self, registry: &Registry) -> Result<(), ChangeRefused> {
        let mut looks = 0;
        for set in self.types_set() {
            let mut pointers = party_pointers(set.policy.as_ref(), set.keyed.as_ref());
            if let Some(now) = registry.record_types.get(&set.name) {
                pointers = &pointers - &party_pointers(now.policy.as_ref(), now.keyed.as_ref());
            }

            // A single name has only one reading.
            pointers.retain(|pointer| pointer.contains('.') || pointer_steps(pointer).count() > 1);
            if pointers.is_empty() {
                continue;
            }

            let shape = shape_of(set);
            looks += shape.compile_cost();
            if looks > MAX_COMPILE_COST {
                return Err(SchemaError::TooCostly.into());
            }
            if let Some(pointer) = pointers.into_iter().find(|it| is_misread(it, &shape)) {
                let reason = format!(
                    "it has no field at {}; a pointer has a slash before each name, as in \
                     /buyer/name, and enters a list only by a position, as in /buyers/0/name",
                    quote(pointer)
                );
                return Err(SchemaError::Invalid(reason).into());
            }
        }
        Ok(())
    }
}

/// Returns the pointers of a type's policies and holders.
fn party_pointers<'a>(
    policy: Option<&'a Policy>,
    keyed: Option<&'a KeyRules>,
) -> BTreeSet<&'a str> {
    let mut pointers = BTreeSet::new();
    for policy in policy.into_iter().chain(keyed.into_iter().flat_map(KeyRules::policies)) {
        pointers.extend(policy.pointers());
    }
    if let Some(privacy) = keyed.and_then(|rules| rules.private.as_ref()) {
        pointers.extend(privacy.pointers());
    }
    pointers
}

/// Returns whether the schema has a field where a query would look, but not where the pointer leads.
fn is_misread(pointer: &str, shape: &Shape) -> bool {
    let as_in_queries = pointer.split(['/', '.']).skip(1);
    !shape.declares_pointer(pointer_steps(pointer)) && shape.declares(as_in_queries)
}
