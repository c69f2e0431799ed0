//! The tables of a mirror, and how far they reach. They are stored data: a released step is never
//! changed, only followed by another one.

pub mod fourth;
pub mod posting_columns;

use minidlt_client_base::follower::Position;
use minidlt_protocol::{genesis::Lineage, types::Height};

use crate::{
    database::{Database, Dialect},
    error::{Fault, MirrorError},
    purges::KEPT,
    table::Table,
};

pub const GAPS: &str = "ledger_private_gaps";
/// Whether the copy has the extract `e`.
pub const IS_COPIED: &str = "exists (select 1 from ledger_private_extracts x where x.id = e.id)";

/// Today's layout. The modules `book_layout` and [`fourth`] take the last two steps to it.
const LATEST: usize = 4;
/// Each step makes the next layout, and writes its number to `ledger_mirror`: for PostgreSQL, and
/// for SQLite.
const STEPS: [[&str; 2]; 2] = [
    [include_str!("1.sql"); 2],
    [
        concat!(
            include_str!("2-postgres.sql"),
            include_str!("2.sql"),
            include_str!("balances.sql")
        ),
        concat!(include_str!("2-sqlite.sql"), include_str!("2.sql"), include_str!("balances.sql")),
    ],
];
/// PostgreSQL refuses to update a published table that has neither a primary key nor this. A new
/// key would not do: the subscribers' tables would lack it.
pub const REPLICA_IDENTITY: &str = "alter table ledger_mirror replica identity full;";
/// The indexes and triggers that users have added to the tables that SQLite rebuilds for layout 2,
/// as a script.
const ADDED_TO_REBUILT: &str = "select coalesce(group_concat(sql || char(10) || ';', ''), '') from \
                                sqlite_master where type in ('index', 'trigger') and \
                                lower(tbl_name) in ('ledger_commitments', 'ledger_holders') and \
                                name != 'ledger_commitments_by_tag'";
pub const PRIVATE_STEP: &str = include_str!("private.sql");
pub const PRIVATE_KEYS_STEP: &str = include_str!("private-2.sql");
pub const PRIVATE_LINKS_STEP: &str = include_str!("private-links.sql");

pub const BLOCKS: Table =
    Table::new("ledger_blocks", 1, "height, network, hash, created, proposer, transactions");
pub const TRANSACTIONS: Table = Table::new(
    "ledger_transactions",
    2,
    "height, position, id, author, organisation, operation, result, output, details, original",
);
pub const ENDORSEMENTS: Table =
    Table::new("ledger_endorsements", 3, "height, position, endorser, organisation");
pub const RECORDS: Table = Table::new(
    "ledger_records",
    3,
    "height, position, item, type, key, owner, revision, cancelled, content, original",
);
pub const DOCUMENTS: Table =
    Table::new("ledger_documents", 4, "height, position, item, name, bytes, sha256");
pub const REFERENCES: Table = Table::new(
    "ledger_references",
    7,
    "height, position, item, field, target_type, target_key, target_owner, type, key, owner, \
     revision",
);
pub const POSTINGS: Table = Table::new(
    "ledger_public_postings",
    4,
    "height, position, item, ordinal, book, account, asset, counterparty, amount, reserved, \
     balance_after, reserved_after, available_after, date, forced, control, control_change, \
     control_after",
);
pub const EVENTS: Table =
    Table::new("ledger_events", 3, "height, position, item, contract, name, data, original");
pub const REGISTRY: Table = Table::new(
    "ledger_registry",
    4,
    "height, position, kind, name, organisation, standing, entry, encoded, original",
);
pub const COMMITMENTS: Table = Table::new(
    "ledger_commitments",
    3,
    "height, position, id, root, type, holders, tag, revision, cancelled, until, new_holders, \
     readers",
);
pub const HOLDERS: Table =
    Table::new("ledger_holders", 4, "height, position, organisation, record");
pub const EXTRACTS: Table = Table::new(
    "ledger_extracts",
    4,
    "height, position, book, organisation, keeper, readers, id, root",
);
pub const PURGES: Table =
    Table::new("ledger_purges", 2, "height, position, record, type, holders, tag");
pub const VIEWS: Table = Table::new("ledger_views", 1, "type, name, initial, note");
pub const COLUMNS: Table =
    Table::new("ledger_columns", 2, "type, ordinal, field, name, kind, note");
pub const PRIVATE: Table =
    Table::new("ledger_private", 1, "id, until, content, attachments, key, mentions, original");
pub const PRIVATE_EXTRACTS: Table = Table::new("ledger_private_extracts", 1, "id");
pub const PRIVATE_POSTINGS: Table = Table::new(
    "ledger_private_postings",
    2,
    "extract_id, ordinal, height, position, item, private_id, book, account, asset, counterparty, \
     amount, reserved, balance_after, reserved_after, available_after, date, forced, control, \
     control_change, control_after",
);

/// Those whose rows follow from the blocks. The last three are found among those before them.
pub const CHAIN: [Table; 13] = [
    BLOCKS,
    TRANSACTIONS,
    ENDORSEMENTS,
    RECORDS,
    DOCUMENTS,
    EVENTS,
    REGISTRY,
    COMMITMENTS,
    HOLDERS,
    EXTRACTS,
    REFERENCES,
    POSTINGS,
    PURGES,
];

