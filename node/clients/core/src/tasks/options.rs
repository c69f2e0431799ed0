//! The options of the tasks that commit or propose rows.

use minidlt_rules::api::rows::COMPARED_ROWS;
use serde::Deserialize;

use super::failure::Failure;
use crate::sheet::Sheet;

/// How the caller wants rows to reach the ledger.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Delivery {
    /// Whether rows that need other people are proposed.
    pub propose: bool,
    /// Whether the caller has the keys of other people.
    pub endorsers: bool,
    /// Whether the rows replace an earlier proposal.
    pub replaces: bool,
    /// What gets a proposal of its own: `parties` or `row`.
    per: Option<String>,
    /// How long private records without a key are kept, in milliseconds.
    pub keep_for: Option<u64>,
}

impl Delivery {
    /// Returns whether an existing proposal may take the place of a new one. It would lack the
    /// endorsers' signatures, and replace nothing.
    pub fn may_reuse_proposals(&self) -> bool {
        !self.endorsers && !self.replaces
    }

    pub fn rows_per_proposal(&self, sheet: &Sheet) -> Result<usize, Failure> {
        match self.per.as_deref() {
            None | Some("parties") => Ok(sheet.rows_per_transaction(COMPARED_ROWS)),
            Some("row") => Ok(1),
            Some(_) => Err(Failure::Usage(r#"per: "parties" or "row" is expected"#.into())),
        }
    }

    /// Refuses a replacement that is not exactly one proposal.
    pub fn check_proposal_count(&self, count: usize) -> Result<(), Failure> {
        if self.replaces && count != 1 {
            let what = format!("replaces: these rows make {count} proposals, and must make one");
            return Err(Failure::Usage(what));
        }
        Ok(())
    }
}
