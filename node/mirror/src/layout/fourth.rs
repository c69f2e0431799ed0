//! The step to layout 4, which changes no table.
//!
//! Release 0.5.0 copies blocks of rules 6 as if they had rules 5, so their rows may be wrong. This
//! step deletes them, and they are copied again. That release refuses the new layout.

use minidlt_protocol::types::{Height, RulesVersion};

use super::{PRIVATE, PRIVATE_LINKS_STEP, deletion_from, version};
use crate::{database::Database, error::MirrorError};

/// Takes a copy from layout 3 to layout 4: wholly, or not at all. Returns the first block that must
/// be copied again, if any.
pub async fn migrate(database: &Database) -> Result<Option<Height>, MirrorError> {
    if version(database).await? > 3 {
        return Ok(None);
    }

    let mut script = String::new();
    let adoption = adoption(database).await?;
    if let Some(height) = adoption {
        // Earlier contents stay, because this run may be unable to fetch them again.
        if database.has(PRIVATE.name).await? {
            script += &format!(
                "delete from ledger_private where id in
                 (select id from ledger_commitments where height >= {height});"
            );
        }
        script += &deletion_from(database, height).await?;
    }

    if database.has("ledger_private_links").await? {
        script += &database.dialect().of(PRIVATE_LINKS_STEP);
    }
    script += "update ledger_mirror set layout = 4;";
    database.execute_atomically(&script).await?;
    Ok(adoption)
}

/// The copy's first block with rules 6 or later.
async fn adoption(database: &Database) -> Result<Option<Height>, MirrorError> {
    let select = "select height, entry from ledger_registry where kind = 'rules' order by height";
    for row in &database.query(select).await? {
        if RulesVersion::new(database.cell(row, 1)?) >= RulesVersion::SIXTH {
            return Ok(Some(Height::new(database.cell(row, 0)?)));
        }
    }
    Ok(None)
}
