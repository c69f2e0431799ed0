//! Keeps `ledger_private_gaps`: what the public tables give to an organisation, less what the copy
//! has.

use std::{collections::BTreeSet, str::FromStr};

use futures_util::future::join_all;
use minidlt_client_base::{NodeClient, Session, time::now};
use minidlt_protocol::{
    bookkeeping::Difference,
    types::{Hash, Name},
};

use crate::{
    database::{Database, Dialect, literal},
    error::MirrorError,
    holding::PAGE,
    layout::{GAPS, IS_COPIED, PRIVATE, insert_extract_gaps},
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
    let records = missing_records(database, own).await?;
    let extracts = format!("from ledger_extracts e where {is_wanted} and not {IS_COPIED}");
    let is_restatement = is_restatement();
    let script = format!(
        "delete from {GAPS} where not exists (select 1 {records} and h.height = {GAPS}.height and h.record = {GAPS}.id)
            and not exists (select 1 {extracts} and e.id = {GAPS}.id) and not {is_restatement};
         {} {}",
        insert_record_gaps(&records, after + 1),
        insert_extract_gaps(&format!("{is_wanted} and not {IS_COPIED} and e.height > {after}"))
    );
    database.execute_atomically(&script).await?;
    Ok(database.value("select max(height) from ledger_blocks").await?.unwrap_or_default())
}

/// The clauses `from` and `where` for the commitments `c` that the organisation holds by `h`.
async fn held_records(database: &Database, own: &Name) -> Result<String, MirrorError> {
    let is_held = is_held(database, own, now()).await?;
    Ok(format!(
        "from ledger_holders h cross join ledger_commitments c where c.id = h.record and {is_held}"
    ))
}

/// The same, for those whose contents the copy lacks.
async fn missing_records(database: &Database, own: &Name) -> Result<String, MirrorError> {
    let held = held_records(database, own).await?;
    Ok(format!("{held} and not exists (select 1 from ledger_private v where v.id = c.id)"))
}

fn insert_record_gaps(records: &str, from: u64) -> String {
    format!(
        "insert into {GAPS} select c.id, h.height, c.type, null, false {records}
         and h.height >= {from} on conflict do nothing;"
    )
}

/// Adds the missing records from this block on, within the caller's transaction.
pub async fn add_records(database: &Database, own: &Name, from: u64) -> Result<(), MirrorError> {
    let records = missing_records(database, own).await?;
    database.execute(&insert_record_gaps(&records, from)).await
}

/// The SQL condition that the copy admits to lacking the content with this `id`. It is always true
/// where the gaps cannot be read, as at some subscribers and standbys.
pub async fn is_listed(database: &Database, id: &str) -> Result<String, MirrorError> {
    let may_be_unlogged = source(database).await? != GAPS;
    let is_hidden =
        may_be_unlogged && !database.query("select 1 where pg_is_in_recovery()").await?.is_empty();
    if is_hidden || !database.has(GAPS).await? {
        return Ok("true".into());
    }
    Ok(format!("exists (select 1 from {GAPS} g where g.id = {id})"))
}

/// The SQL condition that a gap stands for a restatement, whose row has a root of zeros.
fn is_restatement() -> String {
    format!("id in (select e.id from ledger_extracts e where e.root = '{}')", Hash::ZERO)
}

/// Makes a gap of each restatement that a node of the organisation has refuted, so that queries
/// fail as its API does. Nothing changes unless a node answers. Returns the new ones.
pub async fn note_refutations(
    database: &Database,
    session: &Session,
) -> Result<Vec<Difference>, MirrorError> {
    let is_restatement = is_restatement();
    let select = format!("select distinct book from ledger_extracts where {is_restatement}");
    let books: Vec<Name> = column(database, &select).await?;
    if books.is_empty() {
        return Ok(Vec::new());
    }
    let answers = join_all(session.nodes.iter().map(|node| refutations(node, &books))).await;
    let Some(mut refuted) = answers.into_iter().flatten().reduce(|all, more| [all, more].concat())
    else {
        return Ok(Vec::new());
    };

    let known: Vec<Hash> =
        column(database, &format!("select id from {GAPS} where {is_restatement}")).await?;
    let ids: Vec<_> = refuted.iter().map(|difference| difference.decision).collect();
    let is_refuted = is_among(&ids);
    // A node that is behind, or lacks the evidence, refutes nothing. So only a later restatement of
    // the same accounts can end a refutation.
    let is_restated_again = format!(
        "id in (select e.id from ledger_extracts e join ledger_extracts later using (book, organisation, root)
                where root = '{}' and later.height > e.height)",
        Hash::ZERO
    );
    let script = format!(
        "delete from {GAPS} where {is_restated_again} and not {is_refuted}; {}",
        insert_extract_gaps(&format!("{is_restatement} and {is_refuted}"))
    );
    database.execute_atomically(&script).await?;

    refuted.retain(|difference| !known.contains(&difference.decision));
    Ok(refuted)
}

