//! The pipeline against a mock node, whose event stream breaks after every block.

use std::{
    collections::BTreeSet,
    future::pending,
    sync::{Arc, Mutex},
    time::Duration,
};

use actix_rt::time::sleep;
use actix_web::{
    App, HttpRequest, HttpResponse, HttpServer,
    web::{self, Bytes, Data},
};
use minidlt_protocol::{
    codec,
    crypto::SecretKey,
    transaction::{Body, Content, Operation, SignedTransaction, Transaction, TransactionBytes},
    types::{Hash, Height, Identity, Timestamp},
};
use minidlt_wire::{Problem, ProblemKind};
use serde_json::{Value, json};
use tokio::sync::mpsc;

use super::{
    pipeline::{Options, Outcome, submit_all},
    tally::Tally,
};
use crate::{
    mock_node::{acceptor, node_at},
    signer::Envelope,
    time,
    transport::node::NodeClient,
};

const NETWORK: Hash = Hash::from_bytes([9; 32]);
/// The height of the chain before anything is sent.
const HEAD: u64 = 5;

#[derive(Default)]
struct Node {
    /// How many more requests are refused as a whole, with status 429.
    full: usize,
    /// Whether it is catching up, and takes nothing.
    behind: bool,
    /// Whether it is no gateway of the user.
    stranger: bool,
    /// Committed before, through another node.
    committed: BTreeSet<Hash>,
    /// Transactions that are refused once, as `mempool-full`. The others in the request are
    /// accepted.
    full_once: BTreeSet<Hash>,
    bad: BTreeSet<Hash>,
    /// Accepted, but never committed.
    stuck: BTreeSet<Hash>,
    requests: usize,
    /// How often it was asked about a transaction.
    asked: usize,
    received: Vec<Vec<u8>>,
    blocks: Vec<(u64, Vec<Hash>)>,
}

type NodeState = Data<Arc<Mutex<Node>>>;

async fn post(node: NodeState, body: Bytes) -> HttpResponse {
    let mut node = node.lock().unwrap();
    node.requests += 1;
    if node.behind {
        let problem =
            json!({"type": "urn:minidlt:problem:not-ready", "title": "Behind", "status": 503});
        return HttpResponse::ServiceUnavailable()
            .insert_header(("retry-after", "0"))
            .json(problem);
    }
    if node.full > 0 {
        node.full -= 1;
        let problem = json!({
            "type": "urn:minidlt:problem:too-many-requests",
            "title": "Busy",
            "status": 429,
        });
        return HttpResponse::TooManyRequests().insert_header(("retry-after", "0")).json(problem);
    }
    let mut answers = Vec::new();
    let mut ids = Vec::new();
    let mut rest = &body[..];
    while !rest.is_empty() {
        let (item, after) = rest.split_at(codec::first_item(rest).unwrap());
        rest = after;
        node.received.push(item.to_vec());
        let id = Transaction::parse(item.to_vec().into(), &NETWORK).unwrap().id;
        let problem = |kind| json!({"problem": Problem::new(kind, String::new())});
        if node.committed.contains(&id) {
            answers.push(problem(ProblemKind::AlreadyCommitted));
        } else if node.stranger {
            answers.push(problem(ProblemKind::GatewayNotPermitted));
        } else if node.full_once.remove(&id) {
            answers.push(problem(ProblemKind::MempoolFull));
        } else if node.bad.contains(&id) {
            answers.push(problem(ProblemKind::BadSignature));
        } else {
            answers.push(json!({"id": id, "status": "pending"}));
            ids.extend((!node.stuck.contains(&id)).then_some(id));
        }
    }
    node.blocks.push((time::now().millis(), ids));
    HttpResponse::Accepted().json(json!({"transactions": answers, "accepted": 0, "refused": 0}))
}

async fn events(
    node: NodeState,
    request: HttpRequest,
    stream: web::Payload,
) -> actix_web::Result<HttpResponse> {
    let from = request
        .query_string()
        .split('&')
        .find_map(|part| part.strip_prefix("from=")?.parse::<u64>().ok());
    let from = from.expect("submission always says from where");
    let (response, mut session, _incoming) = actix_ws::handle(&request, stream)?;
    actix_rt::spawn(async move {
        loop {
            let block = node.lock().unwrap().blocks.get((from - HEAD - 1) as usize).cloned();
            if let Some((created, ids)) = block {
                let frame =
                    json!({"height": from, "hash": NETWORK, "created": created, "ids": ids});
                let _ = session.text(frame.to_string()).await;
                let _ = session.close(None).await;
                return;
            }
            sleep(Duration::from_millis(5)).await;
        }
    });
    Ok(response)
}

