//! Records with a key.

use std::time::Duration;

use minidlt_client_core::{
    catalog::TypeCatalog,
    error::Error,
    host::{
        Host, KeyedTypes, ListPage, NEEDS_OWN_NODE, PAUSE_MILLIS, compare_all, compare_path,
        version_path,
    },
    inbox::{Break, breaks},
    private::edits_of,
};
use minidlt_protocol::{
    draft::Draft,
    keyed::Edit,
    private::PrivateContent,
    transaction::Operation,
    types::{Hash, Name},
};
use minidlt_wire::{
    ComparedRow, ComparedRows, LinksQuery, OneRecordQuery, Record, RecordHistory, RecordLinks,
    RecordPage, RecordQuery, RecordsQuery, RevisionsQuery, Rows, WithGaps,
};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::retry::patiently;
use crate::{
    error::ClientError,
    signer::random_seed,
    transport::{
        node::{JSON, NodeClient},
        url::{record_path, with_query},
    },
};

impl NodeClient {
    /// A page of the records of a type.
    pub async fn records(
        &self,
        record_type: &Name,
        query: &RecordsQuery,
    ) -> Result<RecordPage, ClientError> {
        Ok(self.records_with_gaps(record_type, query).await?.answer)
    }

    /// Returns a page of the records of a type, and names the private records that it lacks.
    /// Those are an error, unless the client is [partial](Self::with_partial).
    pub async fn records_with_gaps(
        &self,
        record_type: &Name,
        query: &RecordsQuery,
    ) -> Result<WithGaps<RecordPage>, ClientError> {
        patiently(async || self.get_records(&format!("/v1/records/{record_type}"), query).await)
            .await
    }

    /// A page of the records that the links of one lead to. [`crate::keyed::walk_with_gaps`] gets
    /// all.
    pub async fn record_links(
        &self,
        of: &Name,
        name: &str,
        query: &LinksQuery,
    ) -> Result<RecordLinks, ClientError> {
        Ok(self.record_links_with_gaps(of, name, query).await?.answer)
    }

    /// Returns a page of the records that a record's links lead to, and names the private records
    /// that the page lacks.
    pub async fn record_links_with_gaps(
        &self,
        of: &Name,
        name: &str,
        query: &LinksQuery,
    ) -> Result<WithGaps<RecordLinks>, ClientError> {
        patiently(async || {
            self.get_records(&format!("{}/links", record_path(of, name)), query).await
        })
        .await
    }

    /// A record as it is, or as it was. `name` is its key, or `KEY@OWNER`.
    pub async fn record(
        &self,
        record_type: &Name,
        name: &str,
        at: &RecordQuery,
    ) -> Result<Record, ClientError> {
        self.get(&with_query(&record_path(record_type, name), at)).await
    }

    /// Returns a record by its key, or by `KEY@OWNER`. The query may name the holders of a private
    /// record.
    pub async fn held_record(
        &self,
        of: &Name,
        name: &str,
        query: &OneRecordQuery,
    ) -> Result<Record, ClientError> {
        Ok(self.get_records(&record_path(of, name), query).await?.answer)
    }

    /// Returns a page of a record's revisions, and names those that it lacks.
    pub async fn record_history_with_gaps(
        &self,
        record_type: &Name,
        name: &str,
        query: &RevisionsQuery,
    ) -> Result<WithGaps<RecordHistory>, ClientError> {
        let path = format!("{}/history", record_path(record_type, name));
        self.get_records(&path, query).await
    }

