//! Private ids depend on keys and clocks, so they differ between the two networks. This pairs them.

use std::collections::BTreeMap;

use minidlt_protocol::{
    inventory::{ContentKind, InventoryChange},
    transaction::Body,
    types::{Hash, Height},
};
use minidlt_sandbox::Chain;
use minidlt_simulator::{model::Org, world::convert};
use serde_json::{Value, json};

use crate::network::{RealNetwork, items};

#[derive(Default)]
pub struct PrivateIds {
    /// By the id in memory. Extracts are left out: which transactions share a decision depends on
    /// timing.
    real: BTreeMap<String, String>,
    height_in_memory: Height,
    real_height: u64,
}

/// A committed revision or secret.
pub struct Commitment {
    id: Hash,
    /// What must be equal on both chains.
    description: String,
}

impl PrivateIds {
    pub fn real(&self, id_in_memory: impl ToString) -> Option<&str> {
        self.real.get(&id_in_memory.to_string()).map(String::as_str)
    }

    /// Reads the new blocks of both chains, which must give the same contents to the same
    /// organisations.
    pub fn update(&mut self, chain: &Chain, network: &RealNetwork, reader: Org) {
        let mut expected = stored_after(chain, self.height_in_memory);
        self.height_in_memory = chain.head.height;
        let mut found = self.read_real_blocks(network, reader);
        // A load sends the transactions of different holders side by side.
        let describe = |all: &mut Vec<Commitment>| {
            all.sort_by_key(|stored| stored.description.clone());
            all.iter().map(|stored| stored.description.clone()).collect::<Vec<_>>()
        };
        assert_eq!(
            describe(&mut found),
            describe(&mut expected),
            "new private contents, real and in memory"
        );
        self.real.extend(
            expected
                .iter()
                .zip(found)
                .map(|(original, real)| (original.id.to_string(), real.id.to_string())),
        );
    }

    fn read_real_blocks(&mut self, network: &RealNetwork, reader: Org) -> Vec<Commitment> {
        let mut found = Vec::new();
        loop {
            let page = network
                .get(reader, &format!("/v1/blocks?results=true&from={}", self.real_height + 1))
                .unwrap();
            for block in items(&page["blocks"]) {
                self.real_height += 1;
                found.extend(items(&block["content"]).flat_map(stored_by));
            }
            if page["next"].is_null() {
                return found;
            }
        }
    }
}

pub fn stored_after(chain: &Chain, height: Height) -> Vec<Commitment> {
    let committed = chain
        .blocks_after(height)
        .iter()
        .flat_map(|block| block.transactions.iter().zip(&block.results));
    let changes = committed.flat_map(|(transaction, result)| {
        InventoryChange::of_transaction(transaction, result.is_ok())
    });
    changes.filter_map(Commitment::of).collect()
}

fn stored_by(transaction: &Value) -> Vec<Commitment> {
    let fields = ["network", "author", "created", "expires", "nonce", "operation"];
    let body: Body =
        convert(Value::from_iter(fields.map(|field| (field, transaction[field].clone())))).unwrap();
    let is_ok = transaction["result"]["status"] != "failed";
    let changes = InventoryChange::of_body(convert(&transaction["id"]).unwrap(), &body, is_ok);
    changes.into_iter().filter_map(Commitment::of).collect()
}

impl Commitment {
    fn of(change: InventoryChange<'_>) -> Option<Self> {
        let InventoryChange::Store(commitment) = change else { return None };
        let record = &commitment.record;
        let revision = record.keyed.map(|keyed| keyed.revision());
        let description =
            json!([commitment.kind, record.record_type, revision, record.holders, record.readers]);
        (commitment.kind != ContentKind::Extract)
            .then(|| Self { id: commitment.id, description: description.to_string() })
    }
}
