//! The flags that `record step` and `record upgrade` share: which records a run takes, and the file
//! in which a check saves them.

use std::path::{Path, PathBuf};

use minidlt_client::{
    ClientError, counted,
    files::{read_text, write_private},
    keyed::{CONSENT_REQUIRED, ReviewedRecord, RunScope},
};
use minidlt_import::Fields;
use minidlt_wire::ProblemKind;
use serde_json::{Value, json};

use super::{edit::assignment, key};
use crate::{flags::privacy::Privacy, output::to_device, say};

/// Limit: most bytes of a review. A run takes at most 200,000 records.
const REVIEW_BYTES: usize = 512 << 20;

#[derive(Debug, clap::Args)]
pub struct RunFlags {
    /// Filter by a condition, where OP is eq, ge, gt, le or lt; if repeated, all must match
    ///
    /// _owner:eq:ORGANISATION selects the records of one owner.
    #[arg(long = "where", value_name = "FIELD:OP:VALUE")]
    pub conditions: Vec<String>,
    #[command(flatten)]
    privacy: Privacy,
    /// Show what would happen, and what you would pay, without signing anything
    #[arg(long)]
    pub check: bool,
    /// With --check: save the records and their revisions in FILE, one on each line
    #[arg(long, value_name = "FILE", requires = "check")]
    out: Option<PathBuf>,
    /// Take only the records in FILE, as --check --out saved them; list those that have changed
    #[arg(long, value_name = "FILE")]
    reviewed: Option<PathBuf>,
}

/// An argument of a run.
#[derive(Debug, Clone)]
pub enum Argument {
    Key(String),
    Field { name: String, text: String },
}

impl Argument {
    pub fn parse(text: &str) -> Result<Self, String> {
        if !text.contains('=') {
            return key(text).map(Self::Key);
        }
        let (name, text) = assignment(text)?;
        Ok(Self::Field { name, text })
    }
}

impl RunFlags {
    pub fn scope(&self, keys: Vec<String>) -> Result<RunScope, ClientError> {
        let mut scope = RunScope {
            keys,
            private_to: self.privacy.holders.private_to.clone(),
            public_only: self.privacy.public_only,
            ..RunScope::default()
        };

        if let Some(path) = &self.reviewed {
            if !scope.keys.is_empty() {
                let what = "give either keys or --reviewed; to leave a record out, delete its line";
                return Err(ClientError::Usage(what.into()));
            }
            scope.reviewed = Some(read_review(path)?);
        }
        Ok(scope)
    }

    /// Writes the records of a check to the file of `--out`. Only its owner may read it, because
    /// they may be private.
    pub fn save(&self, records: &[ReviewedRecord]) -> Result<(), ClientError> {
        let Some(path) = &self.out else { return Ok(()) };

        let mut lines = String::new();
        for record in records {
            lines += &serde_json::to_string(record).unwrap_or_default();
            lines.push('\n');
        }
        write_private(path, lines, to_device)?;

        let file = path.display();
        if records.is_empty() {
            say::note(format_args!(
                "{file} has 0 records; to review those that need your consent, add --consent, \
                 which signs nothing in a check"
            ));
            return Ok(());
        }

        let count = counted(records.len(), "record");
        say::note(format_args!("{file} has {count}; to take just these, use --reviewed {file}"));
        Ok(())
    }
}

fn read_review(path: &Path) -> Result<Vec<ReviewedRecord>, ClientError> {
    let text = read_text(path, REVIEW_BYTES)?;

    let mut records = Vec::new();
    for (index, line) in text.trim_start_matches('\u{feff}').lines().enumerate() {
        if line.trim().is_empty() {
            continue;
        }

        // The parser's message could quote private content.
        let Ok(record) = serde_json::from_str(line) else {
            let what = format!("line {} is not a record as --check --out writes it", index + 1);
            return Err(ClientError::Content { path: path.into(), what });
        };
        records.push(record);
    }
    Ok(records)
}

/// Parses the value of a top-level field.
pub fn whole_value(fields: &Fields, field: &str, text: &str) -> Result<Value, ClientError> {
    let mut record = json!({});
    fields.assign(&mut record, field, text).map_err(ClientError::Usage)?;

    let unfit =
        || ClientError::Usage(format!("{field}: give a top-level field and its whole value"));
    record.get(field).cloned().ok_or_else(unfit)
}

/// Says what to do about the records that a run has left, by the kinds of their errors.
pub fn advice(kinds: &[&str]) -> &'static str {
    if kinds.contains(&CONSENT_REQUIRED) {
        return "review the list, name the records that you agree to, and add --consent";
    }
    if kinds.contains(&ProblemKind::AmbiguousKey.name()) {
        return "write KEY@OWNER, or add --private-to or --public-only";
    }
    "fix the causes, and repeat the command"
}