/// A node's mempool learns about a block later than its event stream, so the first answer is still
/// `pending`.
async fn status(node: NodeState, path: web::Path<String>) -> HttpResponse {
    let mut node = node.lock().unwrap();
    node.asked += 1;
    if node.asked < 2 || !node.stuck.iter().any(|id| id.to_string() == *path) {
        return HttpResponse::Ok().json(json!({"id": *path, "status": "pending", "missing": []}));
    }
    let missing = ["node2@Org03".parse::<Identity>().unwrap()];
    let reason = "acceptance-missing";
    HttpResponse::Ok().json(json!({
        "id": *path,
        "status": "dumped",
        "reason": reason,
        "missing": missing,
        "expires": 0,
        "detail": "",
    }))
}

fn start(node: &Arc<Mutex<Node>>) -> NodeClient {
    let shared = Data::new(node.clone());
    let server = HttpServer::new(move || {
        App::new()
            .app_data(shared.clone())
            .route("/v1/transactions", web::post().to(post))
            .route("/v1/events", web::get().to(events))
            .route("/v1/transactions/{id}", web::get().to(status))
    });
    let server =
        server.workers(1).disable_signals().bind_openssl("127.0.0.1:0", acceptor()).unwrap();
    let port = server.addrs()[0].port();
    actix_rt::spawn(server.run());
    node_at(port)
}

fn prepared(nonce: u64, expires: Timestamp) -> Envelope {
    let body = Body {
        network: NETWORK,
        author: "trader@Org01".parse::<Identity>().unwrap(),
        created: time::now().minus_millis(60_000),
        expires,
        nonce,
        operation: Operation::records(vec![Content::from_json(&Value::from(nonce))]),
    };
    let key = SecretKey::from_bytes(&[3; 32]).unwrap();
    let bytes = TransactionBytes::from(&SignedTransaction::sign(&body, &key));
    let id = Transaction::parse(bytes.clone(), &NETWORK).unwrap().id;
    Envelope { id, bytes, records: 1, expires, place: None }
}

/// Runs the pipeline with `all` against a node with this state.
fn submit(all: &[Envelope], node: Node, wait: bool) -> (Outcome, Node) {
    let (outcome, [node]) = submit_to(all, [node], wait);
    (outcome, node)
}

/// The same with several nodes.
fn submit_to<const N: usize>(
    all: &[Envelope],
    nodes: [Node; N],
    wait: bool,
) -> (Outcome, [Node; N]) {
    let nodes = nodes.map(|node| Arc::new(Mutex::new(node)));
    let outcome = actix_rt::System::new().block_on(async {
        let (sender, receiver) = mpsc::channel(all.len() + 1);
        for prepared in all {
            sender.send(Ok(prepared.clone())).await.unwrap();
        }
        drop(sender);
        let options = Options { wait, blocks: false, keep_ids: usize::MAX, attachments: &[] };
        let started = nodes.iter().map(start).collect();
        submit_all(started, Height::new(HEAD), receiver, options, pending::<()>(), &mut ()).await
    });
    assert!(outcome.error.is_none(), "{:?}", outcome.error);
    (outcome, nodes.map(|node| std::mem::take(&mut *node.lock().unwrap())))
}

fn an_hour_on() -> Timestamp {
    time::now().plus_millis(3_600_000)
}

#[test]
fn submission_resends_the_same_bytes_to_a_full_node() {
    let all: Vec<Envelope> = (0..1200).map(|nonce| prepared(nonce, an_hour_on())).collect();
    let put_off: BTreeSet<Hash> = all.iter().step_by(7).map(|prepared| prepared.id).collect();
    let (outcome, node) =
        submit(&all, Node { full: 2, full_once: put_off.clone(), ..Node::default() }, true);
    assert_eq!(
        outcome.tally,
        Tally { signed: 1200, accepted: 1200, committed: 1200, ..Tally::default() }
    );
    assert_eq!(outcome.ids.iter().collect::<BTreeSet<_>>().len(), 1200);
    assert_eq!(node.received.len(), 1200 + put_off.len());
    let received: BTreeSet<Vec<u8>> = node.received.into_iter().collect();
    let signed: BTreeSet<Vec<u8>> =
        all.iter().map(|prepared| prepared.bytes.as_slice().to_vec()).collect();
    assert_eq!(received, signed, "nothing was signed anew");
}

