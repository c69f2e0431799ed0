//! Lists the records that a run of steps or upgrades selects.

use minidlt_core::types::Name;
use minidlt_rules::{
    api::rows::{COMPARED_ROWS, Record},
    books::{Moves, Transfer},
    inventory::Gaps,
    keyed::RecordId,
    registry::{KeyRules, organisation_of},
};

use crate::{
    error::{Error, NOT_HERE, Reason, Result, RowError},
    host::{Host, escaped, for_each_page},
    sheet::Sheet,
};

/// Limit: most records of one run, which are in memory.
const MAX_RECORDS: usize = 200_000;
pub const KEEPER_REFUSAL: &str = "the keeper of its books refused it: an account has too little, \
                                  is frozen or would exceed its credit limit; ask its parties to \
                                  check theirs";

/// Returns what the node lacks.
pub async fn for_each_record<H: Host>(
    host: &H,
    sheet: &Sheet,
    conditions: &[String],
    mut each: impl FnMut(Record) -> Result<(), H::Error>,
) -> Result<Gaps, H::Error> {
    let mut path = format!("/v1/records/{}?limit={COMPARED_ROWS}", sheet.record_type);
    path.extend(conditions.iter().map(|condition| format!("&where={}", escaped(condition))));
    path += if sheet.is_private() { "&private=true" } else { "" };
    for_each_page(host, &path, |page| {
        page.records.ok_or(Error::Node("no list"))?.into_iter().try_for_each(&mut each)
    })
    .await
}

pub fn check_count<E>(selected: usize) -> Result<(), E> {
    let detail = || format!("more than {MAX_RECORDS} records are selected; add a condition");
    if selected > MAX_RECORDS { Err(Error::refused("bad-request", detail())) } else { Ok(()) }
}

/// A user who names one record must learn why it is left out.
pub fn selects_key(conditions: &[String], rules: &KeyRules) -> bool {
    let is_selected =
        |field| conditions.iter().any(|given| given.starts_with(&format!("{field}:eq:")));
    rules.key.iter().all(is_selected)
}

/// What an authority does to an account makes its owner no party.
pub fn is_party(rules: &KeyRules, record: &Record, own: &Name) -> bool {
    let id = RecordId::new(&record.record_type, rules, record.key.clone(), &record.owner);
    let takes_part = |transfer: &Transfer| {
        let mut accounts = transfer.consenting_payer().into_iter().chain(transfer.to.as_deref());
        transfer.control().is_none()
            && accounts.any(|account| organisation_of(account).as_ref() == Some(own))
    };
    Moves::of(rules, &id, &record.content).is_ok_and(|moves| moves.transfers.iter().any(takes_part))
}

/// An error for each missing record, under its private id, and one for those that the node does not
/// name.
pub fn unseen(gaps: &Gaps) -> Vec<RowError> {
    let error = |name, detail: &str| RowError {
        row: 0,
        name,
        changes: vec![],
        reason: Reason::refused(NOT_HERE, detail),
    };
    let detail =
        "the node lacks this private record, which may be due; see minidlt private missing";
    let mut errors: Vec<_> =
        gaps.awaited().map(|gap| error(Some(gap.private_id.to_string()), detail)).collect();
    if gaps.hidden || errors.len() < gaps.missing {
        errors.push(error(None, &gaps.to_string()));
    }
    errors
}
