//! The tables and views of books. Unlike the rest of the layout, they depend on whether a copy has
//! private books.
//!
//! Limits and freezes share the tables of postings, so the grants and row policies that users have
//! set cover them.

use crate::{
    database::{Database, Dialect},
    error::MirrorError,
    gaps,
    holding::PrivateStorage,
    layout::{self, GAPS, POSTINGS, PRIVATE_POSTINGS, posting_columns},
};

const PRIVATE_TABLES: &str = include_str!("layout/private-books.sql");
const GAPS_TABLE: &str = include_str!("layout/private-gaps.sql");
const VIEWS: [&str; 5] =
    ["ledger_journal", "ledger_postings", "ledger_movements", "ledger_controls", "ledger_balances"];

/// How a view finds the record of the posting `p`.
struct RecordSource {
    columns: &'static str,
    join: &'static str,
}

const PUBLIC_RECORD: RecordSource = RecordSource {
    columns: "r.created, r.id, r.type, r.key, r.owner, r.revision",
    join: "join ledger_revisions r on r.height = p.height and r.position = p.position and r.item = \
           p.item",
};
/// `key` and `owner` are null if the copy does not have the record.
const ANY_RECORD: RecordSource = RecordSource {
    columns: "
    (select b.created from ledger_blocks b where b.height = p.height) as created,
    (select t.id from ledger_transactions t where t.height = p.height and t.position = p.position) as id,
    cast(coalesce(r.type, c.type) as text) as type,
    cast(coalesce(r.key, (select v.key from ledger_private v where v.id = c.id)) as text) as key,
    cast(coalesce(r.owner, (select v.owner from ledger_private_revisions v where v.id = c.id)) as text) as owner,
    cast(coalesce(r.revision, c.revision) as bigint) as revision",
    join: "
    left join ledger_records r on r.height = p.height and r.position = p.position and r.item = p.item
    left join ledger_commitments c on c.id = p.private_id",
};

/// Takes a copy from layout 2 to layout 3: wholly, or not at all. No row changes. In PostgreSQL, a
/// copy with a later layout may still lack columns of postings, and gets them too.
pub async fn migrate(database: &Database) -> Result<(), MirrorError> {
    let has_second_layout = layout::version(database).await? <= 2;
    let incomplete_tables = posting_columns::tables_without(database).await?;
    if !has_second_layout && incomplete_tables.is_empty() {
        return Ok(());
    }

    let has_private = database.has(PRIVATE_POSTINGS.name).await?;
    if has_private {
        add_gaps(database).await?;
    }

    let dialect = database.dialect();
    let mut script = prepare_views(dialect);
    script.extend(incomplete_tables.into_iter().map(posting_columns::add_to));
    script += &views(database, has_private).await?;
    if has_second_layout {
        if dialect == Dialect::Postgres {
            script += layout::REPLICA_IDENTITY;
        }
        script += include_str!("layout/3.sql");
    }
    database.execute_atomically(&dialect.of(&script)).await
}

/// For a copy that may have subscribers already. Layout 2 ignores the table, so this is a step of
/// its own.
async fn add_gaps(database: &Database) -> Result<(), MirrorError> {
    if database.has(GAPS).await? {
        return Ok(());
    }
    let mut script = database.dialect().of(GAPS_TABLE);
    if database.dialect() == Dialect::Postgres {
        script += include_str!("layout/private-gaps-unpublished.sql");
    }
    database.execute_atomically(&script).await
}

/// Adds the tables of private books, and extends the views.
pub async fn add_private(database: &Database, storage: PrivateStorage) -> Result<(), MirrorError> {
    let dialect = database.dialect();
    let mut script =
        [PRIVATE_TABLES, GAPS_TABLE, &posting_columns::add_to(PRIVATE_POSTINGS)].concat();
    // Temporary views only hide the stored ones.
    if storage == PrivateStorage::Database {
        script += &prepare_views(dialect);
    }
    script += &views(database, true).await?;
    database.execute_atomically(&storage.of(&dialect.of(&script))).await
}

/// SQLite cannot replace a view, and PostgreSQL cannot drop one on which users have built.
fn prepare_views(dialect: Dialect) -> String {
    match dialect {
        Dialect::Postgres => String::new(),
        Dialect::Sqlite => VIEWS.map(|view| format!("drop view if exists {view};")).concat(),
    }
}

async fn views(database: &Database, has_private: bool) -> Result<String, MirrorError> {
    let record = if has_private { ANY_RECORD } else { PUBLIC_RECORD };
    let mut frozen = is_frozen(POSTINGS.name);
    if has_private {
        frozen += &format!(" or {}", is_frozen(PRIVATE_POSTINGS.name));
    }
    Ok(include_str!("layout/journal.sql")
        .replace("{rights}", if has_private { " with (security_invoker)" } else { "" })
        .replace(
            "{private_journal}",
            if has_private { include_str!("layout/private-journal.sql") } else { "" },
        )
        .replace("{failure}", &gaps::failure(database.dialect()))
        .replace("{gaps}", gaps::source(database).await?)
        .replace("{record_columns}", record.columns)
        .replace("{record_join}", record.join)
        .replace("{is_frozen}", &frozen))
}

/// Whether a table freezes the account of `p`, or its organisation.
fn is_frozen(postings: &str) -> String {
    format!(
        "(select coalesce(sum(cast(f.control_change as decimal)), 0) from {postings} f
          where f.book = p.book and f.account in (p.account, split_part(p.account, '/', 1)) and f.asset = '') > 0"
    )
}
