//! Reads the rows of a file for the client core, and turns the core's errors into messages that
//! name places in the file. The survey and the load of a file both use it.

use minidlt_client_core::{
    error::{Reason, RowError},
    sheet::InputRow,
};
use minidlt_import::{Layout, Place, Record, RecordError};
use minidlt_protocol::{
    keyed::{FieldChange, MAX_KEYED_RECORD_BYTES},
    record_type::Fit,
    transaction::Content,
    types::Name,
};
use serde_json::Value;

use super::{holders::Holders, words::differences};
use crate::{
    api::attachments::AttachmentFile, submission::input::InputFile, transport::node::NodeClient,
};

/// A file with records of a type that has a key.
pub struct Sheet<'a> {
    /// The node that compares the rows with the ledger.
    pub node: &'a NodeClient,
    pub file: &'a InputFile,
    pub layout: &'a Layout,
    pub record_type: &'a Name,
    /// Whether a row may amend its record.
    pub amend: bool,
    /// Whether a row may restore an earlier revision, have a suspicious key, or publish a private
    /// record.
    pub insist: bool,
    /// The holders of the rows. `None` if the type and the existing records decide.
    pub holders: Option<&'a Holders<'a>>,
    /// The files to attach to the sheet's only record, if there are no `holders`.
    pub documents: &'a [AttachmentFile],
}

impl Sheet<'_> {
    /// Reads the file from its start, and returns each row with its place.
    pub(super) fn read(
        &self,
    ) -> Result<impl Iterator<Item = Result<(Place, InputRow), RecordError>>, RecordError> {
        let records = self.file.records(self.layout)?;

        Ok(records.enumerate().map(move |(number, record)| {
            let Record { place, value } = record?;
            let row = parse_row(number, &value).map_err(|message| self.invalid(place, message))?;
            Ok((place, row))
        }))
    }

    /// Returns the error for an invalid row at this place of the file.
    pub(super) fn invalid(&self, place: Place, message: String) -> RecordError {
        RecordError::Invalid { file: self.file.name().into(), place, what: message }
    }

    /// Returns the files to attach to the sheet's only record.
    pub(super) fn files(&self) -> &[AttachmentFile] {
        match self.holders {
            Some(holders) => holders.attached,
            None => self.documents,
        }
    }

    /// Returns the place of a refused row or, if the error is in one of its lines, of that line.
    pub(super) fn place_of(&self, error: &RowError, places: &[Place]) -> Place {
        let row_place = places[error.row];
        let Reason::Refused(refusal) = &error.reason else { return row_place };

        let field = refusal.errors.first().and_then(|detail| detail.field.as_deref());
        self.layout.place_of(row_place, field)
    }

    /// Explains why a row cannot be loaded. `places` has the place of each row.
    pub(super) fn explained(&self, error: &RowError, places: &[Place]) -> String {
        let record = self.described(&error.name, &[]);
        let record_with_changes = self.described(&error.name, &error.changes);

        match &error.reason {
            Reason::Refused(refusal) => format!("{record_with_changes}: {}", refusal.detail),
            Reason::Differs {} => record_with_changes,
            Reason::Overtaken { revision } => {
                format!("{record_with_changes}: somebody has made revision {revision}")
            }
            Reason::NeedsSignatures { people } => format!("{record}: it needs {people}"),

            Reason::NoKey {} => format!("type {record} has no key"),
            Reason::DuplicateKey { other } => {
                let other_row = self.file.describe(places[*other]);
                format!("{record}: {other_row} has the same key")
            }
            Reason::SimilarKey { other } => {
                let other_row = self.file.describe(places[*other]);
                format!("{record}: {other_row} has a key that looks the same")
            }

            Reason::MissingReference { target } => format!(
                "it names {} {target}, which is neither on the ledger nor in this file",
                self.record_type
            ),
            Reason::LongCycle { rows, limit } => format!(
                "it is one of {rows} rows that name each other in a cycle, and a transaction holds \
                 {limit}; load them without these references first, then amend them"
            ),
        }
    }

    /// Describes a row by its type, the name of its record, and what it would change.
    pub(super) fn described(&self, name: &Option<String>, changes: &[FieldChange]) -> String {
        let record_type = self.record_type;
        let Some(name) = name else { return record_type.to_string() };

        let name = self.short_name(name);
        let separator = if changes.is_empty() { "" } else { ": " };
        format!("{record_type} {name}{separator}{}", differences(changes))
    }

    /// Returns a record's name without `@OWNER` if the user's organisation owns it.
    fn short_name<'n>(&self, name: &'n str) -> &'n str {
        let Some(organisation) = self.node.user_organisation() else { return name };
        name.strip_suffix(&format!("@{organisation}")).unwrap_or(name)
    }
}

fn parse_row(number: usize, value: &Value) -> Result<InputRow, String> {
    let row = InputRow::keyed(number, Content::from_json(value))?;

    // The node checks the schema, because a row may be only a part of its record.
    let fit = Fit { schema: None, bytes: MAX_KEYED_RECORD_BYTES, private: None };
    fit.check(row.given.content.clone()).map_err(|error| error.to_string())?;

    Ok(row)
}
