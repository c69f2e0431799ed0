//! The columns of postings for value dates, forced moves and controls, which the tables of an
//! earlier release lack.

use super::{POSTINGS, PRIVATE_POSTINGS};
use crate::{
    database::{Database, Dialect},
    error::MirrorError,
    table::Table,
};

/// The script that adds them.
pub fn add_to(table: Table) -> String {
    include_str!("3-postings.sql").replace(":postings", table.name)
}

/// The tables of postings that do not have them.
pub async fn tables_without(database: &Database) -> Result<Vec<Table>, MirrorError> {
    let mut tables = Vec::new();
    for table in [POSTINGS, PRIVATE_POSTINGS] {
        let name = table.name;
        let select = match database.dialect() {
            Dialect::Postgres => format!(
                "select 1 from pg_attribute where attrelid = to_regclass('{name}') and attname = \
                 'control_after'"
            ),
            Dialect::Sqlite => {
                format!("select 1 from pragma_table_info('{name}') where name = 'control_after'")
            }
        };

        if database.has(name).await? && database.query(&select).await?.is_empty() {
            tables.push(table);
        }
    }
    Ok(tables)
}
