//! The columns of postings for value dates, forced moves and controls.
//!
//! A new column stops PostgreSQL's logical replicas. So there, a table of an earlier release
//! gets them only with the first row that needs them.

use crate::{
    database::{Database, Dialect},
    error::MirrorError,
    layout::{POSTINGS, PRIVATE_POSTINGS},
    row::SqlRow,
    table::Table,
};

/// They are the last of a table.
const NAMES: &str = ", date, forced, control, control_change, control_after";
const DEFAULT_CELLS: [Option<&str>; 5] = [None, Some("0"), None, Some("0"), Some("0")];
const DEFAULT_COLUMNS: &str = "cast(null as date) as date, false as forced, cast(null as text) as \
                               control, cast('0' as text) as control_change, cast('0' as text) as \
                               control_after";

/// The script that adds them.
pub fn add_to(table: Table) -> String {
    include_str!("layout/3-postings.sql").replace(":postings", table.name)
}

/// Whether this is a table of postings that does not have them yet.
async fn are_missing(database: &Database, table: Table) -> Result<bool, MirrorError> {
    if database.dialect() == Dialect::Sqlite || ![POSTINGS, PRIVATE_POSTINGS].contains(&table) {
        return Ok(false);
    }
    let name = table.name;
    let select = format!(
        "select 1 from pg_attribute where attrelid = to_regclass('{name}') and attname = \
         'control_after'"
    );
    Ok(database.query(&select).await?.is_empty())
}

/// What a query selects from to get all columns. It needs an alias.
pub async fn source(database: &Database, table: Table) -> Result<String, MirrorError> {
    if !are_missing(database, table).await? {
        return Ok(table.name.into());
    }
    Ok(format!("(select {}, {DEFAULT_COLUMNS} from {})", without(table).columns, table.name))
}

/// Returns the table as it is stored, and shortens the rows to match. `None` if they need columns
/// that it lacks.
pub async fn fit(
    database: &Database,
    table: Table,
    rows: &mut [SqlRow],
) -> Result<Option<Table>, MirrorError> {
    if !are_missing(database, table).await? {
        return Ok(Some(table));
    }
    let stored = without(table);
    let width = stored.column_names().count();
    if rows.iter().any(|row| row[width..].iter().map(Option::as_deref).ne(DEFAULT_CELLS)) {
        return Ok(None);
    }
    rows.iter_mut().for_each(|row| row.truncate(width));
    Ok(Some(stored))
}

fn without(table: Table) -> Table {
    Table { columns: table.columns.trim_end_matches(NAMES), ..table }
}
