//! Gathers what the transactions of one block add to tallies, and writes it at the end.

use std::collections::BTreeMap;

use super::{Account, Excerpt, Place, Posting, PostingDigest, excerpt::Parties};
use crate::{keyed::Moment, private::PrivateRecord, registry::Registry, transaction::Transaction};
use minidlt_core::{codec, merkle, types::Name};
use minidlt_state::{StateError, StateReader, Writes};

pub struct Journal<'a> {
    /// The one before the block, by which its records were checked.
    registry: &'a Registry,
    parties: BTreeMap<&'a Name, Parties<'a>>,
    postings: BTreeMap<Account, (PostingDigest, Vec<Place>)>,
}

impl<'a> Journal<'a> {
    pub fn new(registry: &'a Registry) -> Self {
        Self { registry, parties: BTreeMap::new(), postings: BTreeMap::new() }
    }

    /// Counts a transaction that has taken effect.
    pub fn add(&mut self, transaction: &Transaction, position: u32) -> Result<(), StateError> {
        if transaction.private_records().iter().any(PrivateRecord::is_secret) {
            return Ok(());
        }
        let registry = self.registry;
        let types = transaction.effect.kind().record_types().into_iter();
        let types = types.filter_map(|name| registry.record_types.get_key_value(name));
        let mut types = types.filter(|(_, found)| found.tally_since.is_some()).peekable();
        if types.peek().is_none() {
            return Ok(());
        }
        let body = transaction.body().map_err(|error| StateError(error.to_string()))?;
        for (name, found) in types {
            let parties =
                self.parties.entry(name).or_insert_with(|| Parties::of((name, found), registry));
            // Parties with the same records share an excerpt.
            let mut leaves = BTreeMap::new();
            for (organisation, records) in parties.concerned(&body) {
                let leaf = leaves.entry(records.clone()).or_insert_with(|| {
                    let excerpt = Excerpt::new(
                        transaction.id,
                        (&body, &transaction.endorsements),
                        name,
                        &records,
                    );
                    merkle::leaf_hash(&codec::encode(&excerpt))
                });
                let account = Account { record_type: name.clone(), organisation };
                let (digest, places) = self.postings.entry(account).or_default();
                digest.add(leaf);
                places.push(Place(position, records));
            }
        }
        Ok(())
    }

    pub fn write(
        self,
        reader: &(impl StateReader + ?Sized),
        Moment { created, height }: Moment,
        writes: &mut Writes,
    ) -> Result<(), StateError> {
        self.postings.into_iter().try_for_each(|(account, (digest, places))| {
            account.post(
                reader,
                (Posting { height, created, digest: digest.finish(), balance: None }, &places),
                writes,
            )
        })
    }
}
