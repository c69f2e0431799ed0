//! The private contents that a query would read if the copy had them.

use std::collections::BTreeSet;

use minidlt_client_base::time::now;
use minidlt_protocol::{
    inventory::{Gap, Gaps},
    types::Name,
};
use rusqlite::{Connection, Error, Params};

use crate::{gaps::names_reader, layout::GAPS, row::time_text};

/// Each type with its view.
const TYPES: &str = "select type, name from ledger_views order by name";
/// The private books in which an organisation keeps, reads or has accounts.
const BOOKS: &str = "
    select distinct book from ledger_extracts
    where instr(',' || organisation || ',' || keeper || ',' || coalesce(readers, '') || ',', ',' || ?1 || ',')
    order by 1";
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
    /// The missing records that name the organisation only as a reader.
    pub undelivered: Gaps,
    /// The views of which the query reads only the public records, although the organisation has
    /// private ones, too.
    pub mixed_views: Vec<String>,
    /// The organisation's private books that are left out, because the copy has only public ones.
    pub books: Vec<String>,
    /// A private book that the query names, although the copy has only public ones.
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
        own: &Name,
    ) -> Result<Self, Error> {
        let has = |table: &str| connection.prepare(&format!("select 1 from {table}")).is_ok();
        let reads_any = |views: &[&str]| views.iter().any(|view| sources.contains(*view));

        let mut omissions = Self {
            mixed_views: mixed_views(connection, sources, own)?,
            reads_books: reads_any(&["ledger_journal", "ledger_postings"]),
            ..Self::default()
        };
        if sources.contains("ledger_private") && has(GAPS) {
            omissions.add_gaps(connection, query, sources, own)?;
        }

        if omissions.reads_books && has("ledger_extracts") && !has("ledger_private_postings") {
            let all =
                texts(connection, "select distinct book from ledger_extracts order by 1", [])?;
            omissions.named_book =
                all.into_iter().find(|book| query.contains(&format!("'{book}'")));
            if reads_any(&["ledger_balances", "ledger_movements", "ledger_controls"]) {
                omissions.books = texts(connection, BOOKS, [own.as_str()])?;
            }
        }
        Ok(omissions)
    }

    /// Adds the missing private records of the types whose views the query reads, or else of all
    /// types.
    fn add_gaps(
        &mut self,
        connection: &Connection,
        query: &str,
        sources: &BTreeSet<String>,
        own: &Name,
    ) -> Result<(), Error> {
        let views = sources
            .iter()
            .filter_map(|name| name.trim_end_matches("_history").strip_suffix("_private"));
        let views: BTreeSet<_> = views.filter(|name| *name != "ledger").collect();
        let reads_all = views.is_empty() || query.to_ascii_lowercase().contains("ledger_private");

        let mut select = connection.prepare(&format!(
            "select g.id, g.type, g.written_off, v.name, not g.written_off and {} from {GAPS} g
             left join ledger_commitments c on c.id = g.id left join ledger_views v on v.type = g.type
             where g.book is null order by g.height",
            names_reader(own)
        ))?;
        let mut rows = select.query([])?;
        while let Some(row) = rows.next()? {
            let record_type = row.get::<_, Option<String>>(1)?.and_then(|name| name.parse().ok());
            let view: Option<String> = row.get(3)?;
            let is_undelivered: bool = row.get(4)?;

            if (reads_all || view.is_some_and(|view| views.contains(view.as_str())))
                && let Ok(id) = row.get::<_, String>(0)?.parse()
            {
                let list = if is_undelivered { &mut self.undelivered } else { &mut self.gaps };
                list.add(Gap::new(id, record_type, row.get(2)?));
            }
        }
        Ok(())
    }
}

fn texts(connection: &Connection, select: &str, values: impl Params) -> Result<Vec<String>, Error> {
    connection.prepare(select)?.query_map(values, |row| row.get(0))?.collect()
}

fn reads_only_public(sources: &BTreeSet<String>, view: &str) -> bool {
    let reads = |view: &str| sources.contains(view) || sources.contains(&format!("{view}_history"));
    reads(view) && !reads(&format!("{view}_private"))
}

/// Returns the views among `sources` whose type has private records of `own` that the query does not
/// read.
fn mixed_views(
    connection: &Connection,
    sources: &BTreeSet<String>,
    own: &Name,
) -> Result<Vec<String>, Error> {
    let time = time_text(now());
    let mut held = connection.prepare(HELD)?;
    let mut types = connection.prepare(TYPES)?;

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
