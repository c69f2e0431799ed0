//! Derives the transfers of each edit of a transaction, and turns them into the ordered movements
//! that the journal posts. Execution, keepers and clients that follow the ledger share this code.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    moves::Moves,
    order::Side,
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
    /// Derives the transfers of an edit. `links` are those of the record before and after the edit.
    /// A private record has none.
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

    /// Derives the transfers of an edit from the record's moves and links before and after it. Of
    /// the registry, this needs only the books.
    pub fn between(
        [mut before, mut after]: [Moves; 2],
        (index, edit): (usize, &Edit),
        (id, rules): (&RecordId, &KeyRules),
        [old_links, new_links]: &[Vec<RecordId>; 2],
        registry: &Registry,
    ) -> Result<Self, EditRefusal> {
        // If the record had no links, no name can change its link.
        let written_names =
            if old_links.is_empty() { Vec::new() } else { asset_names(&before, &after) };
        if rules.private.is_none() {
            before.resolve_assets(id, old_links, registry)?;
            after.resolve_assets(id, new_links, registry)?;
        }
        check_names_keep_assets(&written_names, &before, &after)?;

        let mut transfers = after.since(&before)?;
        for transfer in &mut transfers {
            transfer.defer(registry);
        }

        let revision = edit.replaces.unwrap_or(0).saturating_add(1);
        Ok(Self { index, record: id.clone(), revision, transfers })
    }

    /// Returns the book and the name of each asset that is a record, and of which the edit issues
    /// more.
    pub fn issued_records(&self, registry: &Registry) -> impl Iterator<Item = (&Name, &String)> {
        self.transfers_of_records(registry)
            .filter(|transfer| transfer.is_issue())
            .map(|issue| (&issue.book, &issue.asset))
    }

    /// Returns what the edit's [issued records](Self::issued_records) are made of: the other
    /// records that it pays or consumes. An edit that issues no record has no inputs.
    pub fn inputs(&self, registry: &Registry) -> impl Iterator<Item = (&Name, &String)> {
        let outputs: BTreeSet<_> = self.issued_records(registry).collect();

        self.transfers_of_records(registry)
            .filter(|transfer| transfer.from.is_some())
            .map(|payment| (&payment.book, &payment.asset))
            .filter(move |asset| !outputs.is_empty() && !outputs.contains(asset))
    }

    /// Returns the transfers that post a positive amount in a book whose assets are records.
    fn transfers_of_records(&self, registry: &Registry) -> impl Iterator<Item = &Transfer> {
        self.transfers.iter().filter(move |transfer| {
            transfer.amount > Decimal::ZERO
                && registry.books.get(&transfer.book).is_some_and(|book| book.assets.is_some())
        })
    }

    fn movement(&self, side: &Side<'_>, transaction: Hash) -> Movement {
        let RecordId { record_type, key, owner } = self.record.clone();
        Movement {
            record_type,
            key,
            owner,
            revision: self.revision,
            transaction,
            counterparty: side.counterparty.cloned(),
            amount: side.change.balance,
            reserved: side.change.reserved,
            date: side.transfer.date,
            forced: side.transfer.forced,
        }
    }
}

fn asset_names(before: &Moves, after: &Moves) -> Vec<String> {
    before.transfers.iter().chain(&after.transfers).map(|transfer| transfer.asset.clone()).collect()
}

/// Checks that each name means one asset throughout an edit. `written_names` are the
/// [`asset_names`] from before the assets were resolved.
///
/// Consent compares assets as they are written, so a name that changed its link would move amounts
/// unsigned.
fn check_names_keep_assets(
    written_names: &[String],
    before: &Moves,
    after: &Moves,
) -> Result<(), EditRefusal> {
    let transfers = before.transfers.iter().chain(&after.transfers);

    let mut asset_by_name = BTreeMap::new();
    for (name, Transfer { book, asset, .. }) in written_names.iter().zip(transfers) {
        let previous = asset_by_name.insert((book, name), asset);
        if previous.is_some_and(|previous| previous != asset) {
            return Err(EditRefusal::UnclearAsset(name.clone()));
        }
    }
    Ok(())
}

/// Returns the movements of a transaction in the order of posting, each with its balance and its
/// edit. `rules` are those of the transaction's block.
pub fn ordered_movements(
    rules: RulesVersion,
    transaction: Hash,
    records: &[RecordTransfers],
) -> impl Iterator<Item = (BalanceId, Movement, &RecordTransfers)> {
    let mut sides = Vec::with_capacity(2 * records.len());
    for edit in records {
        for transfer in &edit.transfers {
            sides.extend(transfer.posted_sides(rules).map(|side| (side, edit)));
        }
    }
    // The sort must be stable: the order of movements is hashed into postings.
    sides.sort_by_key(|(side, _)| side.turn);

    sides.into_iter().map(move |(side, edit)| {
        let movement = edit.movement(&side, transaction);
        (side.id, movement, edit)
    })
}

/// Finds a record whose issue is spent on its own inputs, through other records of the transaction.
/// Credits come first, so such a cycle could state any amount.
///
/// Returns the first edit that is in a cycle, or whose inputs come from one.
pub fn made_of_itself<'a>(
    records: &'a [RecordTransfers],
    registry: &Registry,
) -> Option<&'a RecordTransfers> {
    // Edits are known by their index in `records`.
    let mut issuer_of = BTreeMap::new();
    for (index, edit) in records.iter().enumerate() {
        for asset in edit.issued_records(registry) {
            issuer_of.insert(asset, index);
        }
    }

    let mut suppliers_of = BTreeMap::new();
    for &issuer in issuer_of.values() {
        let suppliers = records[issuer]
            .inputs(registry)
            .filter_map(|asset| issuer_of.get(&asset).copied())
            .filter(|supplier| *supplier != issuer)
            .collect();
        suppliers_of.insert(issuer, suppliers);
    }

    first_dependent_on_cycle(suppliers_of).map(|index| &records[index])
}

/// Sorts edits topologically, each after its suppliers, and returns the first that is left over.
fn first_dependent_on_cycle(mut suppliers_of: BTreeMap<usize, BTreeSet<usize>>) -> Option<usize> {
    let mut consumers_of = BTreeMap::<usize, Vec<usize>>::new();
    let mut ready = Vec::new();
    for (&edit, suppliers) in &suppliers_of {
        if suppliers.is_empty() {
            ready.push(edit);
        }
        for &supplier in suppliers {
            consumers_of.entry(supplier).or_default().push(edit);
        }
    }

    while let Some(supplier) = ready.pop() {
        for consumer in consumers_of.remove(&supplier).unwrap_or_default() {
            let Some(suppliers) = suppliers_of.get_mut(&consumer) else { continue };
            suppliers.remove(&supplier);
            if suppliers.is_empty() {
                ready.push(consumer);
            }
        }
    }

    suppliers_of.into_iter().find(|(_, suppliers)| !suppliers.is_empty()).map(|(edit, _)| edit)
}
