//! Blocks and transactions as JSON, for people, the API and the event stream.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    block::{Block, Header},
    crypto::Signature,
    genesis::Recovery,
    private::{Attachment, PrivateContent},
    state::ExecutionResult,
    transaction::{
        Body, Content, Endorsement, Operation, Refusal, SignedTransaction, TransactionBytes, id_of,
        open,
    },
    types::{Hash, Height, Identity, Name, Round, RulesVersion, Timestamp},
    vote::Certificate,
};

/// A transaction as JSON: the fields of its body, its id and its signatures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Transaction")]
pub struct TransactionView {
    pub id: Hash,
    #[serde(flatten)]
    pub body: Body,
    /// The content of a private record, for those who may see it. Null if it must be asked for by
    /// itself: there is too much in the block, or this node is still getting it.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "minidlt_rules::optional::present"
    )]
    #[schemars(schema_with = "object_or_null")]
    pub content: Option<Option<Content>>,
    /// The files that belong to it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attachments: Vec<Attachment>,
    /// With the `content` of a keyed record: its key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The organisation that created the record, with `key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Name>,
    /// For a batch: its private records, in their order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub private: Vec<PrivateView>,
    pub signature: Signature,
    /// Signatures of others over the id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub endorsements: Vec<Endorsement>,
    /// In blocks: what came of it. Records without a key cannot fail, so they have it only on
    /// request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub result: Option<ExecutionResult>,
}

/// A private record of a batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "BatchRecord")]
pub struct PrivateView {
    /// The id by which it is shown, shared, disclosed and purged.
    pub private_id: Hash,
    /// As the `content` of a transaction.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "minidlt_rules::optional::present"
    )]
    #[schemars(schema_with = "object_or_null")]
    pub content: Option<Option<Content>>,
    /// The files that belong to it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attachments: Vec<Attachment>,
    /// With `content`: the record's key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The organisation that created the record, with `key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Name>,
}

fn object_or_null(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({ "oneOf": [{ "type": "object", "additionalProperties": true }, { "type": "null" }] })
}

impl TransactionView {
    /// Shows the content of the private record at this position, or that it must be asked for by
    /// itself.
    pub fn show(&mut self, at: usize, private: Option<PrivateContent>) {
        let (content, attachments) =
            private.map(|private| (private.record, private.attachments)).unzip();
        let shown = (Some(content), attachments.unwrap_or_default());
        match self.private.get_mut(at) {
            Some(row) => (row.content, row.attachments) = shown,
            None => (self.content, self.attachments) = shown,
        }
    }

    /// What it shows of each private record, in a batch or not.
    pub fn private_views(&self) -> Vec<PrivateView> {
        let Operation::Private(_) = self.body.operation else { return self.private.clone() };
        let Self { id, content, attachments, key, owner, .. } = self.clone();
        vec![PrivateView { private_id: id, content, attachments, key, owner }]
    }

    pub fn of(network: &Hash, bytes: &TransactionBytes) -> Result<Self, Refusal> {
        let (signed, body) = open(bytes.as_slice())?;
        Ok(Self::new(id_of(network, &signed.body), signed, body))
    }

    pub fn new(
        id: Hash,
        SignedTransaction { signature, endorsements, .. }: SignedTransaction,
        body: Body,
    ) -> Self {
        let hidden = |(private_id, _)| PrivateView {
            private_id,
            content: None,
            attachments: vec![],
            key: None,
            owner: None,
        };
        let private = body
            .operation
            .private_ids(id)
            .filter(|(private_id, _)| *private_id != id)
            .map(hidden)
            .collect();
        Self {
            id,
            private,
            key: None,
            owner: None,
            body,
            content: None,
            attachments: Vec::new(),
            signature,
            endorsements,
            result: None,
        }
    }
}

/// A block as JSON, with its transactions as `content`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Block")]
pub struct BlockView<T = TransactionView> {
    pub height: Height,
    pub hash: Hash,
    pub previous: Hash,
    pub created: Timestamp,
    pub round: Round,
    pub proposer: Identity,
    pub transactions_root: Hash,
    pub results_root: Hash,
    pub state_root: Hash,
    /// Left out in the first version.
    #[serde(default, skip_serializing_if = "RulesVersion::is_unnamed")]
    pub rules: RulesVersion,
    /// Only in the first block after a recovery of the network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Recovery>,
    pub content: Vec<T>,
    /// The certificate that decided it, on request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<Certificate>,
}

impl BlockView {
    pub fn of(network: &Hash, block: &Block) -> Result<Self, Refusal> {
        let content = block.transactions.iter().map(|bytes| TransactionView::of(network, bytes));
        let content = content.collect::<Result<_, _>>()?;
        let Header {
            height,
            round,
            created,
            previous,
            proposer,
            transactions_root,
            results_root,
            state_root,
            rules,
        } = block.header.clone();
        let hash = block.header.hash(network);
        Ok(Self {
            height,
            hash,
            previous,
            created,
            round,
            proposer,
            transactions_root,
            results_root,
            state_root,
            rules,
            recovery: None,
            content,
            certificate: None,
        })
    }
}
