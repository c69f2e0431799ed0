//! Fetches record proofs, and keeps only those that verify and are of the requested record.

use futures_util::StreamExt as _;
use minidlt_protocol::{
    genesis::Genesis,
    keyed::RecordId,
    record_proof::{RecordProof, RecordProofError},
    statement::{Entry, StatementError, Subject, Verifier},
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

/// Fetches the proof of a record's current revision, or that there is none, and checks it as
/// `verify-receipt` does. The request has the key, so for a private record ask a node of the user's
/// organisation.
pub async fn fetch(
    node: &NodeClient,
    of: &Name,
    name: &str,
    query: &RecordProofQuery,
    genesis: &Genesis,
) -> Result<String, ClientError> {
    let text = node
        .text(&with_query(&format!("{}/proof", record_path(of, name)), query), "a record proof")
        .await?;
    let bad = |reason: RecordProofError| ClientError::BadRecordProof {
        url: node.url().to_string(),
        record: format!("{of} {name}"),
        reason: reason.into(),
    };
    check(&text, of, name, query, genesis).map(|()| text).map_err(bad)
}

/// The links of a public record before a revision and in it, as the statement of its history proves
/// them.
pub async fn links(
    node: &NodeClient,
    id: &RecordId,
    revision: u64,
    genesis: &Genesis,
) -> Result<[Vec<RecordId>; 2], ClientError> {
    let bad = |reason| ClientError::BadStatement {
        url: node.url().to_string(),
        reason: Box::new(reason),
    };
    let mut response =
        node.download(&format!("{}/statement", record_path(&id.record_type, &id.name()))).await?;
    let mut verifier = Verifier::new(genesis.clone());
    let mut links = [vec![], vec![]];
    let mut count = 0;
    while let Some(chunk) = response.next().await {
        let take = |entry: Entry| {
            count += 1;
            if count <= revision {
                links[usize::from(count == revision)] = entry.links;
            }
        };
        verifier.read(&chunk.map_err(|error| node.unreachable(error))?, take).map_err(bad)?;
    }
    let summary = verifier.finish().map_err(bad)?;
    let is_asked = summary.record_type == id.record_type
        && matches!(&summary.subject, Subject::Record { name, .. } if *name == id.name());
    if is_asked && count >= revision {
        Ok(links)
    } else {
        Err(bad(StatementError::Part("it lacks the revision")))
    }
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
    let is_asked =
        ids.iter().all(|id| id.record_type == *of && (id.key == name || id.name() == name));
    if is_asked { Ok(()) } else { Err(RecordProofError::Part("it is for another record")) }
}
