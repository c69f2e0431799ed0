//! Applies [`Purges`] to a copy. A purge erases the contents of all revisions of a private record.
//! But a former holder that the purge does not bind may keep revisions. These are listed in
//! `ledger_private_kept`, which is created with its first row.
//!
//! A *commitment* is the public row for one private revision. The revisions of a record have the
//! same tag, type and first holders.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    inventory::Purges,
    private::Purge,
    types::{Name, RulesVersion, Timestamp},
};

use crate::{
    database::{Database, Dialect, literal},
    error::{Fault, MirrorError},
    holding::PrivateStorage,
    row::{Place, SqlRow, time_text},
    table::Table,
};

pub const KEPT: Table = Table::new("ledger_private_kept", 1, "id");

/// Whether the purge `p` is of a revision of the same record as the commitment `c`.
const IS_OF_SERIES: &str = "p.tag = c.tag and p.type = c.type and p.holders = c.holders";

/// Returns the SQL condition that no purge has erased the commitment `c`.
pub async fn is_spared(database: &Database) -> Result<String, MirrorError> {
    Ok(format!(
        "(not exists (select 1 from ledger_purges p where p.record = c.id)
         and not exists (select 1 from ledger_purges p where {IS_OF_SERIES}) or {})",
        is_kept(database, "c.id").await?
    ))
}

async fn has_table(database: &Database) -> Result<bool, MirrorError> {
    let in_memory = "select 1 from sqlite_temp_schema where name = 'ledger_private_kept'";
    let is_in_memory =
        database.dialect() == Dialect::Sqlite && !database.query(in_memory).await?.is_empty();
    Ok(is_in_memory || database.has(KEPT.name).await?)
}

async fn is_kept(database: &Database, id: &str) -> Result<String, MirrorError> {
    let is_listed = format!("exists (select 1 from ledger_private_kept k where k.id = {id})");
    Ok(if has_table(database).await? { is_listed } else { "false".into() })
}

fn purges_from((height, position): Place) -> String {
    format!("ledger_purges where (height, position) >= ({height}, {position})")
}

/// Deletes the contents that the organisation `own` must erase because of the purges from this
/// place on. Returns whether any were deleted.
pub async fn apply(
    database: &Database,
    storage: PrivateStorage,
    own: &Name,
    from: Place,
) -> Result<bool, MirrorError> {
    let new = purges_from(from);
    let is_purged = format!(
        "id in (select record from {new} union all
         select c.id from (select distinct tag, type, holders from {new}) p cross join ledger_commitments c
         where {IS_OF_SERIES})"
    );

    let kept = kept(database, own, from).await?;
    if has_table(database).await? {
        database.delete(&format!("delete from ledger_private_kept where {is_purged}")).await?;
    } else if !kept.is_empty() {
        database
            .execute(&storage.of("create table ledger_private_kept (id text not null primary key)"))
            .await?;
    }
    if !kept.is_empty() {
        database.insert(KEPT, &kept).await?;
    }

    let is_kept = is_kept(database, "ledger_private.id").await?;
    Ok(database
        .delete(&format!("delete from ledger_private where {is_purged} and not {is_kept}"))
        .await?
        > 0)
}

/// The rows of [`KEPT`] for the records that were purged from this place on.
pub async fn kept(
    database: &Database,
    own: &Name,
    from: Place,
) -> Result<Vec<SqlRow>, MirrorError> {
    // Only a record whose holders have changed can have former holders.
    let records = format!(
        "(select distinct tag, type, holders from (select * from {}) p where exists
         (select 1 from ledger_commitments c where {IS_OF_SERIES} and c.new_holders is not null))",
        purges_from(from)
    );
    let purges = read(database, &records).await?;

    let revisions = format!(
        "select c.tag, c.type, c.holders, c.id, coalesce(c.new_holders, c.holders) || ',' || coalesce(
         (select b.new_holders from ledger_commitments b
          where b.tag = c.tag and b.type = c.type and b.holders = c.holders and b.revision = c.revision - 1), c.holders)
         from {records} p cross join ledger_commitments c where {IS_OF_SERIES}"
    );

    let mut kept = BTreeSet::new();
    for row in database.query(&revisions).await? {
        let holders: Result<Vec<Name>, _> =
            database.cell::<String>(&row, 4)?.split(',').map(str::parse).collect();
        let holders = holders.map_err(|_| unreadable(database))?;
        if purges.get(&row[..3]).is_some_and(|purges| !purges.erases_held_by(&holders, own)) {
            kept.insert(vec![row[3].clone()]);
        }
    }
    Ok(kept.into_iter().collect::<Vec<_>>())
}

/// Reads all purges of the records that the subquery `records` selects, by tag, type and first
/// holders.
async fn read(database: &Database, records: &str) -> Result<BTreeMap<SqlRow, Purges>, MirrorError> {
    let select = "select name, height from ledger_registry where kind = 'organisation' and \
                  standing = 'revoked'";
    let mut removals: Vec<(Name, u64)> = Vec::new();
    for row in database.query(select).await? {
        removals.push((database.cell(&row, 0)?, database.cell(&row, 1)?));
    }

    let select = format!(
        "select p.tag, p.type, p.holders, p.height, t.details -> 'custody' -> 'purge',
         (select r.entry from ledger_registry r where r.kind = 'rules' and r.height < p.height
          order by r.height desc limit 1)
         from {records} c cross join ledger_purges p cross join ledger_transactions t
         where {IS_OF_SERIES} and t.height = p.height and t.position = p.position order by p.height, p.position"
    );

    let mut all = BTreeMap::<SqlRow, Purges>::new();
    for row in database.query(&select).await? {
        let height: u64 = database.cell(&row, 3)?;
        let purge: Purge = serde_json::from_str(&database.cell::<String>(&row, 4)?)
            .map_err(|_| unreadable(database))?;
        let removed = removals.iter().filter(|(_, at)| *at < height).map(|(name, _)| name.clone());
        all.entry(row[..3].to_vec()).or_default().add_by(
            &purge,
            RulesVersion::new(database.cell(&row, 5)?),
            removed,
        );
    }
    Ok(all)
}

fn unreadable(database: &Database) -> MirrorError {
    database.fault(Fault::Edited("the holders of a purged record cannot be read".into()))
}

/// Returns the SQL condition that an organisation holds the commitment `c` at a time. The query
/// must join `c` with its row `h` of `ledger_holders`.
pub async fn is_held(
    database: &Database,
    organisation: &Name,
    time: Timestamp,
) -> Result<String, MirrorError> {
    Ok(format!(
        "h.organisation = {} and (c.until is null or c.until > {}) and {}",
        literal(organisation.as_str()),
        literal(&time_text(time)),
        is_spared(database).await?
    ))
}
