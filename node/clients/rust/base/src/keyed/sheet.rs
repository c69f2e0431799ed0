//! Reads the rows of a file for the client core, and words what that says about them.

use minidlt_client_core::{
    error::{Reason, RowError},
    sheet::InputRow,
};
use minidlt_import::{Layout, Place, Record, RecordError};
use minidlt_protocol::{
    keyed::{Edit, FieldChange, MAX_KEYED_RECORD_BYTES},
    record_type::Fit,
    transaction::Content,
    types::Name,
};
use minidlt_wire::{NeededSigner, PrivateFields};

use super::{holders::Holders, words::differences};
use crate::{
    api::attachments::AttachmentFile, submission::input::InputFile, transport::node::NodeClient,
};

/// A file with records of a type that has a key.
pub struct Sheet<'a> {
    pub node: &'a NodeClient,
    pub file: &'a InputFile,
    pub layout: &'a Layout,
    pub record_type: &'a Name,
    /// Whether a row may amend its record.
    pub amend: bool,
    /// Whether a row may bring an earlier revision back, have a suspicious key, or publish a
    /// private record.
    pub insist: bool,
    /// `None` if the type and the existing records decide.
    pub holders: Option<&'a Holders<'a>>,
    /// The files that belong to its only record, if there are no `holders`.
    pub documents: &'a [AttachmentFile],
}

/// What a row does to the ledger.
#[derive(Debug, Clone)]
pub struct RowEdit {
    pub place: Place,
    pub edit: Edit,
    /// The signatures that it needs besides the author's.
    pub needs: Vec<NeededSigner>,
    /// The people among these, in words. Empty if it needs nobody.
    pub waits_for: String,
    /// What a private record must have besides.
    pub private: PrivateFields,
}

impl Sheet<'_> {
    /// All rows, from the first.
    pub(super) fn read(
        &self,
    ) -> Result<impl Iterator<Item = Result<(Place, InputRow), RecordError>>, RecordError> {
        // The node checks the schema, because a row may be only a part of its record.
        let fit = Fit { schema: None, bytes: MAX_KEYED_RECORD_BYTES, private: None };
        Ok(self.file.records(self.layout)?.enumerate().map(move |(number, record)| {
            let Record { place, value } = record?;
            let row = InputRow::keyed(number, Content::from_json(&value))
                .map_err(|what| self.invalid(place, what))?;
            fit.check(row.given.content.clone())
                .map_err(|unfit| self.invalid(place, unfit.to_string()))?;
            Ok((place, row))
        }))
    }

    pub(super) fn invalid(&self, place: Place, what: String) -> RecordError {
        RecordError::Invalid { file: self.file.name().into(), place, what }
    }

    pub(super) fn files(&self) -> &[AttachmentFile] {
        self.holders.map_or(self.documents, |holders| holders.attached)
    }

    /// The place of a row or, if the error is in one of its lines, of that line.
    pub(super) fn place_of(&self, error: &RowError, places: &[Place]) -> Place {
        let Reason::Refused(refusal) = &error.reason else { return places[error.row] };
        self.layout.place_of(
            places[error.row],
            refusal.errors.first().and_then(|detail| detail.field.as_deref()),
        )
    }

    /// Why a row cannot be loaded. `places` has the place of each row.
    pub(super) fn explained(
        &self,
        RowError { name, changes, reason, .. }: &RowError,
        places: &[Place],
    ) -> String {
        let record = self.described(name, &[]);
        let described = self.described(name, changes);
        match reason {
            Reason::Refused(refusal) => format!("{described}: {}", refusal.detail),
            Reason::DuplicateKey { other } => {
                format!("{record}: {} has the same key", self.file.describe(places[*other]))
            }
            Reason::SimilarKey { other } => {
                format!(
                    "{record}: {} has a key that looks the same",
                    self.file.describe(places[*other])
                )
            }
            Reason::MissingReference { target } => {
                format!(
                    "it names {} {target}, which is neither on the ledger nor in this file",
                    self.record_type
                )
            }
            Reason::LongCycle { rows, limit } => format!(
                "it is one of {rows} rows that name each other in a cycle, and a transaction holds \
                 {limit}; load them without these references first, then amend them"
            ),
            Reason::Differs {} => described,
            Reason::NeedsSignatures { people } => format!("{record}: it needs {people}"),
            Reason::NoKey {} => format!("type {record} has no key"),
            Reason::Overtaken { revision } => {
                format!("{described}: somebody has made revision {revision}")
            }
        }
    }

    /// A row's record, and what the row would change.
    pub(super) fn described(&self, name: &Option<String>, changes: &[FieldChange]) -> String {
        let Some(name) = name else { return self.record_type.to_string() };
        let own = self
            .node
            .asker
            .as_ref()
            .and_then(|asker| name.strip_suffix(&format!("@{}", asker.organisation)));
        let between = if changes.is_empty() { "" } else { ": " };
        format!("{} {}{between}{}", self.record_type, own.unwrap_or(name), differences(changes))
    }
}
