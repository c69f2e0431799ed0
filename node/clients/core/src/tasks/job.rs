//! The requests of a task. Transactions are complete except for their signatures, so front ends know no format of edits.

use std::{rc::Rc, slice};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_core::{
    codec,
    content::Content,
    private::PrivateContent,
    types::{Hash, Identity, Name, Timestamp},
};
use minidlt_rules::{
    private::{PrivateEdit, PrivateRecord},
    rows::{ComparedRows, Objection, PrivateFields, Rows},
    transaction::Operation,
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json, to_value};
use sha2::{Digest as _, Sha256};

use super::exchange::{Exchange, RequestId};
use crate::{
    batches::waits_for,
    error::{Error, Result},
    host::{Host, PAUSE_MILLIS},
    private::record_of,
    sheet::{Change, Sheet},
};

pub struct Job {
    pub exchange: Rc<Exchange>,
    pub sheet: Sheet,
    pub author: Identity,
    /// Random bytes, from which the seed of each private record is derived.
    pub seed: Hash,
}

impl Host for Job {
    type Error = RequestId;
    const PRIVATE_AT_ONCE: usize = 100;

    async fn get(&self, path: &str) -> Result<Value, RequestId> {
        self.http("GET", path, None).await
    }

    async fn compare(&self, record_type: &Name, rows: &Rows) -> Result<ComparedRows, RequestId> {
        let body = serde_json::to_string(rows).map_err(unfit)?;
        self.http("POST", &format!("/v1/record-types/{record_type}/compare"), Some(body)).await
    }

    async fn pause(&self) {
        let _always_ends = self.exchange.request("pause", PAUSE_MILLIS.into()).await;
    }
}

impl Job {
    pub fn holders(&self) -> &[Name] {
        self.sheet.options.holders.as_deref().unwrap_or_default()
    }

    async fn http<T: DeserializeOwned>(&self, method: &str, path: &str, body: Option<String>) -> Result<T, RequestId> {
        // No other node may learn the keys and contents of private records.
        let only = self.sheet.options.holders.as_ref().map(|_| [&self.author.organisation]);
        let request = json!({ "method": method, "path": path, "body": body, "only": only });
        let (_, answer) = self.exchange.request("http", request).await?;
        serde_json::from_slice(answer.as_bytes()).map_err(|_| Error::Node("unexpected JSON"))
    }

    /// The transaction of some keyed records.
    pub fn edits(&self, part: &[Change]) -> Result<Value, RequestId> {
        let mut transaction = match part {
            _ if self.holders().is_empty() => {
                let operation = Operation::Revise(part.iter().map(|one| one.edit.clone()).collect());
                public(&operation, &to_value(&operation).map_err(unfit)?)
            }
            [Change { edit, private, .. }] => {
                self.private(record_of(edit, private).ok_or(Error::Node("another revision"))?, private.clone(), None)?
            }
            _ => return Err(Error::Node("a cycle of private records")),
        };
        transaction["endorse"] = waits_for(part).is_some().into();
        Ok(transaction)
    }

    /// The transaction of some records without a key.
    pub fn records(&self, part: &[Change], keep_for: Option<u64>) -> Result<Value, RequestId> {
        let mut contents: Vec<_> = part.iter().filter_map(|change| change.edit.content.clone()).collect();
        if let Some(record) = contents.pop_if(|_| !self.holders().is_empty()) {
            return self.private(record, PrivateFields { keyed: None, ..part[0].private.clone() }, keep_for);
        }
        let (record_type, documents) = (Some(self.sheet.record_type.clone()), self.sheet.options.attachments.clone());
        let record = to_value(contents.first()).map_err(unfit)?;
        Ok(public(&Operation::Record { record_type, contents, documents }, &record))
    }

    pub fn private(&self, record: Content, fields: PrivateFields, keep_for: Option<u64>) -> Result<Value, RequestId> {
        let PrivateFields { keyed, needs } = fields;
        let (attach, shown) = (keyed != Some(PrivateEdit::Secret), to_value(&record).map_err(unfit)?);
        let seed = Sha256::digest([&self.seed.as_bytes()[..], &self.exchange.next_number().to_be_bytes()].concat());
        let files = if attach { self.sheet.options.attachments.clone() } else { Vec::new() };
        let content = PrivateContent::new(self.author.clone(), seed.into(), record).with_attachments(files);
        let until = keep_for.map(|millis| Timestamp::from_millis(self.exchange.now.get()).plus_millis(millis));
        let (holders, record_type) = (self.holders().to_vec(), Some(self.sheet.record_type.clone()));
        let record = PrivateRecord { root: content.root().map_err(unfit)?, holders, record_type, until, keyed, needs };
        let [operation, content] = [codec::encode(&Operation::Private(record.into())), codec::encode(&content)]
            .map(|one| STANDARD.encode(one));
        // The node that gave the tag has the revision before it.
        let only = if keyed.is_some() { slice::from_ref(&self.author.organisation) } else { self.holders() };
        Ok(json!({
            "operation": operation, "content": content, "record": shown, "only": only, "endorse": false, "attach": attach,
        }))
    }
}

/// `record` tells the user what a submission holds, if its outcome is unknown.
fn public(operation: &Operation, record: &Value) -> Value {
    let operation = STANDARD.encode(codec::encode(operation));
    json!({ "operation": operation, "content": null, "record": record, "only": null, "endorse": false, "attach": true })
}

fn unfit(reason: impl ToString) -> Error<RequestId> {
    Error::Refused(Objection { kind: "record-does-not-fit".into(), detail: reason.to_string(), ..Objection::default() })
}
