//! Signs transactions as a user of a cluster, without the program under test. So a test also covers
//! transactions that the program itself would never sign.

use std::{
    fs,
    path::Path,
    time::{SystemTime, UNIX_EPOCH},
};

use minidlt_protocol::{
    codec,
    crypto::SecretKey,
    transaction::{Body, Content, Endorsement, Operation, SignedTransaction, id_of, statement_of},
    types::{Hash, Identity, Timestamp},
};
use serde_json::Value;

use crate::Cluster;

/// Lifetime of an author's transactions, in milliseconds. It is longer than any test.
const LIFETIME_MILLIS: u64 = 600_000;

/// A user and its signing key.
pub struct Author {
    pub identity: Identity,
    pub network: Hash,
    pub key: SecretKey,
}

impl Author {
    /// Reads the user of this name from the network's directory.
    pub fn of(cluster: &Cluster, name: &str) -> Self {
        let directory = cluster.user(name);
        let text = fs::read_to_string(directory.join("user.yaml")).expect("a user's file");
        let settings: Value = yaml_serde::from_str(&text).expect("YAML");
        let identity = serde_json::from_value(settings["identity"].clone()).expect("an identity");
        Self {
            identity,
            network: cluster.genesis().id(),
            key: secret_key(&directory.join("user.key")),
        }
    }

    /// Returns a body with one record, created now.
    pub fn body(&self, nonce: u64, content: &Value) -> Body {
        let created = now();
        Body {
            network: self.network,
            author: self.identity.clone(),
            created,
            expires: created.plus_millis(LIFETIME_MILLIS),
            nonce,
            operation: Operation::records(vec![Content::from_json(content)]),
        }
    }

    /// Returns a body with an operation that is given as JSON, created now.
    pub fn body_of(&self, nonce: u64, operation: &Value) -> Body {
        let operation = serde_json::from_value(operation.clone())
            .unwrap_or_else(|error| panic!("{operation}: {error}"));
        Body { operation, ..self.body(nonce, &Value::Null) }
    }

    /// Signs a body. Returns the encoded transaction, ready to be submitted.
    pub fn sign(&self, body: &Body) -> Vec<u8> {
        self.sign_with(body, [])
    }

    /// The same, with the endorsements of others.
    pub fn sign_with<'a>(
        &self,
        body: &Body,
        endorsers: impl IntoIterator<Item = &'a Self>,
    ) -> Vec<u8> {
        let mut signed = SignedTransaction::sign(body, &self.key);
        for Self { identity, network, key } in endorsers {
            let signature = key.sign(&statement_of(network, &signed.body));
            signed.endorsements.push(Endorsement { endorser: identity.clone(), signature });
        }
        codec::encode(&signed)
    }

    /// Returns the id of the transaction with this body, in hexadecimal.
    pub fn id(&self, body: &Body) -> String {
        id_of(&self.network, &codec::encode(body)).to_string()
    }
}

/// Reads the signing key of a user or a node.
pub fn secret_key(path: &Path) -> SecretKey {
    minidlt_config::read_key(path).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the current time in the ledger's unit.
pub fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_millis();
    Timestamp::from_millis(u64::try_from(since).expect("before the year 500 million"))
}
