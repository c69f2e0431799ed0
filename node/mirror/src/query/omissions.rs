//! The private contents that a query would read if the copy had them.

use std::collections::BTreeSet;

use minidlt_client_base::time::now;
use minidlt_protocol::{
    inventory::{Gap, Gaps},
    types::Name,
};
use rusqlite::{Connection, Error};

use crate::{layout::GAPS, row::time_text};

/// The types that are not private, each with its view.
const OPEN_TYPES: &str = "
    select v.type, v.name from ledger_views v
    join ledger_entries e on e.kind = 'record-type' and e.name = v.type
    where e.entry -> '$.keyed.private' is null order by v.name";
/// The views of the private types, and whether each type was public before.
const PRIVATE_TYPES: &str = "
    select v.name, (e.entry ->> '$.keyed.private.converted') is 1 from ledger_views v
    join ledger_entries e on e.kind = 'record-type' and e.name = v.type
    where e.entry -> '$.keyed.private' is not null order by v.name";
/// The private records of a type that an organisation has at a time.
const HELD: &str = "
    select 1 from main.ledger_holders h cross join main.ledger_commitments c
    where c.id = h.record and c.type = ?1 and h.organisation = ?2
    and (c.until is null or c.until > ?3)
    and not exists (select 1 from main.ledger_purges p where p.record = c.id)
    and not exists (select 1 from main.ledger_purges p
        where p.tag = c.tag and p.type = c.type and p.holders = c.holders)";

#[derive(Debug, Default)]
pub struct Omissions {
    pub gaps: Gaps,
    /// The private books that are left out, because the copy has only public ones.
    pub books: Vec<String>,
    /// One of those that the query names.
    pub named_book: Option<String>,
    /// Whether the query reads balances or movements.
    pub reads_books: bool,
}

impl Omissions {
    /// `sources` are the tables and views that the query reads, in lower case.
    pub(super) fn of(
        connection: &Connection,
        query: &str,
        sources: &BTreeSet<String>,
    ) -> Result<Self, Error> {
        let has = |table: &str| connection.prepare(&format!("select 1 from {table}")).is_ok();
        let mut omissions = Self::default();
        if sources.contains("ledger_private") && has(GAPS) {
            omissions.gaps = gaps(connection, query, sources)?;
        }
        let reads_any = |views: &[&str]| views.iter().any(|view| sources.contains(*view));
        omissions.reads_books = reads_any(&["ledger_journal", "ledger_postings"]);
        if omissions.reads_books && has("ledger_extracts") && !has("ledger_private_postings") {
            let mut select =
                connection.prepare("select distinct book from ledger_extracts order by 1")?;
            let books: Vec<String> =
                select.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?;
            omissions.named_book =
                books.iter().find(|book| query.contains(&format!("'{book}'"))).cloned();
            if reads_any(&["ledger_balances", "ledger_movements", "ledger_controls"]) {
                omissions.books = books;
            }
        }
        Ok(omissions)
    }
}

fn reads_only_public(sources: &BTreeSet<String>, view: &str) -> bool {
    let reads = |view: &str| sources.contains(view) || sources.contains(&format!("{view}_history"));
    reads(view) && !reads(&format!("{view}_private"))
}

/// Returns a view among `sources` whose type is private, and whose private records the query does
/// not read. It comes with whether the type was public before.
pub(super) fn private_view(
    connection: &Connection,
    sources: &BTreeSet<String>,
) -> Result<Option<(String, bool)>, Error> {
    let mut types = connection.prepare(PRIVATE_TYPES)?;
    let mut rows = types.query([])?;
    while let Some(row) = rows.next()? {
        let view: String = row.get(0)?;
        if reads_only_public(sources, &view) {
            return Ok(Some((view, row.get(1)?)));
        }
    }
    Ok(None)
}

/// Returns the views among `sources` whose type is not private, but has private records of `own`
/// that the query does not read.
pub(super) fn mixed_views(
    connection: &Connection,
    sources: &BTreeSet<String>,
    own: &Name,
) -> Result<Vec<String>, Error> {
    let time = time_text(now());
    let mut held = connection.prepare(HELD)?;
    let mut types = connection.prepare(OPEN_TYPES)?;

    let mut mixed = Vec::new();
    let mut rows = types.query([])?;
    while let Some(row) = rows.next()? {
        let record_type: String = row.get(0)?;
        let view: String = row.get(1)?;
        if reads_only_public(sources, &view)
            && held.exists([record_type.as_str(), own.as_str(), time.as_str()])?
        {
            mixed.push(view);
        }
    }
    Ok(mixed)
}

/// Returns the missing private records of the types whose views the query reads, or else of all
/// types.
fn gaps(connection: &Connection, query: &str, sources: &BTreeSet<String>) -> Result<Gaps, Error> {
    let views = sources
        .iter()
        .filter_map(|name| name.trim_end_matches("_history").strip_suffix("_private"));
    let views: BTreeSet<_> = views.filter(|name| *name != "ledger").collect();
    let reads_all = views.is_empty() || query.to_ascii_lowercase().contains("ledger_private");
    let mut select = connection.prepare(&format!(
        "select g.id, g.type, g.written_off, v.name from {GAPS} g left join ledger_views v on v.type = g.type
         where g.book is null order by g.height"
    ))?;
    let mut rows = select.query([])?;
    let mut gaps = Gaps::default();
    while let Some(row) = rows.next()? {
        let record_type = row.get::<_, Option<String>>(1)?.and_then(|name| name.parse().ok());
        let view: Option<String> = row.get(3)?;
        if (reads_all || view.is_some_and(|view| views.contains(view.as_str())))
            && let Ok(id) = row.get::<_, String>(0)?.parse()
        {
            gaps.add(Gap::new(id, record_type, row.get(2)?));
        }
    }
    Ok(gaps)
}
