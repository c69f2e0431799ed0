//! The requests of a node's API, one method each.

use std::time::Duration;

use awc::http::{StatusCode, header::CONTENT_TYPE};
use minidlt_protocol::{
    private::PrivateRecord,
    registry::EntryKey,
    types::{Hash, Height, Name},
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::ownership::{drop_contents, drop_contents_of};
use crate::{
    answers::{
        BlocksPage, Explained, Found, History, PrivateAnswer, QueryAnswer, Simulation, StateEntry, StatePage, Status,
        Stranger, Submitted, TransactionOutcome, TransactionStatus,
    },
    error::ClientError,
    transport::{
        node::NodeClient,
        url::{escaped, key_path},
    },
};

/// How long a node is asked to wait for a commit before it answers. It must be less than the limit for an answer.
const COMMIT_WAIT: Duration = Duration::from_secs(20);

impl NodeClient {
    pub async fn status(&self) -> Result<Status, ClientError> {
        self.get("/v1/status").await
    }

    pub async fn raw_status(&self) -> Result<Value, ClientError> {
        self.get("/v1/status").await
    }

    /// `which` is a height, a hash or `latest`.
    pub async fn block<T: DeserializeOwned>(&self, which: &str) -> Result<T, ClientError> {
        let block = self
            .told(&format!("/v1/blocks/{which}"), |block: &mut Value, _| {
                drop_contents_of(block);
            })
            .await?;
        serde_json::from_value(block).map_err(|error| self.unexpected(&error.to_string()))
    }

    /// Answers `{blocks: […], next}`.
    pub async fn blocks(&self, from: Option<Height>, limit: usize) -> Result<Value, ClientError> {
        let from = from.map(|from| format!("from={from}&")).unwrap_or_default();
        self.told(&format!("/v1/blocks?{from}limit={limit}"), |page: &mut Value, _| {
            for block in page.get_mut("blocks").and_then(Value::as_array_mut).into_iter().flatten() {
                drop_contents_of(block);
            }
        })
        .await
    }

    /// Blocks from a height on, each transaction with its execution result.
    pub async fn blocks_with_results(&self, from: Height, limit: usize) -> Result<BlocksPage, ClientError> {
        self.told(&format!("/v1/blocks?from={from}&limit={limit}&results=true"), |page: &mut BlocksPage, stranger| {
            drop_contents(page.blocks.iter_mut().flat_map(|block| &mut block.content));
            page.stranger = Some(stranger);
        })
        .await
    }

    /// A page of the transactions that match a query, which is given as parameters of the API.
    pub async fn find(&self, question: &[(&str, String)]) -> Result<Found, ClientError> {
        self.read(async |node| {
            let request = node.http()?.get(node.address("/v1/transactions")).query(&question);
            let request = request.map_err(|error| ClientError::Usage(error.to_string()))?;
            let mut found: Found = node.json(&node.answer(request, Vec::new()).await?)?;
            if node.stranger().await?.is_some() {
                drop_contents(found.transactions.iter_mut().filter_map(|one| one.get_mut("transaction")));
            }
            Ok(found)
        })
        .await
    }

    /// Submits a CBOR sequence of signed transactions.
    pub async fn submit(&self, sequence: Vec<u8>) -> Result<Submitted, ClientError> {
        let request = self.http()?.post(self.address("/v1/transactions"));
        let request = request.insert_header((CONTENT_TYPE, "application/cbor-seq"));
        let (response, body) = self.exchange(request, sequence).await?;
        // A node that refuses all of them still sends an entry for each, with the HTTP status of the first.
        match self.json(&body) {
            Ok(submitted) => Ok(submitted),
            Err(unexpected) if response.status().is_success() => Err(unexpected),
            Err(_) => Err(self.refusal(&response, &body)),
        }
    }

    pub async fn transaction(&self, id: &Hash) -> Result<TransactionStatus, ClientError> {
        self.get(&format!("/v1/transactions/{id}")).await
    }

    /// The text of a receipt, byte for byte as the node sent it.
    pub async fn receipt(&self, id: &Hash) -> Result<String, ClientError> {
        self.text(&format!("/v1/transactions/{id}/receipt"), "a receipt that is not UTF-8 text").await
    }

    /// What the ledger says about a private record.
    pub async fn private_record(&self, id: &Hash) -> Result<PrivateRecord, ClientError> {
        let mut found: Value = self.get(&format!("/v1/transactions/{id}")).await?;
        match found.pointer_mut("/transaction/operation/private").map(Value::take) {
            None => Err(ClientError::Usage(format!("transaction {id} is no private record on the ledger"))),
            Some(private) => serde_json::from_value(private).map_err(|error| self.unexpected(&error.to_string())),
        }
    }

    /// The content of a private record, which a node of a holder shows.
    pub async fn private(&self, id: &Hash) -> Result<PrivateAnswer, ClientError> {
        self.read(async |node| {
            let request = node.http()?.get(node.address(&format!("/v1/transactions/{id}/private")));
            let body = node.answer(request, Vec::new()).await?;
            match node.stranger().await? {
                None => node.json(&body),
                Some(Stranger { owner, .. }) => {
                    Err(node.unexpected(&format!("a private record from a node of {owner}")))
                }
            }
        })
        .await
    }

    /// The text of a state proof, byte for byte as the node sent it. `path` is the API's path of its entry.
    pub async fn state_proof(&self, path: &str) -> Result<String, ClientError> {
        self.text(&format!("{path}?proof=true"), "a state proof that is not UTF-8 text").await
    }

    /// The text of a membership proof (`membership`), byte for byte as the node sent it.
    pub async fn introduction(&self) -> Result<String, ClientError> {
        self.text("/v1/introduction", "an introduction that is not UTF-8 text").await
    }

    async fn text(&self, path: &str, otherwise: &'static str) -> Result<String, ClientError> {
        let body = self.answer(self.http()?.get(self.address(path)), Vec::new()).await?;
        String::from_utf8(body).map_err(|_| self.unexpected(otherwise))
    }

    /// Submits one signed transaction, and waits for its commit for a limited time.
    pub async fn submit_and_wait(&self, bytes: Vec<u8>) -> Result<TransactionOutcome, ClientError> {
        let wait = COMMIT_WAIT.as_secs();
        let path = format!("/v1/transactions?wait=committed&timeout={wait}s");
        let request = self.http()?.post(self.address(&path)).insert_header((CONTENT_TYPE, "application/cbor"));
        let body = self.answer(request, bytes).await?;
        self.json(&body)
    }

    pub async fn fate(&self, id: &Hash) -> Result<TransactionOutcome, ClientError> {
        self.get(&format!("/v1/transactions/{id}")).await
    }

    /// Which policies a signed transaction needs, and whether they are met. The transaction is given in its JSON form.
    pub async fn explain(&self, transaction: &Value) -> Result<Explained, ClientError> {
        let request = self.http()?.post(self.address("/v1/transactions/explain"));
        let request = request.insert_header((CONTENT_TYPE, "application/json"));
        let body = self.answer(request, transaction.to_string().into_bytes()).await?;
        self.json(&body)
    }

    /// An entry of the state that the head's header certifies, without the proof; `None` if there is none.
    pub async fn certified(&self, key: &EntryKey) -> Result<Option<Value>, ClientError> {
        match self.get::<Value>(&format!("/v1/{}/{}", key.collection(), key.name())).await {
            Ok(mut answer) => Ok(Some(answer["value"].take())),
            Err(ClientError::Refused { problem, .. }) if problem.status == StatusCode::NOT_FOUND.as_u16() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// All users, nodes, organisations, policies or record types, as of the head.
    pub async fn entries(&self, collection: &str) -> Result<Vec<Value>, ClientError> {
        let mut answer: Value = self.get(&format!("/v1/{collection}")).await?;
        match answer[collection.replace('-', "_")].take() {
            Value::Array(entries) => Ok(entries),
            _ => Err(self.unexpected(&format!("no list of {collection}"))),
        }
    }

    /// A page of an entry's changes: the first, or the one that follows `after`.
    pub async fn history(&self, key: &EntryKey, after: Option<&str>) -> Result<History, ClientError> {
        let after = after.map(|after| format!("?after={after}")).unwrap_or_default();
        self.get(&format!("/v1/{}/{}/history{after}", key.collection(), key.name())).await
    }

    /// The answer of a contract's function to a query.
    pub async fn query(
        &self,
        contract: &Name,
        function: &Name,
        arguments: Option<&Value>,
    ) -> Result<QueryAnswer, ClientError> {
        self.ask_contract(&format!("/v1/contracts/{contract}/query/{function}"), arguments).await
    }

    /// Simulates a call of a contract's function by this user.
    pub async fn simulate(
        &self,
        contract: &Name,
        function: &Name,
        arguments: Option<&Value>,
        fuel: Option<u64>,
        endorsers: Option<&str>,
    ) -> Result<Simulation, ClientError> {
        let fuel = fuel.map(|fuel| format!("fuel={fuel}"));
        let endorsers = endorsers.map(|endorsers| format!("endorsers={}", escaped(endorsers)));
        let query: Vec<String> = fuel.into_iter().chain(endorsers).collect();
        let path = format!("/v1/contracts/{contract}/simulate/{function}?{}", query.join("&"));
        self.ask_contract(&path, arguments).await
    }

    async fn ask_contract<T: DeserializeOwned>(&self, path: &str, arguments: Option<&Value>) -> Result<T, ClientError> {
        let arguments = arguments.map(|arguments| arguments.to_string().into_bytes()).unwrap_or_default();
        self.read(async |node| {
            let request = node.http()?.post(node.address(path)).insert_header((CONTENT_TYPE, "application/json"));
            node.json(&node.answer(request, arguments.clone()).await?)
        })
        .await
    }

    /// A page of a contract's state, from a key on.
    pub async fn state_page(
        &self,
        contract: &Name,
        from: &str,
        height: Option<Height>,
    ) -> Result<StatePage, ClientError> {
        let height = height.map(|height| format!("&height={height}")).unwrap_or_default();
        self.get(&format!("/v1/contracts/{contract}/state?from={}{height}", escaped(from))).await
    }

    /// The value of one key of a contract's state.
    pub async fn state_value(
        &self,
        contract: &Name,
        key: &str,
        height: Option<Height>,
    ) -> Result<StateEntry, ClientError> {
        let height = height.map(|height| format!("?height={height}")).unwrap_or_default();
        self.get(&format!("{}{height}", key_path(contract, key))).await
    }

    /// A page of the changes of a contract's key: the first, or the one that follows `after`.
    pub async fn key_history(&self, contract: &Name, key: &str, after: Option<&str>) -> Result<History, ClientError> {
        let after = after.map(|after| format!("?after={after}")).unwrap_or_default();
        self.get(&format!("{}/history{after}", key_path(contract, key))).await
    }
}