    async fn get_records<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &impl Serialize,
    ) -> Result<WithGaps<T>, ClientError> {
        self.get_with_gaps(&with_query(path, query)).await
    }

    /// The current rules. A record may live under earlier ones: see [`Self::type_catalog`].
    pub async fn keyed_types(&self) -> Result<KeyedTypes, ClientError> {
        Ok(KeyedTypes::clone(&*self.type_catalog().await?))
    }

    pub async fn type_catalog(&self) -> Result<TypeCatalog, ClientError> {
        TypeCatalog::fetch(self).await.map_err(|error| self.error_of(error))
    }

    /// The parties' rows that differ from their records, and wait as proposals.
    pub async fn breaks(&self, of: &Name) -> Result<Vec<Break>, ClientError> {
        breaks(self, of, &self.type_catalog().await?).await.map_err(|error| self.error_of(error))
    }

    /// What would become of these rows. The answer may end before the last one.
    pub async fn compare(
        &self,
        record_type: &Name,
        rows: &Rows,
    ) -> Result<ComparedRows, ClientError> {
        self.compare_at(&compare_path(record_type, true), rows).await
    }

    async fn compare_at(&self, path: &str, rows: &Rows) -> Result<ComparedRows, ClientError> {
        let body =
            serde_json::to_vec(rows).map_err(|error| ClientError::Edit(error.to_string()))?;
        patiently(async || self.read(async |node| node.post(path, JSON, body.clone()).await).await)
            .await
    }

    /// Returns what would become of each row, in as many requests as it takes.
    pub async fn compare_all(
        &self,
        record_type: &Name,
        asked: Rows,
    ) -> Result<Vec<ComparedRow>, ClientError> {
        compare_all(self, record_type, asked).await.map_err(|error| self.error_of(error))
    }

    /// The private records of an operation as edits; see [`edits_of`].
    pub async fn private_edits<'a>(
        &self,
        (operation, contents): (&Operation, impl IntoIterator<Item = &'a PrivateContent>),
        types: &KeyedTypes,
    ) -> Result<Vec<Option<Edit>>, ClientError> {
        edits_of((self, types), operation, contents).await.map_err(|error| self.error_of(error))
    }

    /// Returns a transaction's private records as edits, only to show what it pays. The list is
    /// empty if it moves no private book, or the node does not answer.
    pub async fn private_moves(&self, draft: &Draft) -> Vec<Option<Edit>> {
        let operation = &draft.body.operation;
        if operation.private_records().iter().all(|record| record.consent.is_none()) {
            return Vec::new();
        }
        let edits = async {
            self.private_edits((operation, draft.contents()), &self.keyed_types().await?).await
        };
        edits.await.unwrap_or_default()
    }

    /// Performs a request `http` of a task of the client core.
    pub async fn ask(&self, path: &str, body: Option<&str>) -> Result<Value, ClientError> {
        match body {
            Some(body) => patiently(async || self.post(path, JSON, body.into()).await).await,
            None => patiently(async || self.get(path).await).await,
        }
    }

    /// An error of the client core.
    pub(crate) fn error_of(&self, error: Error<ClientError>) -> ClientError {
        match error {
            Error::Host { cause, .. } => cause,
            Error::Node(what) => self.unexpected(what),
            Error::Refused(refusal) => ClientError::Edit(refusal.detail),
            Error::Row(error) => ClientError::Edit(error.reason.kind().into()),
        }
    }

    /// Has the node check edits, before they are signed.
    pub async fn check_edits(&self, edits: &[Edit]) -> Result<(), ClientError> {
        self.check_unsigned(&json!({ "revise": edits })).await
    }
}

impl Host for NodeClient {
    type Error = ClientError;
    // Each has a request of its own.
    const PRIVATE_AT_ONCE: usize = 16;

    async fn get(&self, path: &str) -> Result<Value, Error<ClientError>> {
        Ok(NodeClient::get(self, path).await?)
    }

    async fn get_from_own_node(&self, path: &str) -> Result<Value, Error<ClientError>> {
        match self.told(path).await? {
            (answer, None) => Ok(answer),
            (_, Some(_)) => Err(ClientError::Usage(NEEDS_OWN_NODE.into()).into()),
        }
    }

    async fn get_page(&self, path: &str) -> Result<ListPage, Error<ClientError>> {
        Ok(NodeClient::get(self, path).await?)
    }

    async fn compare(
        &self,
        record_type: &Name,
        rows: &Rows,
    ) -> Result<ComparedRows, Error<ClientError>> {
        Ok(NodeClient::compare(self, record_type, rows).await?)
    }

    async fn compare_under(
        &self,
        record_type: &Name,
        version: u64,
        rows: &Rows,
    ) -> Result<ComparedRows, Error<ClientError>> {
        Ok(self.compare_at(&version_path(record_type, version), rows).await?)
    }

    async fn pause(&self) {
        sleep(Duration::from_millis(PAUSE_MILLIS)).await;
    }

    fn secret_seed(&self) -> Option<Hash> {
        random_seed().ok().map(Hash::from_bytes)
    }
}

impl From<ClientError> for Error<ClientError> {
    fn from(cause: ClientError) -> Self {
        let kind =
            if let ClientError::Refused { problem, .. } = &cause { problem.kind() } else { "" };
        Self::Host { kind: kind.into(), cause }
    }
}