/// Makes the tables, or brings them to layout 2: wholly, or not at all.
pub async fn migrate(database: &Database) -> Result<(), MirrorError> {
    let found = version(database).await?;
    let is_sqlite = database.dialect() == Dialect::Sqlite;
    if found >= STEPS.len() {
        return Ok(());
    }
    let mut script = String::new();
    for (layout, step) in STEPS.iter().enumerate().skip(found) {
        if layout > 0 && !is_sqlite {
            script += REPLICA_IDENTITY;
        }
        script += &database.dialect().of(step[usize::from(is_sqlite)]);
    }
    if is_sqlite && found == 1 {
        script += &database.value::<String>(ADDED_TO_REBUILT).await?.unwrap_or_default();
    }
    database.execute_atomically(&script).await
}

/// For those who only read.
pub async fn check_version(database: &Database) -> Result<(), MirrorError> {
    match version(database).await? {
        0 => Err(database.fault(Fault::Empty)),
        3..=LATEST if posting_columns::tables_without(database).await?.is_empty() => Ok(()),
        _ => Err(database
            .fault(Fault::Other("its layout is older; run minidlt mirror on it first".into()))),
    }
}

/// 0 if there are no tables yet.
pub async fn version(database: &Database) -> Result<usize, MirrorError> {
    if !database.has("ledger_mirror").await? {
        return Ok(0);
    }
    match database.value::<usize>("select layout from ledger_mirror").await? {
        Some(found) if found > LATEST => Err(database.fault(Fault::Newer(found))),
        Some(found @ 1..) => Ok(found),
        _ => Err(database.fault(Fault::Unfit(
            "ledger_mirror has lost its row; restore it, or start a new copy".into(),
        ))),
    }
}

pub async fn check_network(database: &Database, lineage: &Lineage) -> Result<(), MirrorError> {
    match database.value::<String>("select hash from ledger_blocks where height = 0").await? {
        Some(found) if found != Position::start(lineage).hash.to_string() => {
            Err(database.fault(Fault::OtherNetwork(found)))
        }
        _ => Ok(()),
    }
}

/// The last block. `None` before the genesis.
pub async fn position(database: &Database) -> Result<Option<Position>, MirrorError> {
    let last = database
        .query("select network, height, hash from ledger_blocks order by height desc limit 1")
        .await?;
    let read = |row| {
        let network = database.cell(row, 0)?;
        let hash = database.cell(row, 2)?;
        Ok(Position { network, height: Height::new(database.cell(row, 1)?), hash })
    };
    last.first().map(read).transpose()
}

/// The statement that lists each extract `e` that meets a condition as a gap.
pub fn insert_extract_gaps(condition: &str) -> String {
    format!(
        "insert into {GAPS} select e.id, e.height, null, e.book, false from ledger_extracts e where {condition}
         on conflict do nothing;"
    )
}

/// Deletes the public rows of this block and all later ones. Views and their columns stay, and so
/// do private contents, which the nodes may have lost.
pub async fn delete_from(database: &Database, height: Height) -> Result<(), MirrorError> {
    database.execute_atomically(&deletion_from(database, height).await?).await
}

/// The same, but all movements of private books go, too.
pub async fn delete_with_movements(database: &Database, height: Height) -> Result<(), MirrorError> {
    let mut script = deletion_from(database, height).await?;
    if database.has(GAPS).await? {
        script += &insert_extract_gaps(IS_COPIED);
    }
    for Table { name, .. } in [PRIVATE_EXTRACTS, PRIVATE_POSTINGS] {
        if database.has(name).await? {
            script += &format!("delete from {name};");
        }
    }
    database.execute_atomically(&script).await
}

/// The script that deletes what follows from this block and later ones.
async fn deletion_from(database: &Database, height: Height) -> Result<String, MirrorError> {
    let later = match height {
        Height::GENESIS => "true".into(),
        _ => format!("height >= {height}"),
    };
    let mut script: String =
        CHAIN.iter().map(|table| format!("delete from {} where {later};", table.name)).collect();
    if database.has(KEPT.name).await? {
        script += &format!("delete from {};", KEPT.name);
    }
    Ok(script)
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::merkle::leaf_hash;

    use super::*;
    use crate::database::{Access, Target};

    #[test]
    fn migration_keeps_the_indexes_of_users() {
        let directory = tempfile::tempdir().unwrap();
        minidlt_client_base::block_on(async {
            let database =
                Database::open(&Target::Sqlite(directory.path().join("db")), Access::Write)
                    .await
                    .unwrap();
            let own = "create index mine1 on ledger_holders (record); create index mine2 on \
                       ledger_commitments (root);";
            database.execute_atomically(&(Dialect::Sqlite.of(STEPS[0][1]) + own)).await.unwrap();
            migrate(&database).await.unwrap();
            let kept = database
                .value("select count(*) from sqlite_master where name like 'mine_'")
                .await
                .unwrap();
            assert_eq!((version(&database).await.unwrap(), kept), (2, Some(2_usize)));
        });
    }

    /// If this fails for a released step, undo the change, and add a step.
    #[test]
    fn steps_of_the_layout_stay_as_they_are() {
        let statements =
            |step: &str| step.lines().filter(|line| !line.starts_with("--")).collect::<String>();
        let hashes = [STEPS[0][0], PRIVATE_STEP]
            .map(|step| leaf_hash(statements(step).as_bytes()).to_string());
        assert_eq!(hashes.map(|hash| hash[..8].to_owned()), ["682e1749", "06accde0"]);
    }
}
