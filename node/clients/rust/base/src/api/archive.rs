//! What an archive asks of a node besides blocks. Each `certificate` is the archive's, in PEM.

use minidlt_protocol::{codec, types::Hash};
use minidlt_wire::{ArchivedContents, ArchivedLogins};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::custody::ANSWER_TIME;
use crate::{
    error::ClientError,
    transport::{node::NodeClient, url::with_query},
};

impl NodeClient {
    /// The first of these contents, at least one.
    pub async fn archived_contents(
        &self,
        certificate: &str,
        ids: &[Hash],
    ) -> Result<ArchivedContents, ClientError> {
        let listed = ids.iter().map(Hash::to_string).collect::<Vec<_>>().join(",");
        let query = json!({"certificate": certificate, "ids": listed});
        let page: ArchivedContents = self.archived("contents", &query).await?;
        if !(1..=ids.len()).contains(&page.contents.len()) {
            return Err(self.unexpected("a wrong number of private records"));
        }
        Ok(page)
    }

    pub async fn archived_attachment(
        &self,
        certificate: &str,
        record: &Hash,
        index: usize,
        part: u64,
    ) -> Result<Vec<u8>, ClientError> {
        let query = json!({"certificate": certificate, "index": index, "part": part});
        self.archived_bytes(&format!("attachments/{record}"), &query).await
    }

    pub async fn archived_logins(
        &self,
        certificate: &str,
        known: Option<Hash>,
    ) -> Result<ArchivedLogins, ClientError> {
        self.archived("logins", &json!({"certificate": certificate, "known": known})).await
    }

    async fn archived<T: DeserializeOwned>(
        &self,
        what: &str,
        query: &Value,
    ) -> Result<T, ClientError> {
        let body = self.archived_bytes(what, query).await?;
        // The reason could quote private content.
        codec::decode(&body, body.len()).map_err(|_| self.unexpected(&format!("malformed {what}")))
    }

    async fn archived_bytes(&self, what: &str, query: &Value) -> Result<Vec<u8>, ClientError> {
        let request =
            self.http()?.get(self.address(&with_query(&format!("/v1/archive/{what}"), query)));
        self.within(ANSWER_TIME, self.answer(request, Vec::new())).await
    }
}
