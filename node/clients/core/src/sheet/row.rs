//! A row as the user gave it. Front ends make one of each record of their input.

use std::borrow::Cow;

use minidlt_core::{
    content::Content,
    types::{Hash, Name},
};
use minidlt_rules::{
    advice::ComputedValue,
    api::rows::{ComparedRow, SheetRow},
};
use serde_json::Value;

use crate::{
    exports::{HOLDERS, marked_holders},
    merge::{EXPORT_CELLS, OWNER, REVISION},
};

/// A row before its comparison with the ledger.
#[derive(Debug, Clone)]
pub struct InputRow {
    /// The position of the row in its sheet, counted from 0.
    pub number: usize,
    pub given: SheetRow,
    /// Whether the row must share a transaction with the next one.
    pub(crate) is_tied: bool,
    /// The record that a run has made the row for.
    pub(crate) target: Option<Box<Target>>,
    /// The holders of the private record that the row was exported from.
    pub(crate) marked_holders: Option<Vec<String>>,
}

/// The one record that a row of a run stands for. Its key alone might also find a namesake.
#[derive(Debug, Clone)]
pub(crate) struct Target {
    pub name: String,
    /// The holders and the id of a private revision. A public one has neither.
    pub holders: Vec<Name>,
    pub private_id: Option<Hash>,

    /// Whether the user has named the record, instead of selecting it by a filter.
    pub is_named: bool,
    /// Whether the user's values may be meant for a private record.
    pub may_disclose: bool,
    /// The digest of the edit that the user has reviewed, if any.
    pub reviewed_edit: Option<Hash>,
}

impl InputRow {
    pub(crate) fn new(number: usize, given: SheetRow) -> Self {
        Self { number, given, is_tied: false, target: None, marked_holders: None }
    }

    /// Makes a row of any record, without interpreting its fields.
    pub fn whole(number: usize, content: Content) -> Self {
        Self::new(number, SheetRow { content, revision: None, owner: None })
    }

    /// Makes a row of a type with a key. The cells that an export adds are taken out of the
    /// content.
    pub fn keyed(number: usize, content: Content) -> Result<Self, String> {
        if !has_export_cells(&content)? {
            return Ok(Self::whole(number, content));
        }

        let mut record = content.to_json().unwrap_or_default();
        let revision = take_cell(&mut record, REVISION).map(parse_revision).transpose()?;
        let owner = take_cell(&mut record, OWNER).map(parse_owner).transpose()?;
        let marked_holders =
            marked_holders(&record).map(|names| names.into_iter().map(String::from).collect());
        take_cell(&mut record, HOLDERS);

        let content = Content::from_json(&record);
        Ok(Self { marked_holders, ..Self::new(number, SheetRow { content, revision, owner }) })
    }

    /// Returns the row's content with the computed values of its verdict.
    pub fn with_computed(&self, verdict: &ComparedRow) -> Cow<'_, Content> {
        match verdict.computed() {
            [] => Cow::Borrowed(&self.given.content),
            values => Cow::Owned(ComputedValue::apply_all(values, self.given.content.clone())),
        }
    }

    /// Returns the size of the row's encoded content.
    pub fn bytes(&self) -> usize {
        self.given.content.as_bytes().len()
    }
}

/// Returns whether a row has a cell that an export adds, without decoding its values.
fn has_export_cells(content: &Content) -> Result<bool, String> {
    let json = content.in_place().map_err(|error| error.to_string())?;
    let Some(members) = json.members().map_err(|error| error.to_string())? else {
        return Err("a keyed record must be a JSON object".into());
    };

    Ok(members.iter().any(|(name, _)| EXPORT_CELLS.contains(name)))
}

/// Removes a cell that an export has added, and returns it unless it is empty, as in a new row.
fn take_cell(record: &mut Value, name: &str) -> Option<Value> {
    let cell = record.as_object_mut()?.remove(name)?;
    let is_empty = cell.is_null() || cell == "" || cell == 0;
    if is_empty { None } else { Some(cell) }
}

fn parse_revision(cell: Value) -> Result<u64, String> {
    cell.as_u64().ok_or_else(|| format!("{REVISION} {cell} is not a revision"))
}

fn parse_owner(cell: Value) -> Result<Name, String> {
    let owner = cell.as_str().and_then(|name| name.parse().ok());
    owner.ok_or_else(|| format!("{OWNER} {cell} is not an organisation"))
}