/// `None` if the node is another organisation's, or does not answer.
async fn refutations(node: &NodeClient, books: &[Name]) -> Option<Vec<Difference>> {
    if !node.is_own().await.ok()? {
        return None;
    }
    let mut refuted = Vec::new();
    for book in books {
        refuted.extend(node.book_gaps(book).await.ok()?.refuted);
    }
    Some(refuted)
}

async fn column<T: FromStr>(database: &Database, select: &str) -> Result<Vec<T>, MirrorError> {
    database.query(select).await?.iter().map(|row| database.cell(row, 0)).collect()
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
    let select = format!("select id from {GAPS} where not written_off and book is null");
    let awaited: Vec<Hash> = column(database, &select).await?;
    let lost = Vec::from_iter(written_off(session, &BTreeSet::from_iter(awaited)).await);

    for ids in lost.chunks(PAGE) {
        database
            .execute(&format!("update {GAPS} set written_off = true where {}", is_among(ids)))
            .await?;
    }
    Ok(())
}

/// Returns those of these records that a node of the organisation has written off.
pub async fn written_off(session: &Session, records: &BTreeSet<Hash>) -> BTreeSet<Hash> {
    let mut lost = BTreeSet::new();
    for node in &session.nodes {
        if lost.len() == records.len() || !node.is_own().await.unwrap_or(false) {
            continue;
        }
        let found = node.select_missing(|item| {
            item.written_off && !item.attachment && records.contains(&item.id)
        });
        // Without an answer, they still count as missing.
        let Ok(found) = found.await else { continue };
        lost.extend(found.items.iter().map(|item| item.id));
    }
    lost
}

pub fn is_among(ids: &[Hash]) -> String {
    format!("id in ('{}')", ids.iter().map(Hash::to_string).collect::<Vec<_>>().join("', '"))
}

/// How many contents are missing, and not written off.
pub async fn count(database: &Database) -> Result<u64, MirrorError> {
    Ok(database
        .value(&format!("select count(*) from {GAPS} where not written_off"))
        .await?
        .unwrap_or_default())
}

/// The SQL condition that the commitment `c` names the organisation as a reader. A reader confirms
/// nothing before the commit, so any member can withhold such a content, and its lack fails nothing.
pub fn names_reader(own: &Name) -> String {
    let readers = "',' || coalesce(c.readers, '') || ','";
    format!("replace({readers}, {}, '') <> {readers}", literal(&format!(",{own},")))
}

/// How many of the [missing](count) contents were never delivered to the organisation as a reader.
pub async fn count_undelivered(database: &Database, own: &Name) -> Result<u64, MirrorError> {
    let select = format!(
        "select count(*) from {GAPS} g join ledger_commitments c on c.id = g.id
         where not g.written_off and {}",
        names_reader(own)
    );
    Ok(database.value(&select).await?.unwrap_or_default())
}

/// Whether the blocks from this one on have a record that a user of the organisation has signed,
/// and that the copy lacks. Its nodes endorse without asking anybody, so they do not count.
pub async fn lacks_signed(database: &Database, own: &Name, from: u64) -> Result<bool, MirrorError> {
    let records = if database.has(PRIVATE.name).await? {
        missing_records(database, own).await?
    } else {
        held_records(database, own).await?
    };

    let own = literal(own.as_str());
    let select = format!(
        "select 1 {records} and h.height >= {from} and (
            exists (select 1 from ledger_transactions t
                where t.height = c.height and t.position = c.position and t.organisation = {own})
            or exists (select 1 from ledger_endorsements e
                join ledger_registry r on r.kind = 'user' and r.name = e.endorser
                where e.height = c.height and e.position = c.position and e.organisation = {own})
         ) limit 1"
    );
    Ok(!database.query(&select).await?.is_empty())
}
