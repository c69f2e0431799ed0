//! The step to layout 4, which changes no table.
//!
//! Release 0.5.0 copies blocks of rules 6 as if they had rules 5, so their rows may be wrong. A copy
//! gets layout 4 with its first such block, and that release then refuses it. Until then, both
//! releases can use it.

use minidlt_protocol::types::{Height, RulesVersion};

use super::{PRIVATE_LINKS_STEP, version};
use crate::{database::Database, error::MirrorError};

/// Takes the step if it is due, within the transaction that has written entries of the registry.
pub async fn migrate(database: &Database) -> Result<(), MirrorError> {
    if first_block_beyond_layout(database).await?.is_none() {
        return Ok(());
    }
    if database.has("ledger_private_links").await? {
        database.execute(&database.dialect().of(PRIVATE_LINKS_STEP)).await?;
    }
    database.execute("update ledger_mirror set layout = 4").await
}

/// The first block with rules 6 or later in a copy that still has layout 3.
pub async fn first_block_beyond_layout(database: &Database) -> Result<Option<Height>, MirrorError> {
    if version(database).await? > 3 {
        return Ok(None);
    }

    let select = "select height, entry from ledger_registry where kind = 'rules' order by height";
    for row in &database.query(select).await? {
        if RulesVersion::new(database.cell(row, 1)?) >= RulesVersion::SIXTH {
            return Ok(Some(Height::new(database.cell(row, 0)?)));
        }
    }
    Ok(None)
}
