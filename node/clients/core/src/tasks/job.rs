//! The requests of a task. Transactions are complete except for their signatures, so front ends
//! know no format of edits.

use std::{rc::Rc, slice};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_core::{
    codec,
    private::{PrivateContent, PrivateContents},
    types::{Hash, Identity, Name, Timestamp},
};
use minidlt_rules::{
    api::rows::{ComparedRows, Rows},
    private::{PrivateEdit, PrivateRecord},
    transaction::Operation,
    withdrawal::Withdrawal,
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json, to_value};

use super::exchange::{Exchange, RequestId};
use crate::{
    audience::Audiences,
    batches::waits_for,
    error::{Error, Result},
    host::{Host, ListPage, PAUSE_MILLIS, compare_path, version_path},
    inbox::Offer,
    private::{build, deadline, derived},
    sheet::{Change, Sheet},
};

/// The host of a running task. It turns all I/O into requests to the client library.
pub struct Job {
    pub exchange: Rc<Exchange>,
    pub sheet: Sheet,
    pub author: Identity,
    /// Random bytes, from which the seed of each private record is derived.
    pub seed: Hash,
    /// Whether only nodes of the author's organisation are asked.
    pub is_private: bool,
}

impl Host for Job {
    type Error = RequestId;
    const PRIVATE_AT_ONCE: usize = 100;

    async fn get(&self, path: &str) -> Result<Value, RequestId> {
        self.http("GET", path, None).await
    }

    async fn get_from_own_node(&self, path: &str) -> Result<Value, RequestId> {
        self.http_at(Some(self.own_organisation()), "GET", path, None).await
    }

    async fn get_page(&self, path: &str) -> Result<ListPage, RequestId> {
        self.http("GET", path, None).await
    }

    async fn compare(&self, record_type: &Name, rows: &Rows) -> Result<ComparedRows, RequestId> {
        let body = serde_json::to_string(rows).map_err(Error::unfit)?;
        let is_keyed = !self.sheet.options.rules.key.is_empty();
        self.http("POST", &compare_path(record_type, is_keyed), Some(body)).await
    }

    async fn compare_under(
        &self,
        record_type: &Name,
        version: u64,
        rows: &Rows,
    ) -> Result<ComparedRows, RequestId> {
        let body = serde_json::to_string(rows).map_err(Error::unfit)?;
        self.http("POST", &version_path(record_type, version), Some(body)).await
    }

    async fn pause(&self) {
        let _always_ends = self.exchange.request("pause", PAUSE_MILLIS.into()).await;
    }

    fn secret_seed(&self) -> Option<Hash> {
        Some(self.next_seed())
    }
}

impl Job {
    /// Returns the holders that the caller has named, if any.
    pub fn holders(&self) -> &[Name] {
        self.sheet.options.holders.as_deref().unwrap_or_default()
    }

    /// Commits keyed changes as one transaction, and returns its id.
    pub async fn commit(&self, part: &[Change]) -> Result<String, RequestId> {
        let (_, id) = self.exchange.request("submit", self.keyed_transaction(part)?).await?;
        Ok(id)
    }

    /// Proposes keyed changes as one transaction, and returns its id.
    pub async fn propose(&self, part: &[Change]) -> Result<String, RequestId> {
        let (_, id) = self.exchange.request("propose", self.keyed_transaction(part)?).await?;
        Ok(id)
    }

    /// Signs a waiting proposal, and returns the id of that request.
    pub async fn sign(&self, offer: &Offer) -> Result<RequestId, RequestId> {
        let request = json!({ "proposal": offer.proposal, "only": self.permitted_organisations() });
        let (request_id, _) = self.exchange.request("sign", request).await?;
        Ok(request_id)
    }

    /// Commits the withdrawal of a proposal.
    pub async fn withdraw(&self, withdrawal: Withdrawal) -> Result<(), RequestId> {
        let mut transaction = self.transaction(&Operation::Withdraw(withdrawal.into()), vec![])?;
        transaction["attach"] = false.into();
        self.exchange.request("submit", transaction).await?;
        Ok(())
    }

