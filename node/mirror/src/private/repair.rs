//! Repairs the private contents of a copy. They may be the last copies, so each row stays until a
//! node has sent its replacement.

use std::collections::BTreeSet;

use minidlt_protocol::types::{Hash, Height};

use super::Contents;
use crate::{
    database::Database,
    error::{Fault, MirrorError},
    gaps,
    holding::Holding,
    layout::{COMMITMENTS, EXTRACTS, PRIVATE, PRIVATE_EXTRACTS, PRIVATE_POSTINGS},
    table::Table,
};

/// Which contents one pass over the holdings requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pass {
    Missing,
    /// All, and each one that arrives replaces its row.
    Repair,
}

impl Pass {
    /// Returns the SQL condition for the contents to request, given that for the missing ones.
    pub fn wanted(self, is_missing: &str) -> &str {
        match self {
            Self::Missing => is_missing,
            Self::Repair => "true",
        }
    }

    /// Returns the holdings of a page that already have a row in this table.
    pub async fn stored(
        self,
        database: &Database,
        table: Table,
        page: &[Holding],
    ) -> Result<BTreeSet<Hash>, MirrorError> {
        if self == Self::Missing {
            return Ok(BTreeSet::new());
        }

        let ids: Vec<_> = page.iter().map(|holding| holding.id).collect();
        let select = format!("select id from {} where {}", table.name, gaps::is_among(&ids));
        database.query(&select).await?.iter().map(|row| database.cell(row, 0)).collect()
    }
}

impl Contents {
    /// Asks for all contents again, and replaces each one that arrives. `last` is the block up to
    /// which they were copied.
    pub fn repair(&mut self, last: Height) {
        if self.fetches {
            self.records.pass = Pass::Repair;
            self.movements.pass = Pass::Repair;
        }
        self.extracts.restated_up_to = last;
    }

    pub fn is_repairing(&self) -> bool {
        self.records.pass == Pass::Repair || self.movements.pass == Pass::Repair
    }
}

/// Refuses a copy with contents that no block names. They may be the last copies of what the chain
/// has lost, and their movements would falsify balances. The copy must have all blocks.
pub async fn check_no_strays(database: &Database) -> Result<(), MirrorError> {
    let mut deletions = Vec::new();
    for (table, id, names) in [
        (PRIVATE, "id", COMMITMENTS),
        (PRIVATE_POSTINGS, "extract_id", EXTRACTS),
        (PRIVATE_EXTRACTS, "id", EXTRACTS),
    ] {
        let table = table.name;
        let strays = format!("select {id} from {table} except select id from {}", names.name);
        if !database.query(&format!("{strays} limit 1")).await?.is_empty() {
            deletions.push(format!("delete from {table} where {id} in ({strays});"));
        }
    }

    if deletions.is_empty() {
        return Ok(());
    }
    Err(database.fault(Fault::Unfit(format!(
        "it has private contents that no block names, and perhaps their last copies; save what you \
         need, run this SQL, and start the same command again: {}",
        deletions.join(" ")
    ))))
}
