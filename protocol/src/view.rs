//! Blocks and transactions as JSON, for people, the API and the event stream.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    block::{Block, Header},
    crypto::Signature,
    genesis::Recovery,
    private::{Attachment, PrivateContent},
    state::ExecutionResult,
    transaction::{Body, Content, Endorsement, Refusal, SignedTransaction, TransactionBytes, id_of, open},
    types::{Hash, Height, Identity, Round, RulesVersion, Timestamp},
    vote::Certificate,
};

/// A transaction as JSON: the fields of its body, its id and its signatures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Transaction")]
pub struct TransactionView {
    pub id: Hash,
    #[serde(flatten)]
    pub body: Body,
    /// The content of a private record, for those who may see it. Null if it must be asked for by itself: there is too
    /// much in the block, or this node is still getting it.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "minidlt_rules::optional::present")]
    #[schemars(schema_with = "object_or_null")]
    pub content: Option<Option<Content>>,
    /// The files that belong to it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attachments: Vec<Attachment>,
    pub signature: Signature,
    /// Signatures of others over the id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub endorsements: Vec<Endorsement>,
    /// In blocks: what came of it. Records without a key cannot fail, so they have it only on request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub result: Option<ExecutionResult>,
}

fn object_or_null(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({ "oneOf": [{ "type": "object", "additionalProperties": true }, { "type": "null" }] })
}

impl TransactionView {
    /// Shows the content of a private record.
    pub fn show(&mut self, private: PrivateContent) {
        self.content = Some(Some(private.record));
        self.attachments = private.attachments;
    }

    pub fn of(network: &Hash, bytes: &TransactionBytes) -> Result<Self, Refusal> {
        let (SignedTransaction { body: raw, signature, endorsements }, body) = open(bytes.as_slice())?;
        Ok(Self {
            id: id_of(network, &raw),
            body,
            content: None,
            attachments: Vec::new(),
            signature,
            endorsements,
            result: None,
        })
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
    #[serde(default, skip_serializing_if = "RulesVersion::is_first")]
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
        let Header { height, round, created, previous, proposer, transactions_root, results_root, state_root, rules } =
            block.header.clone();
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
