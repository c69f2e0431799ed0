//! What somebody wants done to one record, and the edit that does it.

use std::collections::BTreeMap;

use minidlt_client_core::{edits::HeldEdit, sheet::replacement};
use minidlt_protocol::keyed::Compute;
use minidlt_protocol::{
    keyed::{Edit, is_same},
    transaction::Content,
    types::Name,
};
use minidlt_wire::{OneRecordQuery, ProblemKind, Record, Rows, SheetRow};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::{error::ClientError, transport::node::NodeClient};

/// Creates a record (`create`), amends one (`key`, with `set` or `remove`), or cancels one (`key`
/// and `cancel`).
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Request {
    #[serde(rename = "type")]
    pub record_type: Name,
    /// The content of a new record.
    pub create: Option<Value>,
    /// A key, or `KEY@OWNER`.
    pub key: Option<String>,
    /// The revision that the record must have. Any if left out.
    pub revision: Option<u64>,
    /// Fields at the top level, with their new values.
    #[serde(default)]
    pub set: Map<String, Value>,
    /// Fields at the top level that go.
    #[serde(default)]
    pub remove: Vec<String>,
    #[serde(default)]
    pub cancel: bool,
}

impl Request {
    /// One that asks for nothing yet.
    pub fn of(record_type: Name, key: &str) -> Self {
        let key = Some(key.into());
        let set = Map::new();
        let remove = Vec::new();
        Self { record_type, create: None, key, revision: None, set, remove, cancel: false }
    }

    /// Returns the edits of these requests with their holders, for [`super::changes_of`]. There are
    /// none if nothing would change. `private` is the parameter of the API.
    pub async fn held_edits(
        requests: &[Self],
        node: &NodeClient,
        private: Option<bool>,
    ) -> Result<Vec<HeldEdit>, ClientError> {
        let mut edits = Vec::new();
        let mut done = None;
        for request in requests {
            match request.edit(node, private).await? {
                Some(edit) => edits.push(edit),
                None => {
                    done = request.key.as_ref().map(|key| format!("{} {key}", request.record_type))
                }
            }
        }
        // The rest alone might be half a swap.
        match done.filter(|_| !edits.is_empty()) {
            Some(record) => Err(ClientError::Usage(format!(
                "{record} needs no change, but other records do; review them"
            ))),
            None => Ok(edits),
        }
    }

    async fn edit(
        &self,
        node: &NodeClient,
        private: Option<bool>,
    ) -> Result<Option<HeldEdit>, ClientError> {
        let amends = !self.set.is_empty() || !self.remove.is_empty();
        match (&self.create, &self.key) {
            (Some(content), None) if !amends && !self.cancel && self.revision.is_none() => {
                let edit = Edit::create(self.record_type.clone(), Content::from_json(content));
                Ok(Some(HeldEdit { edit, holders: vec![] }))
            }
            (None, Some(key)) if amends != self.cancel => {
                let query = OneRecordQuery { private, ..OneRecordQuery::default() };
                let current = node.held_record(&self.record_type, key, &query).await?;
                Ok(self.replace(&current)?.map(|edit| HeldEdit { edit, holders: current.holders }))
            }
            _ => Err(ClientError::Usage(format!(
                "an edit of a {} has `create`; or `key`, with either `set` and `remove`, or \
                 `cancel`",
                self.record_type
            ))),
        }
    }

    /// The edit that replaces this revision. `None` if it would change nothing.
    pub fn replace(&self, current: &Record) -> Result<Option<Edit>, ClientError> {
        if let Some(named) = self.revision.filter(|named| *named != current.revision) {
            let record = format!("{} {}", current.record_type, current.name);
            return Err(ClientError::OtherRevision { record, named, found: current.revision });
        }
        if self.cancel {
            return Ok((!current.cancelled).then(|| replacement(current, None)));
        }
        let before = current.content.to_json().unwrap_or_default();
        let mut content = before.as_object().cloned().unwrap_or_default();
        content.retain(|field, _| !self.remove.contains(field));
        content.extend(self.set.clone());
        let content = Value::Object(content);
        Ok((current.cancelled || !is_same(&before, &content))
            .then(|| replacement(current, Some(&content))))
    }
}

/// The first record of these edits that a sheet could not have for this kind of reason, and the
/// reason.
pub async fn first_refused(
    edits: &[Edit],
    kind: ProblemKind,
    node: &NodeClient,
) -> Result<Option<(String, String)>, ClientError> {
    let mut types: BTreeMap<&Name, Vec<SheetRow>> = BTreeMap::new();
    for edit in edits {
        let row = edit.content.clone().map(|content| SheetRow {
            content,
            revision: None,
            owner: edit.owner.clone(),
        });
        types.entry(&edit.record_type).or_default().extend(row);
    }
    let catalog = node.type_catalog().await?;
    for (record_type, rows) in types {
        let private = kind == ProblemKind::SuspiciousKey
            && catalog.get(record_type).is_some_and(|rules| rules.private.is_some());
        let asked = Rows { rows, private, skip_references: private, ..Rows::default() };
        // A missing value would hide the other reasons.
        let asked = if catalog.computes(record_type) {
            Rows { compute: Some(Compute::Unchanged), skip_references: false, ..asked }
        } else {
            asked
        };
        for verdict in node.compare_all(record_type, asked).await? {
            if let Some(why) = verdict.refusal.filter(|why| why.kind == kind.name()) {
                return Ok(Some((
                    format!("{record_type} {}", verdict.name.unwrap_or_default()),
                    why.detail,
                )));
            }
        }
    }
    Ok(None)
}
