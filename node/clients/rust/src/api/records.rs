//! Records with a key.

use minidlt_protocol::{keyed::Edit, types::Name};
use minidlt_wire::{ComparedRows, Record, RecordHistory, RecordQuery, RevisionsQuery, Rows};
use serde_json::json;

use crate::{
    error::ClientError,
    transport::{
        node::{JSON, NodeClient},
        url::{record_path, with_query},
    },
};

impl NodeClient {
    /// A record as it is, or as it was. `name` is its key, or `KEY@OWNER`.
    pub async fn record(&self, record_type: &Name, name: &str, at: &RecordQuery) -> Result<Record, ClientError> {
        self.get(&with_query(&record_path(record_type, name), at)).await
    }

    /// A page of a record's revisions.
    pub async fn record_history(
        &self,
        record_type: &Name,
        name: &str,
        query: &RevisionsQuery,
    ) -> Result<RecordHistory, ClientError> {
        self.get(&with_query(&format!("{}/history", record_path(record_type, name)), query)).await
    }

    /// What would become of these rows. The answer may end before the last one.
    pub async fn compare(&self, record_type: &Name, rows: &Rows) -> Result<ComparedRows, ClientError> {
        let (path, body) = (format!("/v1/record-types/{record_type}/compare"), json!(rows).to_string().into_bytes());
        self.read(async |node| node.post(&path, JSON, body.clone()).await).await
    }

    /// Has the node check edits, before they are signed.
    pub async fn check_edits(&self, edits: &[Edit]) -> Result<(), ClientError> {
        self.check_unsigned(&json!({ "revise": edits })).await
    }
}
