//! Transactions: submitted, explained, followed and found.

use awc::http::header::CONTENT_TYPE;
use minidlt_protocol::{draft::Draft, governance::Change, private::PrivateRecord, types::Hash};
use minidlt_wire::{
    CBOR, CBOR_SEQUENCE, CommittedStatus, FoundTransactions, PendingStatus, PolicyReport,
    PrivateRecordContent, SequenceStatus, SignedTransaction, SubmitQuery, TransactionStatus,
    TransactionsQuery, WithGaps,
};
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::ownership::{ForeignNode, drop_contents};
use super::retry::patiently;
use crate::{
    error::ClientError,
    transport::{
        node::{JSON, NodeClient},
        url::with_query,
    },
};

/// How long a node is asked to wait for a commit before it answers. It must be less than the limit
/// for an answer.
const COMMIT_WAIT: &str = "25s";

/// What became of a transaction, which itself is not read.
pub type TransactionOutcome = TransactionStatus<IgnoredAny>;

impl NodeClient {
    /// Submits a CBOR sequence of signed transactions.
    pub async fn submit(&self, sequence: Vec<u8>) -> Result<SequenceStatus, ClientError> {
        let request = self
            .http()?
            .post(self.address("/v1/transactions"))
            .insert_header((CONTENT_TYPE, CBOR_SEQUENCE));
        let (response, body) = self.exchange(request, sequence).await?;
        // A node that refuses all of them still sends an entry for each, with the HTTP status of
        // the first.
        match self.json(&body) {
            Ok(submitted) => Ok(submitted),
            Err(unexpected) if response.status().is_success() => Err(unexpected),
            Err(_) => Err(self.refusal(&response, &body)),
        }
    }

    /// Submits one signed transaction, and waits for its commit for a limited time.
    pub async fn submit_and_wait(&self, bytes: Vec<u8>) -> Result<TransactionOutcome, ClientError> {
        let query = SubmitQuery {
            wait: Some("committed".into()),
            timeout: Some(COMMIT_WAIT.into()),
            simulate: false,
        };
        self.post(&with_query("/v1/transactions", &query), CBOR, bytes).await
    }

    /// Has the node check a change, before it is signed.
    pub async fn check_change(&self, change: &Change) -> Result<(), ClientError> {
        self.check_unsigned(&json!({ "change": change })).await
    }

    pub(super) async fn check_unsigned(&self, operation: &Value) -> Result<(), ClientError> {
        self.post::<IgnoredAny>(
            "/v1/transactions/prepare",
            JSON,
            operation.to_string().into_bytes(),
        )
        .await
        .map(drop)
    }

    /// Which policies a signed transaction needs, and whether they are met.
    pub async fn explain(&self, draft: &Draft) -> Result<PolicyReport, ClientError> {
        self.post("/v1/transactions/explain", JSON, body_of(draft)).await
    }

    /// Asks which policies a transaction needs, and whether they are met. Omits the author's
    /// signature, so that the node cannot submit it.
    pub async fn explain_unsigned(&self, draft: &Draft) -> Result<PolicyReport, ClientError> {
        let unsigned = SignedTransaction { signature: String::new(), ..(&draft.signed).into() };
        self.post("/v1/transactions/explain", JSON, json!(unsigned).to_string().into_bytes()).await
    }

    pub async fn transaction(&self, id: &Hash) -> Result<TransactionOutcome, ClientError> {
        self.get(&format!("/v1/transactions/{id}")).await
    }

    /// A page of the transactions that match a query. Each can be read as a
    /// [`minidlt_wire::FoundTransaction`].
    pub async fn find(
        &self,
        query: &TransactionsQuery,
    ) -> Result<FoundTransactions<Value>, ClientError> {
        Ok(self.find_with_gaps(query).await?.answer)
    }

    /// Returns a page of the transactions that match a query, and names the private records that it
    /// lacks.
    pub async fn find_with_gaps(
        &self,
        query: &TransactionsQuery,
    ) -> Result<WithGaps<FoundTransactions<Value>>, ClientError> {
        let path = with_query("/v1/transactions", query);
        let ask = async || self.told_as(&path, |node, body| node.with_gaps(&body)).await;
        let (mut page, stranger): (WithGaps<FoundTransactions<Value>>, _) = patiently(ask).await?;
        if stranger.is_some() {
            drop_contents(
                page.answer.transactions.iter_mut().filter_map(|one| one.get_mut("transaction")),
            );
        }
        Ok(page)
    }

    /// What the ledger says about a private record.
    pub async fn private_record(&self, id: &Hash) -> Result<PrivateRecord, ClientError> {
        let status: TransactionStatus = self.get(&format!("/v1/transactions/{id}")).await?;
        if let TransactionStatus::Committed(CommittedStatus {
            id: of,
            transaction: Some(transaction),
            ..
        })
        | TransactionStatus::Pending(PendingStatus {
            id: of,
            transaction: Some(transaction),
            ..
        }) = status
            && let Some((_, private)) =
                transaction.body.operation.private_ids(of).find(|(one, _)| one == id)
        {
            return Ok(private.clone());
        }
        Err(ClientError::Usage(format!(
            "transaction {id} is not a private record on the ledger; name one of a batch by its \
             private id"
        )))
    }

    /// The content of a private record, which a node of a holder shows.
    pub async fn private(&self, id: &Hash) -> Result<PrivateRecordContent, ClientError> {
        self.read(async |node| {
            let request = node.http()?.get(node.address(&format!("/v1/transactions/{id}/private")));
            let body = node.answer(request, Vec::new()).await?;
            match node.stranger().await? {
                None => node.json(&body),
                Some(ForeignNode { owner, .. }) => {
                    Err(node.unexpected(&format!("a private record from a node of {owner}")))
                }
            }
        })
        .await
    }
}

/// A signed transaction as JSON.
pub(super) fn body_of(draft: &Draft) -> Vec<u8> {
    json!(SignedTransaction::from(&draft.signed)).to_string().into_bytes()
}
