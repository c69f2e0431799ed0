//! Tells signers which open records would no longer fit after a change of their type.

use minidlt_client::{ClientError, Progress as _, Session, api::record_types::existing_type, time::now};
use minidlt_client_core::impact::{Impact, Report};
use minidlt_protocol::{
    governance::{Change, SetRecordType},
    transaction::Operation,
};
use minidlt_wire::{RecordsQuery, limits::PAGE_RECORDS};

use crate::{progress::Meter, say};

/// `connect` is called only if the operation changes a keyed type. Signing continues without a node.
pub async fn show(operation: &Operation, connect: impl FnOnce() -> Result<Session, ClientError>) {
    let Operation::Change(change) = operation else { return };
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

async fn assess(set: &SetRecordType, session: Session, meter: &mut Meter) -> Result<Option<Report>, ClientError> {
    let (any, _) = session.first_alive().await?;
    let before = existing_type(&any, &set.name).await?;
    let impact = set.compile().map_err(|error| error.to_string()).and_then(|after| Impact::new(&before, &after, now()));
    let Some(mut impact) = impact.map_err(ClientError::Usage)? else { return Ok(None) };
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
            report.notes.extend(own.is_none().then(|| "private records need a node of your organisation".into()));
            return Ok(Some(report));
        }
        meter.update(report.read, report.read, "examined so far");
        query.after = page.next;
    }
}
