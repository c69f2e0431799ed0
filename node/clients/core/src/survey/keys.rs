//! Finds the rows of a sheet whose keys are equal or look alike. The survey must do this itself,
//! because a node sees only the rows of one request.

use std::collections::BTreeMap;

use minidlt_rules::api::rows::{ComparedRow, RowStatus};

use crate::{
    error::Reason,
    kept::{Digest, digest},
};

/// The first row of each key in a sheet.
#[derive(Default)]
pub(super) struct KeyIndex {
    /// All rows, by the names of their records.
    by_name: BTreeMap<Digest, usize>,
    /// The new rows, by the plain forms of their names, such as `7` for `007`.
    by_plain_name: BTreeMap<Digest, usize>,
}

impl KeyIndex {
    /// Adds a row. Returns an objection if an earlier row has its key, or one that looks the same.
    pub fn add(&mut self, row: usize, verdict: &ComparedRow) -> Option<Reason> {
        let name = digest(verdict.name.as_ref()?);
        let first_equal = *self.by_name.entry(name).or_insert(row);

        let first_similar = if verdict.status == RowStatus::New {
            let plain_name = verdict.plain_name.as_ref().map_or(name, digest);
            *self.by_plain_name.entry(plain_name).or_insert(row)
        } else {
            row
        };

        if first_equal != row {
            return Some(Reason::DuplicateKey { other: first_equal });
        }
        if first_similar != row {
            return Some(Reason::SimilarKey { other: first_similar });
        }
        None
    }

    /// Returns the first row whose record has this name.
    pub fn row_of(&self, name: &str) -> Option<usize> {
        self.by_name.get(&digest(name)).copied()
    }
}
