//! Decides where an organisation must say that a record is meant to be public.
//!
//! Only what its own users have signed counts, as authors or endorsers. Its nodes endorse whatever
//! they receive, so counting those would let any member change another's default.

use std::collections::BTreeSet;

use crate::{
    private::PrivateRecord,
    registry::Registry,
    transaction::Transaction,
    types::{Identity, Name},
};

/// The types in which users of one organisation have signed private records. `None` stands for
/// records without a type.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SignedTypes(pub BTreeSet<Option<Name>>);

impl SignedTypes {
    /// Adds what users of `organisation` have signed with a transaction or a proposal.
    pub fn add(&mut self, transaction: &Transaction, organisation: &Name, registry: &Registry) {
        let records = transaction.private_records();
        for (signer, record_type) in private_signatures(records, transaction.signed_by(), registry)
        {
            if signer == organisation {
                self.0.insert(record_type.cloned());
            }
        }
    }

    /// Returns whether a public record of this type, or without one, needs the option `public-only`.
    pub fn require_public_only(&self, record_type: Option<&Name>, registry: &Registry) -> bool {
        let is_private = |name: &Name| registry.privacy(name).is_some();
        match record_type {
            Some(name) => is_private(name) || self.0.contains(&Some(name.clone())),
            // The user may have forgotten any type.
            None => !self.0.is_empty() || registry.record_types.keys().any(is_private),
        }
    }
}

/// Returns each organisation that has a user among the signers of some private records, with each
/// type of these records.
pub fn private_signatures<'a>(
    records: &'a [PrivateRecord],
    signers: impl IntoIterator<Item = &'a Identity>,
    registry: &Registry,
) -> BTreeSet<(&'a Name, Option<&'a Name>)> {
    let mut signatures = BTreeSet::new();
    if records.is_empty() {
        return signatures;
    }

    for signer in signers {
        if registry.users.contains_key(signer) {
            let types = records.iter().map(|record| record.record_type.as_ref());
            signatures.extend(types.map(|record_type| (&signer.organisation, record_type)));
        }
    }
    signatures
}
