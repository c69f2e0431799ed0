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
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json, to_value};

use super::exchange::{Exchange, RequestId};
use crate::{
    audience::Audiences,
    batches::waits_for,
    error::{Error, Result},
    host::{Host, ListPage, PAUSE_MILLIS, compare_path, version_path},
    inbox::{Offer, explain_withdrawal, outdated_breaks},
    private::{build, deadline, derived},
    sheet::{Change, Sheet},
};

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
        self.http_at(Some(&self.author.organisation), "GET", path, None).await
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
    pub fn holders(&self) -> &[Name] {
        self.sheet.options.holders.as_deref().unwrap_or_default()
    }

    async fn http<T: DeserializeOwned>(
        &self,
        method: &str,
        path: &str,
        body: Option<String>,
    ) -> Result<T, RequestId> {
        // No other node may learn the keys and contents of private records.
        self.http_at(self.is_private.then_some(&self.author.organisation), method, path, body).await
    }

    async fn http_at<T: DeserializeOwned>(
        &self,
        organisation: Option<&Name>,
        method: &str,
        path: &str,
        body: Option<String>,
    ) -> Result<T, RequestId> {
        let only = organisation.map(slice::from_ref);
        let request = json!({ "method": method, "path": path, "body": body, "only": only });
        let (_, answer) = self.exchange.request("http", request).await?;
        serde_json::from_slice(answer.as_bytes()).map_err(|_| Error::Node("unexpected JSON"))
    }

    /// The transaction of some keyed records.
    pub fn edits(&self, part: &[Change]) -> Result<Value, RequestId> {
        let (operation, contents) = build::<RequestId>(part, &self.author, &self.next_seed())?;
        let mut transaction = self.transaction(&operation, contents)?;
        transaction["endorse"] = waits_for(part).is_some().into();
        if let [only] = part
            && self.sheet.options.originals.get(only.row).is_some_and(Option::is_some)
            && !only.edit.documents.is_empty()
        {
            transaction["original"] = only.row.into();
        }
        Ok(transaction)
    }

    /// The transaction of some records without a key.
    pub fn records(&self, part: &[Change], keep_for: Option<u64>) -> Result<Value, RequestId> {
        let mut contents: Vec<_> =
            part.iter().filter_map(|change| change.edit.content.clone()).collect();
        let record_type = Some(self.sheet.record_type.clone());
        let documents = self.sheet.options.attachments.clone();
        let Some(record) = contents.pop_if(|_| !self.holders().is_empty()) else {
            return self
                .transaction(&Operation::Record { record_type, contents, documents }, vec![]);
        };
        let content =
            PrivateContent::new(self.author.clone(), *self.next_seed().as_bytes(), record)
                .with_attachments(documents);
        let until = keep_for
            .map(|millis| Timestamp::from_millis(self.exchange.now.get()).plus_millis(millis));
        let record =
            PrivateRecord::new(content.root().map_err(Error::unfit)?, self.holders().to_vec());
        let needs = part[0].private.needs.clone();
        let deadline = deadline(&part[0].private, part);
        let record = PrivateRecord { record_type, until, needs, deadline, ..record };
        self.transaction(&Operation::Private(record.into()), vec![content])
    }

    pub async fn commit(&self, part: &[Change]) -> Result<(RequestId, String), RequestId> {
        self.exchange.request("submit", self.edits(part)?).await
    }

    pub async fn sign(&self, offer: &Offer) -> Result<(RequestId, String), RequestId> {
        let only = self.is_private.then_some([&self.author.organisation]);
        self.exchange.request("sign", json!({ "proposal": offer.proposal, "only": only })).await
    }

    pub async fn withdraw_outdated(&self, changes: &[Change]) -> Result<(), RequestId> {
        for withdrawal in
            outdated_breaks((self, &self.sheet.types(), &self.author), changes).await?
        {
            let mut transaction =
                self.transaction(&Operation::Withdraw(withdrawal.clone().into()), vec![])?;
            transaction["attach"] = false.into();
            self.exchange
                .request("submit", transaction)
                .await
                .map_err(|error| explain_withdrawal(&withdrawal, error))?;
        }
        Ok(())
    }

    fn next_seed(&self) -> Hash {
        derived(&self.seed, self.exchange.next_number())
    }

    fn transaction(
        &self,
        operation: &Operation,
        contents: Vec<PrivateContent>,
    ) -> Result<Value, RequestId> {
        // This tells the user what a submission holds, if its outcome is unknown.
        let record = match (operation, &contents[..]) {
            (Operation::Record { contents, .. }, _) => to_value(contents.first()),
            (_, []) => to_value(operation),
            (_, [only]) => to_value(&only.record),
            (_, all) => to_value(all.iter().map(|content| &content.record).collect::<Vec<_>>()),
        };
        let record = record.map_err(Error::unfit)?;
        let first = operation.private_records().first();
        // The node that gave the tag has the revision before it.
        let own = slice::from_ref(&self.author.organisation);
        let only = first.map(|first| if first.keyed.is_some() { own } else { &first.holders[..] });
        let content = first.map(|_| STANDARD.encode(codec::encode(&PrivateContents(contents))));
        let attach = first.is_none_or(|first| first.keyed != Some(PrivateEdit::Secret));
        Ok(json!({
            "operation": STANDARD.encode(codec::encode(operation)),
            "content": content,
            "record": record,
            "only": only,
            "endorse": false, "attach": attach, "audience": Audiences::of(operation).to_json(),
        }))
    }
}
