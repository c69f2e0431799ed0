//! Whose administrators may stop a node, copy its ledger, and so on.

use crate::error::Problem;

/// The administrators that may use the paths of a node's API below `/v1/admin`. All may compare its
/// chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Administrators {
    /// The administrators of all organisations.
    All,
    /// The administrators of the node's organisation.
    Own,
}

impl Administrators {
    pub(crate) fn check(word: String) -> Result<Self, Problem> {
        match word.as_str() {
            "all" => Ok(Self::All),
            "own" => Ok(Self::Own),
            _ => Err(Problem::Administrators(word)),
        }
    }
}