    /// Returns the transaction of some keyed records.
    pub fn keyed_transaction(&self, part: &[Change]) -> Result<Value, RequestId> {
        let (operation, contents) = build::<RequestId>(part, &self.author, &self.next_seed())?;
        let mut transaction = self.transaction(&operation, contents)?;
        transaction["endorse"] = waits_for(part).is_some().into();

        if let [change] = part
            && let Some(Some(_)) = self.sheet.options.originals.get(change.row)
            && !change.edit.documents.is_empty()
        {
            transaction["original"] = change.row.into();
        }
        Ok(transaction)
    }

    /// Returns the transaction of some records without a key. A private record must come alone.
    pub fn unkeyed_transaction(
        &self,
        part: &[Change],
        keep_for_millis: Option<u64>,
    ) -> Result<Value, RequestId> {
        let mut contents: Vec<_> =
            part.iter().filter_map(|change| change.edit.content.clone()).collect();
        let record_type = Some(self.sheet.record_type.clone());
        let documents = self.sheet.options.attachments.clone();

        if !self.holders().is_empty()
            && let Some(content) = contents.pop()
        {
            let seed = *self.next_seed().as_bytes();
            let content =
                PrivateContent::new(self.author.clone(), seed, content).with_attachments(documents);
            let root = content.root().map_err(Error::unfit)?;

            let now = Timestamp::from_millis(self.exchange.now.get());
            let record = PrivateRecord {
                record_type,
                until: keep_for_millis.map(|millis| now.plus_millis(millis)),
                needs: part[0].private.needs.clone(),
                deadline: deadline(&part[0].private, part),
                ..PrivateRecord::new(root, self.holders().to_vec())
            };
            return self.transaction(&Operation::Private(record.into()), vec![content]);
        }

        self.transaction(&Operation::Record { record_type, contents, documents }, vec![])
    }

    /// Returns the body of a request to submit or propose an operation.
    fn transaction(
        &self,
        operation: &Operation,
        contents: Vec<PrivateContent>,
    ) -> Result<Value, RequestId> {
        let mut transaction = json!({
            "operation": STANDARD.encode(codec::encode(operation)),
            "content": null,
            "record": describe(operation, &contents).map_err(Error::unfit)?,
            "only": null,
            "endorse": false,
            "attach": true,
            "audience": Audiences::of(operation).to_json(),
        });
        let Some(record) = operation.private_records().first() else { return Ok(transaction) };

        // The node that gave a keyed record its tag has the revision before it.
        let gateways =
            if record.keyed.is_some() { self.own_organisation() } else { &record.holders };
        transaction["only"] = json!(gateways);
        transaction["content"] = STANDARD.encode(codec::encode(&PrivateContents(contents))).into();
        transaction["attach"] = (record.keyed != Some(PrivateEdit::Secret)).into();
        Ok(transaction)
    }

    fn next_seed(&self) -> Hash {
        derived(&self.seed, self.exchange.next_number())
    }

    fn own_organisation(&self) -> &[Name] {
        slice::from_ref(&self.author.organisation)
    }

    /// Returns the organisations whose nodes may be asked, or `None` for all. Other organisations
    /// must not learn the keys and contents of private records.
    fn permitted_organisations(&self) -> Option<&[Name]> {
        if self.is_private { Some(self.own_organisation()) } else { None }
    }

    async fn http<T: DeserializeOwned>(
        &self,
        method: &str,
        path: &str,
        body: Option<String>,
    ) -> Result<T, RequestId> {
        self.http_at(self.permitted_organisations(), method, path, body).await
    }

    async fn http_at<T: DeserializeOwned>(
        &self,
        organisations: Option<&[Name]>,
        method: &str,
        path: &str,
        body: Option<String>,
    ) -> Result<T, RequestId> {
        let request =
            json!({ "method": method, "path": path, "body": body, "only": organisations });
        let (_, answer) = self.exchange.request("http", request).await?;
        serde_json::from_slice(answer.as_bytes()).map_err(|_| Error::Node("unexpected JSON"))
    }
}

/// Returns what a transaction holds. The user is shown this if its outcome is unknown.
fn describe(operation: &Operation, contents: &[PrivateContent]) -> serde_json::Result<Value> {
    if let Operation::Record { contents, .. } = operation {
        return to_value(contents.first());
    }

    match contents {
        [] => to_value(operation),
        [content] => to_value(&content.record),
        _ => to_value(contents.iter().map(|content| &content.record).collect::<Vec<_>>()),
    }
}
