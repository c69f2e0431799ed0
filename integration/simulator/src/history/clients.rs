//! What people do with a client: they load sheets, edit a record, and take a step or upgrade for
//! many records.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    options::{Flags, Selection, write_options},
    story::plain,
};
use crate::model::{Fields, Member, RecordAddress};

/// `minidlt submit FILE --type TYPE`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Load {
    pub author: Member,
    pub record_type: String,
    /// Each has its `id`. Those of an export also have `_owner` and `_revision`.
    pub rows: Vec<Fields>,
    /// Whether the rows are a table, in which null is an empty cell, and a record keeps the fields
    /// that have no column. Otherwise they are whole records.
    #[serde(default)]
    pub is_table: bool,
    /// `--amend`.
    #[serde(default)]
    pub amend: bool,
    /// `--propose`. Breaks are proposed even without it.
    #[serde(default)]
    pub propose: bool,
    #[serde(default)]
    pub flags: Flags,
    /// Whether its user first reads what `--check` reports.
    #[serde(default)]
    pub previewed: bool,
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
    #[serde(default)]
    pub selection: Selection,
    /// `--consent`.
    #[serde(default)]
    pub consent: bool,
    /// `--no-consent`.
    #[serde(default)]
    pub no_consent: bool,
    /// As in [`Load`].
    pub killed_after: Option<usize>,
}

/// `minidlt record upgrade TYPE`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UpgradeRun {
    pub author: Member,
    pub record_type: String,
    /// As in [`Run`].
    pub only: BTreeMap<String, String>,
    #[serde(default)]
    pub selection: Selection,
    /// `--consent`.
    #[serde(default)]
    pub consent: bool,
    /// As in [`Load`].
    #[serde(default)]
    pub approved: bool,
}

/// One edit through a client library. All who are asked read what they pay, and sign it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SingleEdit {
    pub author: Member,
    pub change: RecordChange,
    #[serde(default)]
    pub flags: Flags,
    /// Whether it uses the task `apply`, which takes several edits, instead of `edit`.
    #[serde(default)]
    pub is_listed: bool,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum RecordChange {
    Create {
        record_type: String,
        content: Fields,
    },
    /// Null removes a field.
    Set {
        record: RecordAddress,
        fields: Fields,
    },
    Cancel(RecordAddress),
}

impl Load {
    /// Returns a load of whole records, without options.
    pub fn new(author: Member, record_type: &str, rows: Vec<Fields>) -> Self {
        Self {
            author,
            record_type: record_type.into(),
            rows,
            is_table: false,
            amend: false,
            propose: false,
            flags: Flags::default(),
            previewed: false,
            approved: false,
            killed_after: None,
        }
    }
}

impl Run {
    /// Returns a run over all records of a type, without options.
    pub fn new(author: Member, record_type: &str, state: &str) -> Self {
        Self {
            author,
            record_type: record_type.into(),
            state: state.into(),
            only: BTreeMap::new(),
            selection: Selection::default(),
            consent: false,
            no_consent: false,
            killed_after: None,
        }
    }
}

impl RecordChange {
    pub fn record_type(&self) -> &str {
        match self {
            Self::Create { record_type, .. } => record_type,
            Self::Set { record, .. } | Self::Cancel(record) => &record.record_type,
        }
    }
}

impl fmt::Display for Load {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = if self.previewed { "checks and loads" } else { "loads" };
        let form = if self.is_table { "table" } else { "sheet" };
        write!(f, "{} {verb} the {} {form} {}", self.author, self.record_type, json!(self.rows))?;

        write_options(f, &[(self.amend, " --amend"), (self.propose, " --propose")])?;
        self.flags.fmt(f)?;
        write_options(f, &[(self.approved, ", which others sign")])?;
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
        write_conditions(f, &self.only)?;
        write_options(f, &[(self.consent, " --consent"), (self.no_consent, " --no-consent")])?;
        self.selection.fmt(f)?;
        write_kill(f, self.killed_after)
    }
}

impl fmt::Display for UpgradeRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} upgrades each {}", self.author, self.record_type)?;
        write_conditions(f, &self.only)?;
        write_options(f, &[(self.consent, " --consent")])?;
        self.selection.fmt(f)?;
        write_options(f, &[(self.approved, ", which others sign")])
    }
}

impl fmt::Display for SingleEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "With a library, {} ", self.author)?;
        match &self.change {
            RecordChange::Create { record_type, content } => {
                write!(f, "creates the {record_type} {}", plain(content))?;
            }
            RecordChange::Set { record, fields } => {
                write!(f, "sets {} in {record}", plain(fields))?;
            }
            RecordChange::Cancel(record) => write!(f, "cancels {record}")?,
        }

        self.flags.fmt(f)?;
        write_options(f, &[(self.is_listed, ", in a list of edits")])
    }
}

fn write_conditions(f: &mut fmt::Formatter<'_>, only: &BTreeMap<String, String>) -> fmt::Result {
    only.iter().try_for_each(|(field, value)| write!(f, " with {field}: {value}"))
}

fn write_kill(f: &mut fmt::Formatter<'_>, after: Option<usize>) -> fmt::Result {
    after.map_or(Ok(()), |count| write!(f, "; the client is killed at transaction {count}"))
}
