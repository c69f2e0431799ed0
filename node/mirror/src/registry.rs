//! Entries of the registry as rows, and back. A block names changes, and only the registry before
//! it tells what they leave.

use minidlt_protocol::{
    genesis::Lineage,
    registry::{EntryKey, Registry, decode_version},
    state::StateRow,
};

use crate::{
    database::Database,
    error::{Fault, MirrorError},
    row::{Cells, SqlRow},
};

/// `cells` has the height and the position.
pub fn row(cells: Cells, key: &EntryKey, registry: &Registry) -> SqlRow {
    let (organisation, standing) = match key {
        EntryKey::Organisation(name) => {
            (Some(name), registry.organisations.get(name).map(|one| one.standing))
        }
        EntryKey::Node(node) => {
            (Some(&node.organisation), registry.nodes.get(node).map(|one| one.standing))
        }
        EntryKey::User(user) => {
            (Some(&user.organisation), registry.users.get(user).map(|one| one.standing))
        }
        EntryKey::RecordType(name) => {
            (None, registry.record_types.get(name).map(|one| one.standing))
        }
        _ => (None, None),
    };
    let encoded = registry.encoded(key).unwrap_or_default();
    let cells = cells.optional(key.to_string().split('/').next()).plain(key.name());
    let cells = cells.optional(organisation).optional(standing);
    cells
        .json("entry", Some(&key.readable(&encoded).unwrap_or_default()))
        .plain(hex::encode(encoded))
        .with_original()
}

/// Returns the row for an earlier version of a type, whose name is `TYPE/NUMBER`. `cells` has the
/// height and the position.
pub fn version_row(cells: Cells, (key, value): StateRow) -> SqlRow {
    let key = String::from_utf8_lossy(&key);
    let (kind, name) = key.split_once('/').unwrap_or_default();
    let encoded = value.unwrap_or_default();
    let cells = cells.plain(kind).plain(name).optional(None::<&str>).optional(None::<&str>);
    cells
        .json("entry", Some(&decode_version(&encoded).ok()))
        .plain(hex::encode(encoded))
        .with_original()
}

/// The registry after the last block of a copy. It lacks contracts and validators.
pub async fn load(database: &Database, lineage: &Lineage) -> Result<Registry, MirrorError> {
    read(database, lineage, "ledger_entries").await
}

/// Whether the copy has a private type. It had none before the block `from`.
pub async fn has_private_type(
    database: &Database,
    lineage: &Lineage,
    from: u64,
) -> Result<bool, MirrorError> {
    let changes = format!(
        "select 1 from ledger_registry where height >= {from} and kind = 'record-type' limit 1"
    );
    if database.query(&changes).await?.is_empty() {
        return Ok(false);
    }

    let registry = load(database, lineage).await?;
    Ok(registry.record_types.keys().any(|name| registry.privacy(name).is_some()))
}

/// Loads the registry as it was after the block at `height`. It lacks contracts and validators.
pub async fn load_at(
    database: &Database,
    lineage: &Lineage,
    height: u64,
) -> Result<Registry, MirrorError> {
    let entries = format!(
        "ledger_registry r where r.height <= {height} and not exists (select 1 from ledger_registry n
         where n.kind = r.kind and n.name = r.name and n.height <= {height}
         and (n.height, n.position) > (r.height, r.position))"
    );
    read(database, lineage, &entries).await
}

async fn read(
    database: &Database,
    lineage: &Lineage,
    entries: &str,
) -> Result<Registry, MirrorError> {
    let rows =
        database.query(&format!("select kind || '/' || name, encoded from {entries}")).await?;
    let entry =
        |row: &SqlRow| Some((row[0].clone()?.into_bytes(), hex::decode(row[1].as_ref()?).ok()?));
    let entries: Option<Vec<_>> = rows.iter().map(entry).collect();
    let registry =
        entries.and_then(|entries| Registry::read(lineage.genesis().consensus, entries).ok());
    registry.ok_or_else(|| {
        database.fault(Fault::Edited("a row of ledger_registry cannot be read".into()))
    })
}
