//! Decides which moves a new content may state. `edits::signers` calls these checks, and
//! `private_keyed` those of a private record. None reads a balance: that is left to `cover`.

use std::collections::BTreeSet;

use super::{
    line::{find, list_items, meets_condition, read_name},
    moves::{Moves, referenced_type},
    transfer::Transfer,
};
use crate::{
    keyed::{BookRefusal, EditRefusal, RecordId, in_place, keyed_type, references},
    registry::{KeyRules, Move, RecordType, Registry, organisation_of, pointer_steps, points_into},
};
use minidlt_core::{codec::Json, content::Content, types::Name};

/// Checks that each account of the transfers belongs to a member.
pub fn check_members(
    transfers: &[Transfer],
    is_member: impl Fn(&Name) -> bool,
) -> Result<(), EditRefusal> {
    for account in transfers.iter().flat_map(Transfer::accounts) {
        if !organisation_of(account).is_some_and(|name| is_member(&name)) {
            return Err(EditRefusal::NotAMember(account.into()));
        }
    }
    Ok(())
}

/// Checks the fields, assets and amounts of the moves that a record's new content states.
pub fn check_moves(
    moves: &Moves,
    (id, content): (&RecordId, &Content),
    rules: &KeyRules,
    registry: &Registry,
) -> Result<(), EditRefusal> {
    check_missing_fields(moves, rules)?;
    check_controls_stand_alone(&moves.transfers)?;

    let references =
        if rules.references.is_empty() { BTreeSet::new() } else { references(rules, content)? };
    let targets: BTreeSet<_> =
        references.iter().map(|(_, target_type, name)| (*target_type, name)).collect();

    for transfer in &moves.transfers {
        // Only a name that stands in a reference keeps its link, and so means the same asset in
        // later revisions.
        if let Some(asset_type) = referenced_type(transfer, id, registry)
            && !targets.contains(&(asset_type, &transfer.asset))
        {
            return Err(EditRefusal::UnclearAsset(transfer.asset.clone()));
        }
        check_amount(transfer, registry)?;
    }
    Ok(())
}

/// Refuses a missing field, unless a step sets it or its list.
fn check_missing_fields(moves: &Moves, rules: &KeyRules) -> Result<(), EditRefusal> {
    for (pointer, list) in &moves.missing {
        let step_sets_list = list.as_ref().is_some_and(|list| is_set_by_step(list, rules));
        if !step_sets_list && !is_set_by_step(pointer, rules) {
            return Err(EditRefusal::MoveField(pointer.clone()));
        }
    }
    Ok(())
}

fn is_set_by_step(pointer: &str, rules: &KeyRules) -> bool {
    rules.steps().flat_map(|step| &step.fields).any(|field| points_into(pointer, field))
}

/// Refuses a record that has both controls and payments. A payer's consent or a closed date would
/// make its controls permanent.
fn check_controls_stand_alone(transfers: &[Transfer]) -> Result<(), EditRefusal> {
    let has_control = transfers.iter().any(|transfer| transfer.control().is_some());
    let has_payment = transfers.iter().any(|transfer| transfer.control().is_none());

    if has_control && has_payment {
        return Err(BookRefusal::ControlWithPayment.into());
    }
    Ok(())
}

/// Checks that a transfer's book can hold its amount.
fn check_amount(transfer: &Transfer, registry: &Registry) -> Result<(), EditRefusal> {
    let Some(book) = registry.books.get(&transfer.book) else {
        return Err(EditRefusal::Overflow(transfer.book.clone()));
    };
    if book.holds(transfer.amount) {
        return Ok(());
    }

    if transfer.amount.places() > book.decimals {
        return Err(EditRefusal::Decimals {
            amount: transfer.amount.to_string(),
            book: transfer.book.clone(),
            limit: book.decimals,
        });
    }
    Err(EditRefusal::Overflow(transfer.book.clone()))
}

