//! A food chain on the test network: lots, which each organisation numbers by itself; shipments,
//! which hold lots and are received; and assets, whose keys are common.

use std::sync::Arc;

use minidlt_protocol::{
    block::{CertifiedBlock, SharedTransaction},
    genesis::Genesis,
    keyed::{Edit, Moment, RecordId, RecordTable, Revision},
    receipt::CertifiedHeader,
    record_proof::RecordProof,
    state::ExecutionResult,
    transaction::{Body, Content, Operation, Refusal, SignedTransaction, Transaction},
    types::RulesVersion,
    vote::ConsensusMode,
};
use serde_json::{Value, json};

use super::{Ledger, Network, genesis, key, name};

/// A user, and the seed of its key.
pub type Signer = (&'static str, u8);

pub fn food_genesis() -> Genesis {
    let of = |field: &str| json!({"organisation_in": field, "role": "submitter"});
    let received =
        json!({"from": "packed", "to": "received", "policy": of("/to"), "fields": ["on"]});
    let types = json!({
        "lot": {
            "schema": {"properties": {"kg": {"type": "number"}}},
            "keyed": {"key": ["number"]},
            "indexes": ["kg"],
        },
        "shipment": {"schema": true, "policy": of("/from"), "keyed": {
            "key": ["year", "number"], "fixed": ["from"], "references": {"lines.lot": "lot"},
            "states": {"field": "status", "first": ["packed"], "steps": [received]},
        }},
        "asset": {"schema": true, "keyed": {
            "key": ["id"], "common": true, "amend": of("/holder"), "cancel": {
                "organisation": "Org01",
                "role": "admin",
            },
        }},
        "note": {"schema": true},
    });
    let record_types = serde_json::from_value(types).unwrap();
    Genesis { record_types, ..genesis(ConsensusMode::Bft) }
}

pub fn create(record_type: &str, content: Value) -> Edit {
    Edit::create(name(record_type), Content::from_json(&content))
}

/// The record of a type, such as `L-1@Org01`.
pub fn id(record_type: &str, named: &str) -> RecordId {
    let (key, owner) =
        named.rsplit_once('@').map_or((named, None), |(key, owner)| (key, Some(name(owner))));
    RecordId { record_type: name(record_type), key: key.into(), owner }
}

/// A chain of that network, block by block.
pub struct Food {
    pub network: Network,
    pub ledger: Ledger,
    pub chain: Vec<CertifiedBlock>,
}

impl Food {
    pub fn new() -> Self {
        Self::of(food_genesis())
    }

    pub fn under(rules: RulesVersion) -> Self {
        Self::of(Genesis { rules, ..food_genesis() })
    }

    pub fn of(genesis: Genesis) -> Self {
        let network = Network::of(genesis);
        Self { ledger: network.ledger(), network, chain: vec![] }
    }

    /// Puts these rules in force, without the blocks of an adoption.
    pub fn adopt(&mut self, rules: RulesVersion) {
        Arc::make_mut(&mut self.ledger.registry).adopt(rules);
        self.network.registry = self.ledger.registry.clone();
        self.network.genesis.rules = rules;
    }

    /// Signs as the first signer, and endorses as the others.
    pub fn sign(&self, signers: &[Signer], operation: Operation) -> SignedTransaction {
        let (author, seed) = signers[0];
        let created = self.ledger.head.created;
        let body = self.network.body(author, self.chain.len() as u64);
        let body = Body { operation, created, expires: created.plus_millis(60_000), ..body };
        let mut signed = SignedTransaction::sign(&body, &key(seed));
        signers[1..].iter().for_each(|(who, seed)| self.network.endorse(&mut signed, who, *seed));
        signed
    }

    /// Applies the rules of blocks.
    pub fn check(&self, signers: &[Signer], operation: Operation) -> Result<Transaction, Refusal> {
        let parsed = Transaction::parse((&self.sign(signers, operation)).into(), &self.network.id)?;
        parsed.check_rules(&self.ledger.registry).map(|()| parsed)
    }

    /// Commits a block. Returns why each transaction failed, or `ok`.
    pub fn block(&mut self, transactions: Vec<(&[Signer], Vec<Edit>)>) -> Vec<String> {
        let sign =
            |(signers, edits)| self.network.shared(&self.sign(signers, Operation::Revise(edits)));
        let transactions: Vec<_> = transactions.into_iter().map(sign).collect();
        self.block_of(&transactions)
    }

    /// The same for transactions that are signed already.
    pub fn block_of(&mut self, transactions: &[SharedTransaction]) -> Vec<String> {
        self.chain.push(self.network.certified(&self.ledger.head, transactions, &[0, 1, 2, 3]));
        let outcomes =
            self.ledger.take(&self.network, self.chain.last().unwrap()).outcomes.into_iter();
        outcomes
            .map(|one| {
                if let ExecutionResult::Failed { reason } = one.readable() {
                    reason
                } else {
                    "ok".into()
                }
            })
            .collect()
    }

    pub fn commit(&mut self, signers: &[Signer], edits: Vec<Edit>) -> String {
        self.block(vec![(signers, edits)]).remove(0)
    }

    pub fn at(&self, moment: Moment, record_type: &str, named: &str) -> Option<Revision> {
        RecordTable::at(&*self.ledger.state, moment).get(&id(record_type, named)).unwrap()
    }

    pub fn get(&self, record_type: &str, named: &str) -> Revision {
        self.at(Moment::LATEST, record_type, named).expect("it is there")
    }

    /// The edit that gives a record these fields.
    pub fn set(&self, record_type: &str, named: &str, fields: Value) -> Edit {
        let current = self.get(record_type, named);
        let mut content = current.content.to_json().unwrap();
        content.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        current.edit(name(record_type), Some(Content::from_json(&content)))
    }

    pub fn cancel(&self, record_type: &str, named: &str) -> Edit {
        self.get(record_type, named).edit(name(record_type), None)
    }

    pub fn now(&self) -> Moment {
        Moment { created: self.ledger.head.created, height: self.ledger.head.height }
    }

    /// Proves the present state, by an empty block.
    pub fn prove(&mut self, ids: &[RecordId]) -> RecordProof {
        let state = (self.ledger.head.state_version, self.now());
        self.block(vec![]);
        let CertifiedBlock { block, certificate } = self.chain.last().unwrap().clone();
        let network = &self.network;
        let header =
            CertifiedHeader::new(&network.id, block.header, certificate, &network.validators);
        RecordProof::make(&*self.ledger.state, state, network.id, (header, vec![]), ids)
            .unwrap()
            .unwrap()
    }
}
