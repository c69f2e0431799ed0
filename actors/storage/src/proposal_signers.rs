//! Counts who has signed private records of which type in proposals. Each listing of the record
//! types asks for that, and a node may have a hundred thousand proposals.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    comparison::SignedTypes,
    registry::Registry,
    transaction::Transaction,
    types::{Identity, Name},
};

/// A signer, and the type of a private record, if that has one.
type Signing = (Identity, Option<Name>);

/// The number of proposals with each signing.
#[derive(Debug, Default)]
pub struct PrivateSigners(BTreeMap<Signing, usize>);

impl PrivateSigners {
    pub fn add(&mut self, transaction: &Transaction) {
        for signing in signings(transaction) {
            *self.0.entry(signing).or_default() += 1;
        }
    }

    pub fn remove(&mut self, transaction: &Transaction) {
        for signing in signings(transaction) {
            let Some(count) = self.0.get_mut(&signing) else { continue };
            *count -= 1;
            if *count == 0 {
                self.0.remove(&signing);
            }
        }
    }

    /// Only users count, as in [`SignedTypes::add`].
    pub fn signed_types(&self, organisation: &Name, registry: &Registry) -> SignedTypes {
        let mut signed = SignedTypes::default();
        for (signer, record_type) in self.0.keys() {
            if signer.organisation == *organisation && registry.users.contains_key(signer) {
                signed.0.insert(record_type.clone());
            }
        }
        signed
    }
}

fn signings(transaction: &Transaction) -> BTreeSet<Signing> {
    let records = transaction.private_records().iter();
    let types: BTreeSet<_> = records.map(|record| &record.record_type).collect();

    let mut signings = BTreeSet::new();
    for record_type in types {
        for signer in transaction.signed_by() {
            signings.insert((signer.clone(), record_type.clone()));
        }
    }
    signings
}
