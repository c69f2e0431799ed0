//! Shows the model a transaction with all its private contents.

use std::sync::Arc;

use minidlt_protocol::{
    calendar::rfc3339,
    transaction::{Effect, Transaction},
    types::{Hash, Timestamp},
};
use minidlt_sandbox::{Network, Result};
use serde::Serialize;
use serde_json::{Value, json};

use super::{World, convert};
use crate::model::{Commit, Definitions, ListedExtract, Member, Origin};

impl World {
    /// `time` is that of its block, and `definitions` are those before it.
    pub fn reveal(
        &self,
        transaction: &Transaction,
        time: Timestamp,
        definitions: &Arc<Definitions>,
        sequence: usize,
    ) -> Result<Commit> {
        let origin = Origin {
            id: transaction.id.to_string(),
            sequence,
            signers: transaction.signed_by().filter_map(Member::of).collect(),
            day: rfc3339(time)[..10].into(),
            signed_day: rfc3339(transaction.created)[..10].into(),
            signed_millis: transaction.created.millis(),
            committed_millis: time.millis(),
            definitions: definitions.clone(),
        };
        Ok(Commit {
            origin: Arc::new(origin),
            operation: json!(transaction.body()?.operation),
            private: transaction
                .private_ids()
                .map(|(id, record)| with_content(&self.network, record, id, &record.root))
                .collect(),
            extracts: self.listed_extracts(transaction)?,
        })
    }

    fn listed_extracts(&self, transaction: &Transaction) -> Result<Vec<ListedExtract>> {
        let Effect::Decide(decision) = &transaction.effect else { return Ok(vec![]) };
        let extracts = decision
            .extracts
            .iter()
            .zip(decision.records(transaction.id, &transaction.author.organisation));
        extracts
            .map(|(roots, (id, _))| convert(with_content(&self.network, roots, id, &roots.root)))
            .collect()
    }
}

pub fn with_content(network: &Network, public: &impl Serialize, id: Hash, root: &Hash) -> Value {
    let content = network.transcript.get(root);

    let mut shown = json!(public);
    shown["id"] = json!(id);
    shown["content"] = json!(content.map(|content| &content.record));
    shown["has_files"] = json!(content.is_some_and(|content| !content.attachments.is_empty()));
    shown
}
