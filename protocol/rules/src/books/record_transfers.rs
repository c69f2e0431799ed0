//! What the edits of one transaction move, and the movements that follow from that.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    moves::Moves,
    table::{BalanceId, Movement},
    transfer::Transfer,
};
use crate::{
    keyed::{Edit, EditRefusal, EditVersions, RecordId},
    registry::{KeyRules, Registry},
};
use minidlt_core::{
    decimal::Decimal,
    types::{Hash, Name, RulesVersion},
};

/// What one edit moved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RecordTransfers {
    /// The position of the edit in its transaction, from 0.
    pub index: usize,
    pub record: RecordId,
    /// The revision that it made.
    pub revision: u64,
    pub transfers: Vec<Transfer>,
}

impl RecordTransfers {
    /// The assets that are records, and of which it issues more. Each comes with its book.
    pub fn issued_records(&self, registry: &Registry) -> impl Iterator<Item = (&Name, &String)> {
        self.of_records(registry)
            .filter(|transfer| transfer.is_issue())
            .map(|issue| (&issue.book, &issue.asset))
    }

    /// If it issues such an asset: the others that it pays or consumes.
    pub fn inputs(&self, registry: &Registry) -> impl Iterator<Item = (&Name, &String)> {
        let issued: BTreeSet<_> = self.issued_records(registry).collect();
        let payments = self.of_records(registry).filter(|transfer| transfer.from.is_some());
        let assets = payments.map(|payment| (&payment.book, &payment.asset));
        assets.filter(move |asset| !issued.is_empty() && !issued.contains(asset))
    }

    fn of_records(&self, registry: &Registry) -> impl Iterator<Item = &Transfer> {
        let has_records =
            |book: &Name| registry.books.get(book).is_some_and(|book| book.assets.is_some());
        self.transfers
            .iter()
            .filter(move |transfer| transfer.amount > Decimal::ZERO && has_records(&transfer.book))
    }

    /// The links are those of the record before and after the edit. A private one has none.
    pub fn of(
        (index, edit): (usize, &Edit),
        (id, rules): (&RecordId, &KeyRules),
        links: &[Vec<RecordId>; 2],
        registry: &Registry,
    ) -> Result<Self, EditRefusal> {
        let moves = match EditVersions::of(edit, registry) {
            Ok(versions) => versions.moves(id, edit)?,
            // A client's registry may have only the books.
            Err(_) => Moves::around(rules, id, edit)?,
        };
        Self::between(moves, (index, edit), (id, rules), links, registry)
    }

    /// The same for the moves before and after the edit. Of the registry, it needs only the books.
    pub fn between(
        [before, after]: [Moves; 2],
        (index, edit): (usize, &Edit),
        (id, rules): (&RecordId, &KeyRules),
        [old, new]: &[Vec<RecordId>; 2],
        registry: &Registry,
    ) -> Result<Self, EditRefusal> {
        let written =
            before.transfers.iter().chain(&after.transfers).take_while(|_| !old.is_empty());
        let written: Vec<String> = written.map(|it| it.asset.clone()).collect();
        let (before, after) = match rules.private {
            None => (before.linked(id, old, registry)?, after.linked(id, new, registry)?),
            Some(_) => (before, after),
        };
        // Consent compares assets as they are written, so a name that changed its link would move
        // amounts unsigned.
        let mut meanings = BTreeMap::new();
        for (name, Transfer { book, asset, .. }) in
            written.iter().zip(before.transfers.iter().chain(&after.transfers))
        {
            if meanings.insert((book, name), asset).is_some_and(|earlier| earlier != asset) {
                return Err(EditRefusal::UnclearAsset(name.clone()));
            }
        }
        let mut transfers = after.since(&before)?;
        transfers.iter_mut().for_each(|transfer| transfer.defer(registry));
        Ok(Self {
            index,
            record: id.clone(),
            revision: edit.replaces.unwrap_or(0).saturating_add(1),
            transfers,
        })
    }
}

/// The [movements](movements_under) of version 4 of the rules.
pub fn movements(
    transaction: Hash,
    records: &[RecordTransfers],
) -> impl Iterator<Item = (BalanceId, Movement, &RecordTransfers)> {
    movements_under(RulesVersion::FOURTH, transaction, records)
}

/// What a transaction does to each balance, in order. `rules` are those of its block.
pub fn movements_under(
    rules: RulesVersion,
    transaction: Hash,
    records: &[RecordTransfers],
) -> impl Iterator<Item = (BalanceId, Movement, &RecordTransfers)> {
    let mut sides = Vec::with_capacity(2 * records.len());
    for of in records {
        sides.extend(
            of.transfers
                .iter()
                .flat_map(|transfer| transfer.posted_sides(rules))
                .map(|side| (side, of)),
        );
    }
    sides.sort_by_key(|(side, _)| side.turn);
    sides.into_iter().map(move |(side, of)| {
        let RecordId { record_type, key, owner } = of.record.clone();
        let movement = Movement {
            record_type,
            key,
            owner,
            revision: of.revision,
            transaction,
            counterparty: side.counterparty.cloned(),
            amount: side.change.balance,
            reserved: side.change.reserved,
            #[cfg(feature = "unstable-types")]
            date: side.transfer.date,
            #[cfg(feature = "unstable-types")]
            forced: side.transfer.forced,
        };
        (side.id, movement, of)
    })
}

/// A record whose issue is spent on its own inputs, through other records of the transaction.
/// Credits come first, so such a circle could state any amount.
pub fn made_of_itself<'a>(
    records: &'a [RecordTransfers],
    registry: &Registry,
) -> Option<&'a RecordTransfers> {
    let issuers: BTreeMap<_, usize> = records
        .iter()
        .enumerate()
        .flat_map(|(at, of)| of.issued_records(registry).map(move |asset| (asset, at)))
        .collect();
    let mut inputs = BTreeMap::new();
    let mut users = BTreeMap::<usize, Vec<usize>>::new();
    for &at in issuers.values() {
        let sources = records[at].inputs(registry).filter_map(|asset| issuers.get(&asset).copied());
        let sources: BTreeSet<_> = sources.filter(|source| *source != at).collect();
        sources.iter().for_each(|source| users.entry(*source).or_default().push(at));
        inputs.insert(at, sources);
    }
    let mut sound: Vec<_> =
        inputs.iter().filter(|(_, sources)| sources.is_empty()).map(|(at, _)| *at).collect();
    while let Some(source) = sound.pop() {
        for user in users.remove(&source).unwrap_or_default() {
            let is_last = inputs
                .get_mut(&user)
                .is_some_and(|sources| sources.remove(&source) && sources.is_empty());
            sound.extend(is_last.then_some(user));
        }
    }
    inputs.into_iter().find(|(_, sources)| !sources.is_empty()).map(|(at, _)| &records[at])
}
