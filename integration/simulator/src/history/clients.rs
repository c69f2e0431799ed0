//! What people do with a client: they load sheets, and take a step for many records.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::model::{Fields, Member};

/// `minidlt submit FILE --type TYPE`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Load {
    pub author: Member,
    pub record_type: String,
    /// Whole records, each with its `id`. Those of an export also have `_owner` and `_revision`.
    pub rows: Vec<Fields>,
    /// `--amend`.
    #[serde(default)]
    pub amend: bool,
    /// `--propose`. Breaks are proposed even without it.
    #[serde(default)]
    pub propose: bool,
    /// Whether all who are asked then sign what it has proposed.
    #[serde(default)]
    pub approved: bool,
    /// The client is killed when it has sent so many transactions, before the last one is
    /// committed.
    pub killed_after: Option<usize>,
}

/// `minidlt record step TYPE STATE`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Run {
    pub author: Member,
    pub record_type: String,
    pub state: String,
    /// The fields by which it selects records, each with the text that it must equal.
    pub only: BTreeMap<String, String>,
    /// `--consent`.
    #[serde(default)]
    pub consent: bool,
    /// As in [`Load`].
    pub killed_after: Option<usize>,
}

impl fmt::Display for Load {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} loads the {} sheet {}", self.author, self.record_type, json!(self.rows))?;
        let options = [
            (self.amend, " --amend"),
            (self.propose, " --propose"),
            (self.approved, ", which others sign"),
        ];
        options
            .iter()
            .filter(|(is_set, _)| *is_set)
            .try_for_each(|(_, words)| f.write_str(words))?;
        write_kill(f, self.killed_after)
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} takes the step to {} for each {}",
            self.author, self.state, self.record_type
        )?;
        self.only.iter().try_for_each(|(field, value)| write!(f, " with {field}: {value}"))?;
        if self.consent {
            f.write_str(" --consent")?;
        }
        write_kill(f, self.killed_after)
    }
}

fn write_kill(f: &mut fmt::Formatter<'_>, after: Option<usize>) -> fmt::Result {
    after.map_or(Ok(()), |count| write!(f, "; the client is killed at transaction {count}"))
}
