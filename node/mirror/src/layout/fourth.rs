//! The step to layout 4, which changes no table.
//!
//! Release 0.5.0 copies blocks of rules 6 as if they had rules 5, so their rows may be wrong. Those
//! blocks are copied again, and layout 4 says that this has been done.

use minidlt_protocol::types::{Height, RulesVersion};

use super::{PRIVATE_LINKS_STEP, version};
use crate::{database::Database, error::MirrorError};

/// Takes the step if it is due. The rows from [`first_block_beyond_layout`] on must be gone.
pub async fn migrate(database: &Database) -> Result<(), MirrorError> {
    if version(database).await? > 3 {
        return Ok(());
    }

    let mut script = String::new();
    if database.has("ledger_private_links").await? {
        script += &database.dialect().of(PRIVATE_LINKS_STEP);
    }
    script += "update ledger_mirror set layout = 4;";
    database.execute_atomically(&script).await
}

/// The first block with rules 6 or later in a copy that still has layout 3.
pub async fn first_block_beyond_layout(database: &Database) -> Result<Option<Height>, MirrorError> {
    if version(database).await? > 3 {
        return Ok(None);
    }

    let select = "select height, entry from ledger_registry where kind = 'rules' order by height";
    for row in &database.query(select).await? {
        if RulesVersion::new(database.cell(row, 1)?).has_strict_upgrades() {
            return Ok(Some(Height::new(database.cell(row, 0)?)));
        }
    }
    Ok(None)
}
