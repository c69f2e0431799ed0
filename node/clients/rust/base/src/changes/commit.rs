//! Submits one transaction, and waits until it is decided.

use std::{
    collections::BTreeSet,
    mem,
    time::{Duration, Instant},
};

use minidlt_protocol::{
    state::ExecutionResult,
    transaction::TransactionBytes,
    types::{Hash, Height},
};
use minidlt_wire::ProblemKind;
use tokio::time::sleep;

use crate::{
    api::{attachments::AttachmentFile, transactions::TransactionOutcome},
    error::ClientError,
    transport::node::NodeClient,
};

/// Pause before the next try, if the node does not ask for another.
const PAUSE: Duration = Duration::from_secs(1);
/// How long requests may fail before the caller gets the error.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Submits a transaction to the first of these nodes that accepts it, and waits until it is
/// committed, dumped or rejected. Submitting it again is harmless, so after an error that may be
/// one node's fault, the next node is tried.
pub async fn decide(
    nodes: &[NodeClient],
    id: &Hash,
    bytes: &TransactionBytes,
) -> Result<TransactionOutcome, ClientError> {
    decide_within(TIMEOUT, nodes, id, bytes).await
}

/// Submits a transaction that names these files, and waits for its outcome as [`decide`] does. The
/// files are sent to the node that asks for them.
pub async fn decide_with(
    nodes: &[NodeClient],
    id: &Hash,
    bytes: &TransactionBytes,
    files: &[AttachmentFile],
) -> Result<TransactionOutcome, ClientError> {
    let mut decided = decide(nodes, id, bytes).await;
    // The error does not say which node has the record and waits for its files.
    for node in nodes {
        if !decided.as_ref().is_err_and(|error| error.is(ProblemKind::AttachmentMissing)) {
            break;
        }
        for file in files {
            match node.send_attachment(id, file).await {
                Err(error) if !error.is(ProblemKind::NotFound) && !error.may_be_this_nodes() => {
                    return Err(error);
                }
                _ => {}
            }
        }
        decided = decide(nodes, id, bytes).await;
    }
    decided
}

async fn decide_within(
    patience: Duration,
    nodes: &[NodeClient],
    id: &Hash,
    bytes: &TransactionBytes,
) -> Result<TransactionOutcome, ClientError> {
    let mut places = (0..nodes.len()).cycle();
    let mut at = places.next().ok_or_else(ClientError::no_node)?;
    let mut heard = Instant::now();
    let mut noted = false;
    let mut may_be_taken = false;
    // The nodes that are no gateways of the user. The transaction may wait at another one that does
    // not answer now.
    let mut strangers = BTreeSet::new();
    loop {
        match ask(&nodes[at], bytes).await {
            Ok(TransactionOutcome::Pending(_)) => {
                (heard, noted, may_be_taken) = (Instant::now(), false, true)
            }
            Ok(fate) => return Ok(fate),
            Err(error) => {
                // They may take long, and another node may lack them. The transaction's expiry ends
                // this.
                let are_coming = error.is(ProblemKind::AttachmentsOnTheirWay);
                if are_coming {
                    heard = Instant::now();
                }
                let is_stranger = error.is_for_another_node();
                let may_go_on = error.is_transient() || error.may_be_this_nodes();
                may_be_taken |= may_go_on && !is_stranger;
                if is_stranger {
                    strangers.insert(at);
                }
                // The error of a node that may take it says more than that of one that may not.
                let is_over = !is_stranger && heard.elapsed() >= patience;
                if !may_go_on || strangers.len() == nodes.len() || is_over {
                    // It was right when it was signed. A block under way may still hold what has
                    // expired since, and one before a recovery what has the old id.
                    let is_outdated = error.is(ProblemKind::ExpiredTransaction)
                        || error.is(ProblemKind::WrongNetwork);
                    let is_undecided = may_be_taken && (may_go_on || is_outdated);
                    return Err(if is_undecided {
                        ClientError::Undecided { error: error.into(), id: *id }
                    } else {
                        error
                    });
                }
                if !are_coming && !mem::replace(&mut noted, true) {
                    nodes[at].notices.note(format_args!("{error}; trying again"));
                }
                if !is_stranger {
                    sleep(error.retry_after().unwrap_or(PAUSE).min(TIMEOUT)).await;
                }
                if !are_coming {
                    at = places.next().unwrap_or(at);
                }
            }
        }
    }
}

async fn ask(
    node: &NodeClient,
    bytes: &TransactionBytes,
) -> Result<TransactionOutcome, ClientError> {
    let fate = node.submit_and_wait(bytes.as_slice().to_vec()).await?;
    let TransactionOutcome::Pending(pending) = &fate else { return Ok(fate) };
    // An accepted transaction can still be rejected, because of one that was committed before it.
    match node.transaction(&pending.id).await {
        // It left the pool with the key of a node that had endorsed it. The same bytes, sent again,
        // are endorsed anew.
        Err(error) if error.is(ProblemKind::NotFound) => Ok(fate),
        told => told,
    }
}

