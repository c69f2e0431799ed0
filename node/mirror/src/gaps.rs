//! Keeps `ledger_private_gaps`: what the public tables give to an organisation, less what the copy has.

use minidlt_client_base::{Session, time::now};
use minidlt_protocol::types::{Hash, Name};

use crate::{
    database::{Database, Dialect},
    error::MirrorError,
    extracts::IS_COPIED,
    holding::PrivateStorage,
    layout::PRIVATE_GAPS_STEP,
    private::is_held,
};

pub const TABLE: &str = "ledger_private_gaps";
/// How the error begins that a query gets from a book with a gap.
pub const UNKNOWN_BALANCES: &str = "balances are unknown, because this copy lacks an extract of book ";
/// After so many transactions whose records are still awaited, no further write-offs are looked for.
const MAX_AWAITED: usize = 8;
/// Limit: most transactions whose write-offs are looked up in one pass.
const MAX_ASKED: usize = 10_000;

pub async fn create(database: &Database, keeping: PrivateStorage) -> Result<(), MirrorError> {
    // Neither database lets a view raise an error, but both quote a malformed value. It is null for a record's gap.
    // Without the id, SQLite would take it for a constant in a query of one book, and evaluate it even without a gap.
    let message = format!("'{UNKNOWN_BALANCES}' || book || ' (' || id || '); see {TABLE}'");
    let script = match database.dialect() {
        Dialect::Postgres => PRIVATE_GAPS_STEP.replace("FAILURE", &format!("cast({message} as integer)")),
        Dialect::Sqlite => PRIVATE_GAPS_STEP
            .replace("FAILURE", &format!("json_extract('0', {message})"))
            .replace("grant select on ledger_private_gaps to public;", "")
            .replace("create or replace view", "drop view ledger_postings; create view"),
    };
    database.execute_atomically(&keeping.of(&database.dialect().of(&script))).await
}

/// Removes the gaps that are closed, and adds those of the blocks after this one. Returns the last block.
/// `is_wanted` says whether the extract `e` belongs in the copy.
pub async fn update(database: &Database, own: &Name, is_wanted: &str, after: u64) -> Result<u64, MirrorError> {
    let records = format!(
        "from ledger_holders h cross join ledger_commitments c where c.id = h.record and {}
         and not exists (select 1 from ledger_private v where v.id = c.id)",
        is_held(database, own, now()).await?
    );
    let extracts = format!("from ledger_extracts e where {is_wanted} and not {IS_COPIED}");
    let script = format!(
        "delete from {TABLE} where not exists (select 1 {records} and h.height = {TABLE}.height and h.record = {TABLE}.id)
            and not exists (select 1 {extracts} and e.id = {TABLE}.id);
         insert into {TABLE} select c.id, h.height, c.type, null, false {records} and h.height > {after}
            on conflict do nothing;
         insert into {TABLE} select e.id, e.height, null, e.book, false {extracts} and e.height > {after}
            on conflict do nothing;"
    );
    database.execute_atomically(&script).await?;
    Ok(database.value("select max(height) from ledger_blocks").await?.unwrap_or_default())
}

/// Marks the records that a node of the organisation has written off.
pub async fn note_write_offs(database: &Database, session: &Session) -> Result<(), MirrorError> {
    let select = format!(
        "select distinct t.height, t.position, t.id from {TABLE} g cross join ledger_commitments c
         cross join ledger_transactions t
         where not g.written_off and c.id = g.id and t.height = c.height and t.position = c.position
         order by 1, 2 limit {MAX_ASKED}"
    );
    for node in &session.nodes {
        let transactions = database.query(&select).await?;
        if transactions.is_empty() || !node.is_own().await.unwrap_or(false) {
            continue;
        }
        let mut awaited = 0;
        for row in &transactions {
            let transaction: Hash = database.cell(row, 2)?;
            // Without an answer, its records still count as missing.
            let Ok(found) = node.private_contents_with_gaps(&transaction, false, |_| None).await else { break };
            let condition = if found.gaps.is_complete() && found.gaps.written_off > found.gaps.records.len() {
                let height: u64 = database.cell(row, 0)?;
                let position: u64 = database.cell(row, 1)?;
                format!("id in (select id from ledger_commitments where height = {height} and position = {position})")
            } else {
                let ids = found.gaps.records.iter().filter(|gap| gap.written_off);
                ids.fold("id in (''".to_owned(), |list, gap| format!("{list}, '{}'", gap.private_id)) + ")"
            };
            database.execute(&format!("update {TABLE} set written_off = true where {condition}")).await?;
            awaited += usize::from(!found.gaps.is_complete());
            if awaited == MAX_AWAITED {
                break;
            }
        }
    }
    Ok(())
}

/// How many contents are missing, and not written off.
pub async fn count(database: &Database) -> Result<u64, MirrorError> {
    Ok(database.value(&format!("select count(*) from {TABLE} where not written_off")).await?.unwrap_or_default())
}
