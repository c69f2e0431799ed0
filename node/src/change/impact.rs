//! Tells signers which open records would no longer fit a changed type, and which balances a removal freezes.

use minidlt_client::{ClientError, Progress as _, Session, api::record_types::existing_type, time::now};
use minidlt_client_core::{
    currency,
    impact::{Impact, Report},
};
use minidlt_protocol::{
    governance::{Change, SetRecordType},
    registry::{Book, RecordType},
    transaction::Operation,
    types::Name,
};
use minidlt_wire::{AccountBalance, BalancesQuery, NamedEntry, RecordsQuery, limits::PAGE_RECORDS};

use crate::{progress::Meter, say};

/// Most balances that are shown for each book.
const SHOWN_BALANCES: usize = 10;

/// `connect` is called only for such operations. Signing continues without a node.
pub async fn show(operation: &Operation, connect: impl Fn() -> Result<Session, ClientError>) {
    let Operation::Change(change) = operation else { return };
    if let Change::RemoveOrganisation(remove) = &**change {
        let shown = async { warn_of_balances(&remove.organisation, connect()?).await }.await;
        return shown.unwrap_or_else(|error| {
            say::note(format_args!("balances, if any, will be frozen; they are unknown: {error}"))
        });
    }
    if let Change::SetRecordType(set) = &**change
        && let Ok(record_type) = set.compile()
    {
        warn_of_ambiguous_checks(&set.name, &record_type);
        if let Err(error) = super::keeper_targets::warn(&set.name, &record_type, &connect).await {
            say::note(format_args!("it is unknown whether the keeper has the records that its checks read: {error}"));
        }
    }
    let Change::SetRecordType(set @ SetRecordType { keyed: Some(_), revision: Some(_), .. }) = &**change else {
        return;
    };
    let mut meter = Meter::new("records");
    let assessed = async { assess(set, connect()?, &mut meter).await }.await;
    meter.finish();
    match assessed {
        Ok(None) => {}
        Ok(Some(Report { summary, examples, notes, .. })) => {
            say::note(format_args!("record type {}: {summary}", set.name));
            examples.iter().for_each(|one| say::note(format_args!("  {}: {}", one.name, one.reason)));
            notes.iter().for_each(|note| say::note(format_args!("  ({note})")));
        }
        Err(error) => say::warn(format_args!("the effect on open records of type {} is unknown: {error}", set.name)),
    }
}

/// Version 4 of the rules takes such checks, and later versions let a type keep them.
pub fn warn_of_ambiguous_checks(name: &Name, record_type: &RecordType) {
    record_type.ambiguous_checks().for_each(|error| say::warn(format_args!("record type {name}: {error}")));
}

async fn warn_of_balances(organisation: &Name, session: Session) -> Result<(), ClientError> {
    let (node, status) = session.first_alive().await?;
    let books = if status.rules.version < Book::SINCE { Vec::new() } else { node.books().await?.books };
    for NamedEntry { name: book, entry: Book { keeper, .. } } in &books {
        if keeper.as_ref() == Some(organisation) {
            say::warn(format_args!("{organisation} keeps book {book}: all its balances will be frozen permanently"));
        }
        let query = BalancesQuery { account: Some(organisation.to_string()), ..BalancesQuery::default() };
        let mut page = match (node.balances(book, &query).await, keeper) {
            (Err(ClientError::Refused { .. }), Some(keeper)) => {
                say::note(format_args!(
                    "what {organisation} holds in the private book {book}, if anything, will be frozen; {keeper} knows"
                ));
                continue;
            }
            (page, _) => page?,
        };
        while page.balances.is_empty() && page.next.is_some() {
            page = node.balances(book, &BalancesQuery { after: page.next, ..query.clone() }).await?;
        }
        if !page.balances.is_empty() {
            say::warn(format_args!(
                "what {organisation} holds in book {book} will be frozen permanently, so transfer that first; for \
                 the full list: minidlt balance list {book} --account {organisation}"
            ));
        }
        let assets = page.balances.iter().filter(|row| !row.asset.is_empty());
        for AccountBalance { account, asset, balance, .. } in assets.take(SHOWN_BALANCES) {
            say::note(format_args!("  {account}: {} of {asset}", currency::shown(*balance, asset)));
        }
    }
    Ok(())
}

fn note_versions(name: &Name, before: &RecordType, after: &RecordType) {
    if !after.has_terms_of(before) {
        say::note(format_args!(
            "this makes version {} of type {name}, and a new version of each type whose checks read it. Existing \
             records keep their version until their parties agree: minidlt record upgrade {name}. Pending proposals \
             of new records lapse",
            before.terms + 1
        ));
    } else if after.standing == before.standing {
        say::note(format_args!("type {name} stays at version {}; consent and proposals stay valid", before.terms));
    }
    if before.standing.is_active() && !after.standing.is_active() {
        say::note(format_args!(
            "this stops new records of type {name}, upgrades, and amendments that move more; existing records can \
             still take their steps and be cancelled"
        ));
    }
}

async fn assess(set: &SetRecordType, session: Session, meter: &mut Meter) -> Result<Option<Report>, ClientError> {
    let (any, _) = session.first_alive().await?;
    let before = existing_type(&any, &set.name).await?;
    let after = set.compile().map_err(|error| ClientError::Usage(error.to_string()))?;
    let after = RecordType { standing: set.standing.unwrap_or_default(), ..after };
    let is_versioned = any.type_catalog().await?.versions(&set.name).is_some();
    if is_versioned {
        note_versions(&set.name, &before, &after);
    } else if after.terms_after(&before) > before.terms {
        say::warn(
            "this changes the terms: the parties of each record must sign its next step, and pending proposals lapse",
        );
    }
    let Some(mut impact) = Impact::new(&before, &after, now()).map_err(ClientError::Usage)? else { return Ok(None) };
    // `Session::own_node` would also bar the other nodes from the transaction that follows.
    let mut own = None;
    for node in [&any].into_iter().chain(&session.nodes) {
        if own.is_none() && node.is_own().await.unwrap_or(false) {
            own = Some(node);
        }
    }
    let mut query = RecordsQuery { private: Some(true), limit: Some(PAGE_RECORDS), ..RecordsQuery::default() };
    loop {
        let page = own.unwrap_or(&any).records(&set.name, &query).await?;
        let has_more = impact.add(&page.records, page.next.is_some(), page.lacking, now());
        let mut report = impact.report();
        if !has_more {
            report
                .notes
                .extend((is_versioned && report.unfit > 0).then(|| "they need to fit only to be upgraded".into()));
            report.notes.extend(own.is_none().then(|| "private records need a node of your organisation".into()));
            return Ok(Some(report));
        }
        meter.update(report.read, report.read, "examined so far");
        query.after = page.next;
    }
}