/// The block and the result of a committed transaction, or else why it is not committed.
pub fn result_of(outcome: TransactionOutcome) -> Result<(Height, ExecutionResult), String> {
    match outcome {
        TransactionOutcome::Committed(committed) => Ok((committed.height, committed.result)),
        TransactionOutcome::Dumped(dumped) => Err(dumped.detail),
        TransactionOutcome::Rejected(rejected) => Err(rejected.reason),
        TransactionOutcome::Pending(_) => Err("the node gave no reason".into()),
    }
}
#[cfg(test)]
mod tests {
    use std::{collections::VecDeque, sync::Mutex};

    use actix_web::{
        App, HttpResponse, HttpServer,
        http::StatusCode,
        web::{self, Data},
    };
    use serde_json::json;

    use super::*;
    use crate::mock_node::{acceptor, node_at};

    /// What a node answers, one after another: a status, and the kind of the problem.
    type Answers = &'static [(u16, &'static str)];

    const COMMITTED: (u16, &str) = (200, "");
    /// The node may have taken it.
    const LOST: (u16, &str) = (503, "too-slow");
    const STRANGER: (u16, &str) = (403, "gateway-not-permitted");
    const EXPIRED: (u16, &str) = (422, "expired-transaction");

    async fn answer(left: Data<Mutex<VecDeque<(u16, &'static str)>>>) -> HttpResponse {
        let (status, kind) = left.lock().unwrap().pop_front().expect("no further request");
        let mut response = HttpResponse::build(StatusCode::from_u16(status).unwrap());
        match kind {
            "" => response.json(json!({
                "id": Hash::from_bytes([1; 32]),
                "status": "committed",
                "height": 7,
                "position": 0,
                "result": {"status": "ok"},
            })),
            _ => {
                let problem = json!({
                    "type": format!("urn:minidlt:problem:{kind}"),
                    "title": kind,
                    "status": status,
                });
                response.insert_header(("retry-after", "0")).json(problem)
            }
        }
    }

    fn start(answers: Answers) -> NodeClient {
        let left = Data::new(Mutex::new(answers.iter().copied().collect::<VecDeque<_>>()));
        let server = HttpServer::new(move || {
            App::new().app_data(left.clone()).default_service(web::to(answer))
        });
        let server =
            server.workers(1).disable_signals().bind_openssl("127.0.0.1:0", acceptor()).unwrap();
        let port = server.addrs()[0].port();
        actix_rt::spawn(server.run());
        node_at(port)
    }

    /// Whether it was committed, or else the kind of the last problem, and whether a node may have
    /// taken it.
    fn decided(nodes: &[Answers]) -> Result<(), (String, bool)> {
        decided_within(TIMEOUT, nodes)
    }

    fn decided_within(patience: Duration, nodes: &[Answers]) -> Result<(), (String, bool)> {
        let bytes = TransactionBytes::from(vec![0]);
        let outcome = actix_rt::System::new().block_on(async {
            let nodes: Vec<NodeClient> = nodes.iter().map(|answers| start(answers)).collect();
            decide_within(patience, &nodes, &Hash::ZERO, &bytes).await
        });
        let kind = |error| match error {
            ClientError::Refused { problem, .. } => problem.kind().to_owned(),
            other => panic!("{other}"),
        };
        outcome.map(drop).map_err(|error| match error {
            ClientError::Undecided { error, .. } => (kind(*error), true),
            error => (kind(error), false),
        })
    }

    #[test]
    fn refusal_by_a_node_that_is_no_gateway_decides_nothing() {
        assert_eq!(decided(&[&[LOST, COMMITTED], &[STRANGER]]), Ok(()));
        assert_eq!(decided(&[&[STRANGER], &[COMMITTED]]), Ok(()));
        assert_eq!(
            decided(&[&[STRANGER], &[STRANGER]]),
            Err((STRANGER.1.into(), false)),
            "no node may take it"
        );
        let told = decided_within(Duration::ZERO, &[&[STRANGER], &[LOST]]);
        assert_eq!(told, Err((LOST.1.into(), true)), "the user's gateway does not answer");
    }

    #[test]
    fn what_expired_after_a_lost_answer_may_be_committed() {
        assert_eq!(decided(&[&[LOST, EXPIRED]]), Err((EXPIRED.1.into(), true)));
        assert_eq!(
            decided(&[&[LOST, (422, "wrong-network")]]),
            Err(("wrong-network".into(), true))
        );
        assert_eq!(decided(&[&[EXPIRED]]), Err((EXPIRED.1.into(), false)));
        assert_eq!(
            decided(&[&[LOST, (422, "bad-signature")]]),
            Err(("bad-signature".into(), false))
        );
    }
}