#[test]
fn submission_goes_on_to_the_next_node_if_one_is_behind() {
    let all: Vec<Envelope> = (0..3).map(|nonce| prepared(nonce, an_hour_on())).collect();
    let (outcome, [_, taken]) =
        submit_to(&all, [Node { behind: true, ..Node::default() }, Node::default()], false);
    assert_eq!((outcome.tally.accepted, taken.received.len()), (3, 3));
}

#[test]
fn submission_goes_to_the_users_gateway() {
    let all: Vec<Envelope> = (0..1200).map(|nonce| prepared(nonce, an_hour_on())).collect();
    let stranger = || Node { stranger: true, ..Node::default() };
    let (outcome, [_, _, taken]) =
        submit_to(&all, [stranger(), stranger(), Node::default()], false);
    assert_eq!(
        (outcome.tally.accepted, outcome.tally.rejected, taken.received.len()),
        (1200, 0, 1200)
    );
    let knows_one = Node { committed: BTreeSet::from([all[1].id]), ..stranger() };
    let (outcome, [_, taken]) = submit_to(&all[..3], [knows_one, Node::default()], false);
    assert_eq!((outcome.tally.committed, outcome.tally.pending, taken.received.len()), (1, 2, 2));
    let (outcome, _) = submit_to(&all[..3], [stranger(), stranger()], false);
    assert_eq!((outcome.tally.accepted, outcome.tally.rejected), (0, 3), "no node may take it");
}

#[test]
fn submission_counts_each_result() {
    let soon = time::now().plus_millis(300);
    let mut all: Vec<Envelope> = (0..10).map(|nonce| prepared(nonce, an_hour_on())).collect();
    let bad = all[3].id;
    let stuck = prepared(77, soon);
    all.push(stuck.clone());
    let node = Node {
        bad: BTreeSet::from([bad]),
        stuck: BTreeSet::from([stuck.id]),
        // A later, empty block shows that the stuck transaction has expired.
        blocks: Vec::new(),
        ..Node::default()
    };
    let shared = Arc::new(Mutex::new(node));
    let outcome = actix_rt::System::new().block_on(async {
        let (sender, receiver) = mpsc::channel(16);
        for prepared in all {
            sender.send(Ok(prepared)).await.unwrap();
        }
        drop(sender);
        let later = shared.clone();
        actix_rt::spawn(async move {
            sleep(Duration::from_millis(600)).await;
            later.lock().unwrap().blocks.push((time::now().millis(), Vec::new()));
        });
        let options = Options { wait: true, blocks: false, keep_ids: 0, attachments: &[] };
        submit_all(
            vec![start(&shared)],
            Height::new(HEAD),
            receiver,
            options,
            pending::<()>(),
            &mut (),
        )
        .await
    });
    let expected = Tally {
        signed: 11,
        accepted: 10,
        committed: 9,
        rejected: 1,
        dumped: 1,
        ..Tally::default()
    };
    assert_eq!(outcome.tally, expected, "{:?}", outcome.error);
    assert_eq!(outcome.tally.to_string(), "9 committed, 1 rejected, 1 dumped");
    let missing: Vec<String> = outcome.missing.iter().map(ToString::to_string).collect();
    assert_eq!(missing, ["node2@Org03"], "the node says who was missing");
}

#[test]
fn submission_without_waiting_ends_once_accepted() {
    let all: Vec<Envelope> = (0..3).map(|nonce| prepared(nonce, an_hour_on())).collect();
    let (outcome, _) = submit(&all, Node::default(), false);
    assert_eq!(outcome.tally, Tally { signed: 3, accepted: 3, pending: 3, ..Tally::default() });
    assert_eq!(
        outcome.tally.to_string(),
        "0 committed, 0 rejected, 0 dumped, 3 pending (not waited for)"
    );
}
