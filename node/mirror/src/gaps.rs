//! Keeps `ledger_private_gaps`: what the public tables give to an organisation, less what the copy
//! has.

use std::collections::BTreeSet;

use minidlt_client_base::{Session, time::now};
use minidlt_protocol::types::{Hash, Name};

use crate::{
    database::{Database, Dialect},
    error::MirrorError,
    holding::PAGE,
    layout::{GAPS, IS_COPIED, insert_extract_gaps},
    purges::is_held,
};

/// How the error begins that a query gets from a book with a gap.
pub const UNKNOWN_BALANCES: &str =
    "balances are unknown, because this copy lacks an extract of book ";

/// An expression that fails for the gap of an extract.
pub fn failure(dialect: Dialect) -> String {
    // Neither database lets a view raise an error, but both quote a malformed value. It is null for
    // a record's gap. Without the id, SQLite would take it for a constant in a query of one book,
    // and evaluate it even without a gap.
    let message = format!("'{UNKNOWN_BALANCES}' || book || ' (' || id || '); see {GAPS}'");
    match dialect {
        Dialect::Postgres => format!("cast({message} as integer)"),
        Dialect::Sqlite => format!("json_extract('0', {message})"),
    }
}

/// What the views of books read the gaps from.
pub async fn source(database: &Database) -> Result<&'static str, MirrorError> {
    if database.dialect() == Dialect::Sqlite {
        return Ok(GAPS);
    }
    let function = "select 1 where to_regproc(quote_ident(current_schema) || \
                    '.ledger_readable_gaps') is not null";
    Ok(if database.query(function).await?.is_empty() { GAPS } else { "ledger_readable_gaps()" })
}

/// Removes the gaps that are closed, and adds those of the blocks after this one. Returns the last
/// block. `is_wanted` says whether the extract `e` belongs in the copy.
pub async fn update(
    database: &Database,
    own: &Name,
    is_wanted: &str,
    after: u64,
) -> Result<u64, MirrorError> {
    let records = format!(
        "from ledger_holders h cross join ledger_commitments c where c.id = h.record and {}
         and not exists (select 1 from ledger_private v where v.id = c.id)",
        is_held(database, own, now()).await?
    );
    let extracts = format!("from ledger_extracts e where {is_wanted} and not {IS_COPIED}");
    let script = format!(
        "delete from {GAPS} where not exists (select 1 {records} and h.height = {GAPS}.height and h.record = {GAPS}.id)
            and not exists (select 1 {extracts} and e.id = {GAPS}.id);
         insert into {GAPS} select c.id, h.height, c.type, null, false {records} and h.height > {after}
            on conflict do nothing;
         {}",
        insert_extract_gaps(&format!("{is_wanted} and not {IS_COPIED} and e.height > {after}"))
    );
    database.execute_atomically(&script).await?;
    Ok(database.value("select max(height) from ledger_blocks").await?.unwrap_or_default())
}

/// Adds the missing extracts from this block on, within the caller's transaction.
pub async fn add_extracts(
    database: &Database,
    is_wanted: &str,
    from: u64,
) -> Result<(), MirrorError> {
    database
        .execute(&insert_extract_gaps(&format!(
            "{is_wanted} and not {IS_COPIED} and e.height >= {from}"
        )))
        .await
}

/// Removes these gaps, within the caller's transaction.
pub async fn close(database: &Database, ids: &[Hash]) -> Result<(), MirrorError> {
    database.execute(&format!("delete from {GAPS} where {}", is_among(ids))).await
}

/// Marks the records that a node of the organisation has written off. An extract is needed until it
/// is restated.
pub async fn note_write_offs(database: &Database, session: &Session) -> Result<(), MirrorError> {
    for node in &session.nodes {
        let rows = database
            .query(&format!("select id from {GAPS} where not written_off and book is null"))
            .await?;
        let awaited: BTreeSet<Hash> =
            rows.iter().map(|row| database.cell(row, 0)).collect::<Result<_, _>>()?;
        if awaited.is_empty() || !node.is_own().await.unwrap_or(false) {
            continue;
        }
        let found = node.select_missing(|item| {
            item.written_off && !item.attachment && awaited.contains(&item.id)
        });
        // Without an answer, they still count as missing.
        let Ok(found) = found.await else { continue };
        for ids in found.items.iter().map(|item| item.id).collect::<Vec<_>>().chunks(PAGE) {
            database
                .execute(&format!("update {GAPS} set written_off = true where {}", is_among(ids)))
                .await?;
        }
    }
    Ok(())
}

fn is_among(ids: &[Hash]) -> String {
    format!("id in ('{}')", ids.iter().map(Hash::to_string).collect::<Vec<_>>().join("', '"))
}

/// How many contents are missing, and not written off.
pub async fn count(database: &Database) -> Result<u64, MirrorError> {
    Ok(database
        .value(&format!("select count(*) from {GAPS} where not written_off"))
        .await?
        .unwrap_or_default())
}
