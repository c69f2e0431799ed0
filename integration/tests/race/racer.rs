//! Signs moves, and submits them through a gateway until it knows what became of each.

use std::time::Duration;

use minidlt_integration::{Author, Client, Cluster, Fate, until};
use serde_json::{Value, json};

use super::{
    model::items,
    moves::{Move, ORGANISATIONS},
};

/// A user of each organisation who may submit.
pub const USERS: [&str; 4] = ["admin", "admin-Org02", "admin-Org03", "admin-Org04"];
/// A racer sends a round's moves in so many requests. Moves that meet in a block fail; later ones
/// are refused.
const REQUESTS: usize = 3;
const SUBMIT: &str = "POST /v1/transactions?wait=committed&timeout=2s HTTP/1.1\r\n\
                      content-type: application/cbor-seq\r\n";
const WITHIN: Duration = Duration::from_secs(20);

/// A transaction, and what the racer heard of it.
pub struct Attempt {
    pub id: String,
    /// As a block would show it, as far as the model reads that.
    pub transaction: Value,
    bytes: Vec<u8>,
    pub fate: Fate,
    /// The `result` if it was committed, or the `problem` if it was refused.
    pub answer: Value,
    /// The gateway's height before and after it refused.
    pub heights: (u64, u64),
}

pub struct Racer {
    authors: [Author; 4],
    /// Its own gateway is the first. It uses the next one while that does not answer.
    gateways: Vec<Client>,
    nonce: u64,
    pub attempts: Vec<Attempt>,
}

impl Racer {
    pub fn new(cluster: &Cluster, number: usize) -> Self {
        let gateway = |next| Client::new(cluster, (number + next) % cluster.size(), USERS[number]);
        let authors = USERS.map(|user| Author::of(cluster, user));
        let gateways = (0..cluster.size()).map(gateway).collect();
        Self { authors, gateways, nonce: (number as u64) << 32, attempts: Vec::new() }
    }

    pub fn play(&mut self, moves: &[Move]) {
        for moves in moves.chunks(moves.len().div_ceil(REQUESTS)) {
            let mut open: Vec<Attempt> = moves.iter().map(|one| self.sign(one)).collect();
            until("a racer knows what became of its moves", || {
                self.gateways.iter_mut().any(|gateway| submit(gateway, &mut open).is_some());
                self.attempts.extend(open.extract_if(.., |attempt| attempt.fate.is_known()));
                open.is_empty()
            });
        }
    }

    fn sign(&mut self, Move { by, edits }: &Move) -> Attempt {
        self.nonce += 1;
        let of = |organisation| {
            &self.authors[ORGANISATIONS.iter().position(|one| one == organisation).expect("one")]
        };
        let author = of(&by[0]);
        let operation = json!({ "revise": edits });
        let body = author.body_of(self.nonce, &operation);
        let endorsers = by[1..].iter().map(of);
        let endorsements: Vec<Value> =
            endorsers.clone().map(|one| json!({"endorser": one.identity})).collect();
        Attempt {
            id: author.id(&body),
            transaction: json!({
                "author": author.identity,
                "created": body.created,
                "endorsements": endorsements,
                "operation": operation,
            }),
            bytes: author.sign_with(&body, endorsers),
            fate: Fate::default(),
            answer: Value::Null,
            heights: (0, 0),
        }
    }
}

/// Sends a request without a body. `None` if there is no answer, or one that says to try again.
pub fn get(node: &mut Client, path: &str) -> Option<(u16, Value)> {
    let (status, body) = node.request(&format!("GET {path} HTTP/1.1\r\n"), &[], WITHIN).ok()?;
    (!matches!(status, 429 | 503)).then(|| (status, serde_json::from_str(&body).expect("JSON")))
}

/// Submits the transactions once. `None` if the gateway does not answer.
fn submit(gateway: &mut Client, open: &mut [Attempt]) -> Option<()> {
    let height = |gateway: &mut Client| get(gateway, "/v1/status")?.1["height"].as_u64();
    let before = height(gateway)?;
    open.iter_mut().for_each(|attempt| attempt.fate.tries += 1);
    let sequence: Vec<u8> = open.iter().flat_map(|attempt| &attempt.bytes).copied().collect();
    let (status, body) = gateway.request(SUBMIT, &sequence, WITHIN).ok()?;
    if matches!(status, 408 | 429 | 503 | 504) {
        return None;
    }
    let answer = serde_json::from_str::<Value>(&body).expect("JSON");
    let after = height(gateway).unwrap_or(u64::MAX);
    assert_eq!(items(&answer["transactions"]).len(), open.len(), "{status}: {answer}");
    for (attempt, item) in open.iter_mut().zip(items(&answer["transactions"])) {
        let pending = if item["status"] == "pending" { 202 } else { 200 };
        attempt.fate.hear(
            item["problem"]["status"].as_u64().map_or(pending, |status| status as u16),
            &item.to_string(),
        );
        attempt.answer = item.get("problem").unwrap_or(&item["result"]).clone();
        attempt.heights = (before, after);
    }
    Some(())
}
