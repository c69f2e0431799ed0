//! Records with a key.

use std::mem;

use minidlt_protocol::{keyed::Edit, types::Name};
use minidlt_wire::{
    ComparedRow, ComparedRows, LinksQuery, OneRecordQuery, ProblemKind, Record, RecordHistory, RecordLinks, RecordPage,
    RecordQuery, RecordsQuery, RevisionsQuery, Rows, limits::COMPARED_ROWS,
};
use serde_json::json;

use super::retry::patiently;
use crate::{
    error::ClientError,
    transport::{
        node::{JSON, NodeClient},
        url::{record_path, with_query},
    },
};

impl NodeClient {
    /// A page of the records of a type.
    pub async fn records(&self, record_type: &Name, query: &RecordsQuery) -> Result<RecordPage, ClientError> {
        patiently(async || self.get(&with_query(&format!("/v1/records/{record_type}"), query)).await).await
    }

    /// A page of the records that the links of one lead to. [`crate::keyed::walk`] gets all.
    pub async fn record_links(&self, of: &Name, name: &str, query: &LinksQuery) -> Result<RecordLinks, ClientError> {
        patiently(async || self.get(&with_query(&format!("{}/links", record_path(of, name)), query)).await).await
    }

    /// A record as it is, or as it was. `name` is its key, or `KEY@OWNER`.
    pub async fn record(&self, record_type: &Name, name: &str, at: &RecordQuery) -> Result<Record, ClientError> {
        self.get(&with_query(&record_path(record_type, name), at)).await
    }

    /// The same, where the query may name the holders of a private record.
    pub async fn held_record(&self, of: &Name, name: &str, query: &OneRecordQuery) -> Result<Record, ClientError> {
        self.get(&with_query(&record_path(of, name), query)).await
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
        patiently(async || self.read(async |node| node.post(&path, JSON, body.clone()).await).await).await
    }

    /// The same for all rows, in as many requests as it takes.
    pub async fn compare_all(&self, record_type: &Name, mut asked: Rows) -> Result<Vec<ComparedRow>, ClientError> {
        let rows = mem::take(&mut asked.rows);
        let (mut verdicts, mut most) = (Vec::new(), rows.len().min(COMPARED_ROWS));
        while verdicts.len() < rows.len() {
            asked.rows = rows[verdicts.len()..].iter().take(most).cloned().collect();
            match self.compare(record_type, &asked).await {
                Ok(answer) if (1..=asked.rows.len()).contains(&answer.rows.len()) => verdicts.extend(answer.rows),
                Ok(_) => return Err(self.unexpected("a comparison of other rows")),
                Err(error) if error.is(ProblemKind::PayloadTooLarge) && most > 1 => most /= 2,
                Err(error) => return Err(error),
            }
        }
        Ok(verdicts)
    }

    /// Has the node check edits, before they are signed.
    pub async fn check_edits(&self, edits: &[Edit]) -> Result<(), ClientError> {
        self.check_unsigned(&json!({ "revise": edits })).await
    }
}