/// Refuses an item of a list that would wrongly inherit the record's amount. An item may inherit it
/// only where items have no amounts. Otherwise the record's amount is their total.
pub fn check_lines(record_type: &RecordType, content: &Content) -> Result<(), EditRefusal> {
    for definition in record_type.moves() {
        let Some(each) = &definition.each else { continue };
        let record = in_place(content)?;
        if !definition.amount.starts_with('/') || !has_amount(definition, record) {
            continue;
        }

        let items = list_items(record, each)?;
        let Some(empty) = items.iter().position(|item| inherits_amount(definition, *item)) else {
            continue;
        };

        let amount_path = pointer_steps(each).chain(pointer_steps(&definition.amount));
        let items_have_amounts = items.iter().any(|item| has_amount(definition, *item))
            || record_type.schema.shape().declares(amount_path);
        if items_have_amounts {
            return Err(EditRefusal::MoveField(format!("{each}/{empty}{}", definition.amount)));
        }
    }
    Ok(())
}

/// Refuses an item of a list that names another account or asset than its record, in a field that
/// the schema does not give to items. Checks, lists and the named payee would see only the record's.
/// An item may pay a sub-account of the record's payee, who still gets what the record says.
pub(crate) fn check_line_overrides(
    record_type: &RecordType,
    content: &Content,
) -> Result<(), EditRefusal> {
    let record = in_place(content)?;
    for definition in record_type.moves() {
        let Some(each) = &definition.each else { continue };
        let items = list_items(record, each)?;

        for pointer in name_pointers(definition) {
            let Some(stated) = find(record, pointer).and_then(read_name) else { continue };
            let path = pointer_steps(each).chain(pointer_steps(pointer));
            if record_type.schema.shape().declares(path) {
                continue;
            }

            let is_payee = definition.to.as_ref() == Some(pointer);
            let sub_accounts = format!("{stated}/");
            let overrides = |item: &Json<'_>| {
                let Some(own) = find(*item, pointer).and_then(read_name) else { return false };
                let pays_sub_account = is_payee && own.starts_with(&sub_accounts);
                own != stated && !pays_sub_account
            };
            if let Some(position) = items.iter().position(overrides) {
                let line = format!("{each}/{position}");
                return Err(BookRefusal::LineOverride { line, pointer: pointer.clone() }.into());
            }
        }
    }
    Ok(())
}

/// Returns the pointers by which a move finds its accounts and its asset.
fn name_pointers(definition: &Move) -> impl Iterator<Item = &String> {
    let sources = [&definition.from, &definition.to, &definition.asset].into_iter().flatten();
    sources.filter(|source| source.starts_with('/'))
}

fn has_amount(definition: &Move, subject: Json<'_>) -> bool {
    find(subject, &definition.amount).is_some()
}

fn inherits_amount(definition: &Move, item: Json<'_>) -> bool {
    !has_amount(definition, item) && meets_condition(definition, item) != Ok(false)
}

impl Moves {
    /// Checks that the moves of the private record `id` name only accounts of its holders. The
    /// record has no links, so an asset that is another record must have its whole name.
    pub fn check_private(
        &self,
        id: &RecordId,
        holders: &[Name],
        registry: &Registry,
    ) -> Result<(), EditRefusal> {
        for transfer in &self.transfers {
            for account in transfer.accounts() {
                if !organisation_of(account).is_some_and(|name| holders.contains(&name)) {
                    return Err(EditRefusal::NotAHolder(account.into()));
                }
            }

            let Some(asset_type) = referenced_type(transfer, id, registry) else { continue };
            let needs_owner =
                keyed_type(asset_type, registry).is_ok_and(|(_, rules)| !rules.common);
            if needs_owner && !transfer.asset.contains('@') {
                return Err(EditRefusal::UnclearAsset(transfer.asset.clone()));
            }
        }
        Ok(())
    }
}
