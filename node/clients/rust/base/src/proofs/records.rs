//! Fetches record proofs, and keeps only those that verify and are of the requested record.

use minidlt_protocol::{
    genesis::Genesis,
    record_proof::{RecordProof, RecordProofError},
    types::Name,
};
use minidlt_wire::RecordProofQuery;

use crate::{
    error::ClientError,
    transport::{
        node::NodeClient,
        url::{record_path, with_query},
    },
};

/// Fetches the proof of a record's current revision, or that there is none, and checks it as `verify-receipt` does.
pub async fn fetch(node: &NodeClient, of: &Name, name: &str, genesis: &Genesis) -> Result<String, ClientError> {
    fetch_with(node, of, name, &RecordProofQuery::default(), genesis).await
}

/// The same, also for a private record. The request has the key, so ask a node of the user's organisation.
pub async fn fetch_with(
    node: &NodeClient,
    of: &Name,
    name: &str,
    query: &RecordProofQuery,
    genesis: &Genesis,
) -> Result<String, ClientError> {
    let text = node.text(&with_query(&format!("{}/proof", record_path(of, name)), query), "a record proof").await?;
    let bad = |reason: RecordProofError| ClientError::BadRecordProof {
        url: node.url().to_string(),
        record: format!("{of} {name}"),
        reason: reason.into(),
    };
    check(&text, of, name, query, genesis).map(|()| text).map_err(bad)
}

fn check(
    text: &str,
    of: &Name,
    name: &str,
    query: &RecordProofQuery,
    genesis: &Genesis,
) -> Result<(), RecordProofError> {
    let proof = RecordProof::from_text(text)?;
    let ids = proof.verify(genesis)?.ids;
    if query.holders.is_some() && proof.private.is_none() {
        return Err(RecordProofError::Part("it is not for a private record"));
    }
    let is_asked = ids.iter().all(|id| id.record_type == *of && (id.key == name || id.name() == name));
    if is_asked { Ok(()) } else { Err(RecordProofError::Part("it is for another record")) }
}
