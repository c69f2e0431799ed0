//! Which moves a new content may state.

use std::collections::BTreeSet;

use super::{
    line::{applies, find, items},
    moves::{Moves, referenced_type},
    transfer::Transfer,
};
use crate::{
    keyed::{BookRefusal, EditRefusal, RecordId, in_place, references},
    registry::{KeyRules, RecordType, Registry, organisation_of, pointer_steps, points_into},
};
use minidlt_core::{codec::Json, content::Content, types::Name};

pub fn check_members(
    transfers: &[Transfer],
    is_member: impl Fn(&Name) -> bool,
) -> Result<(), EditRefusal> {
    let mut accounts = transfers.iter().flat_map(Transfer::accounts);
    let stranger =
        accounts.find(|account| organisation_of(account).is_none_or(|name| !is_member(&name)));
    stranger.map_or(Ok(()), |account| Err(EditRefusal::NotAMember(account.into())))
}

pub fn check_moves(
    moves: &Moves,
    (id, content): (&RecordId, &Content),
    rules: &KeyRules,
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let comes_later = |pointer: &String| {
        rules.steps().flat_map(|step| &step.fields).any(|field| points_into(pointer, field))
    };
    if let Some((pointer, _)) =
        moves.missing.iter().find(|(pointer, each)| !each.iter().chain([pointer]).any(comes_later))
    {
        return Err(EditRefusal::MoveField(pointer.clone()));
    }
    // A payer's consent or a closed date would make a control permanent.
    let controls = moves.transfers.iter().filter(|transfer| transfer.control().is_some()).count();
    if (1..moves.transfers.len()).contains(&controls) {
        return Err(BookRefusal::ControlWithPayment.into());
    }
    // Only a name that stands in a reference keeps its link, and so means the same asset in later
    // revisions.
    let named =
        if rules.references.is_empty() { BTreeSet::new() } else { references(rules, content)? };
    let named: BTreeSet<_> = named.iter().map(|(_, target, name)| (*target, name)).collect();
    for transfer @ Transfer { book, asset, amount, .. } in &moves.transfers {
        if referenced_type(transfer, id, registry)
            .is_some_and(|assets| !named.contains(&(assets, asset)))
        {
            return Err(EditRefusal::UnclearAsset(asset.clone()));
        }
        match registry.books.get(book) {
            Some(found) if found.holds(*amount) => {}
            Some(found) if amount.places() > found.decimals => {
                return Err(EditRefusal::Decimals {
                    amount: amount.to_string(),
                    book: book.clone(),
                    limit: found.decimals,
                });
            }
            _ => return Err(EditRefusal::Overflow(book.clone())),
        }
    }
    Ok(())
}

/// A line takes the record's amount only where lines have none of their own. Otherwise that is
/// their total.
pub fn check_lines(of: &RecordType, content: &Content) -> Result<(), EditRefusal> {
    for (one, each) in of.moves().iter().filter_map(|one| Some((one, one.each.as_ref()?))) {
        let record = in_place(content)?;
        if !one.amount.starts_with('/') || find(record, &one.amount).is_none() {
            continue;
        }
        let lines = items(record, each)?;
        let has_amount = |line: &Json<'_>| find(*line, &one.amount).is_some();
        let is_declared =
            || of.schema.shape().declares(pointer_steps(each).chain(pointer_steps(&one.amount)));
        if let Some(empty) =
            lines.iter().position(|line| !has_amount(line) && applies(one, *line) != Ok(false))
            && (lines.iter().any(has_amount) || is_declared())
        {
            return Err(EditRefusal::MoveField(format!("{each}/{empty}{}", one.amount)));
        }
    }
    Ok(())
}
