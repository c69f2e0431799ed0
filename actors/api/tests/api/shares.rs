//! Quotas: one caller cannot keep the others from their node.

use std::{
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    sync::atomic::Ordering,
    time::{Duration, Instant},
};

use actix_web::web::block;
use awc::http::Method;
use futures_util::future::{join_all, select_all};
use minidlt_api::Limits;
use minidlt_protocol::{
    codec,
    transaction::{Content, Operation, SignedTransaction},
};
use minidlt_services::metrics::Reason;
use openssl::ssl::SslStream;
use serde_json::json;
use socket2::{Domain, Socket, Type};
use tokio::time::{sleep, timeout};

use super::{
    network::{ADMIN, ADMIN2, ELSEWHERE, ME, Paper, TRADER, key_of},
    node::{Answer, Node},
};

const PATH: &str = "/v1/transactions";
const CBOR: &str = "application/cbor";
/// Long enough for a request to be under way.
const A_WHILE: Duration = Duration::from_millis(500);
const PATIENCE: Duration = Duration::from_secs(10);

/// Checks that the trader was refused because its own share is used up.
fn assert_share_full(answer: &Answer) {
    assert_eq!(
        (answer.status.as_u16(), answer.problem().as_str()),
        (429, "caller-share-full"),
        "{}",
        answer.text
    );
    assert_eq!(answer.header("retry-after"), "1");
    let detail = answer.json()["detail"].as_str().unwrap().to_owned();
    assert!(
        detail.starts_with(&format!("{TRADER} has its own share of this node in use, ")),
        "{detail}"
    );
}

/// Submits a transaction, and waits for a commit that never comes.
async fn wait(node: &Node, who: &str, nonce: u64) -> Answer {
    let body = codec::encode(&node.network.signed(who, nonce));
    node.call(who, Method::POST, &format!("{PATH}?wait=committed&timeout=2s"), CBOR, body).await
}

#[actix_web::test]
async fn of_requests() {
    let node = Node::with(Limits { requests: 8, ..Limits::default() });
    let later = async {
        sleep(A_WHILE).await;
        (node.get(TRADER, "/v1/users").await, node.get(ADMIN, "/v1/users").await)
    };
    let (first, second, (own, other)) =
        tokio::join!(wait(&node, TRADER, 1), wait(&node, TRADER, 2), later);
    assert_eq!([first, second, other].map(|answer| answer.status.as_u16()), [202, 202, 200]);
    assert_share_full(&own);
    assert_eq!(node.get(TRADER, "/v1/users").await.status, 200, "it was given back");
}

/// Reading a block and encoding it as JSON can take long, and there are only a few threads for
/// this.
#[actix_web::test]
async fn of_blocks_being_read() {
    let node = Node::start();
    for _ in 0..2 {
        node.chain.commit(vec![]);
    }
    node.chain.stuck.store(1, Ordering::Relaxed);
    // Making a client takes longer than connecting, because it reads all certificates of the
    // system.
    let client = node.client(TRADER);
    let many = join_all((0..20).map(async |_| {
        let answer = client.get(node.url("/v1/blocks/1")).send().await.unwrap();
        Answer::read(answer).await
    }));
    let other = async {
        sleep(A_WHILE).await;
        let other = timeout(PATIENCE, node.get(ADMIN, "/v1/blocks/2")).await;
        node.chain.stuck.store(0, Ordering::Relaxed);
        other.map(|answer| answer.status.as_u16())
    };
    let (many, other) = tokio::join!(many, other);
    assert_eq!(other, Ok(200), "the other caller waits for none of them");
    assert!(many.iter().all(|answer| answer.status == 200));
}

#[actix_web::test]
async fn of_waiting_for_commits() {
    let node = Node::with(Limits { waiters: 4, ..Limits::default() });
    let later = async {
        sleep(A_WHILE).await;
        tokio::join!(wait(&node, TRADER, 2), wait(&node, ADMIN, 3))
    };
    let (first, (own, other)) = tokio::join!(wait(&node, TRADER, 1), later);
    assert_eq!((first.status.as_u16(), other.status.as_u16()), (202, 202));
    assert_share_full(&own);
    assert_eq!(
        node.get(TRADER, "/v1/status").await.json()["mempool"]["transactions"],
        2,
        "it was not submitted"
    );
}

#[actix_web::test]
async fn of_the_members_of_another_organisation() {
    let node = Node::with(Limits { waiters: 4, ..Limits::default() });
    // Who is not refused waits longer than the test takes.
    let wait = |who| Box::pin(node.get(who, "/v1/proposals?changes=0"));
    let (refused, _, waiting) =
        select_all([ELSEWHERE, ADMIN2, "node1@Org02", "node3@Org02"].map(wait)).await;
    assert_eq!((refused.status.as_u16(), refused.problem().as_str()), (429, "too-many-requests"));
    assert!(
        refused.text.contains("the users of Org02 together have as many requests that wait"),
        "{}",
        refused.text
    );
    assert!(timeout(A_WHILE, wait(ADMIN)).await.is_err(), "there is room for another organisation");
    drop(waiting);
}

#[actix_web::test]
async fn of_the_nodes_own_organisation_are_the_whole() {
    let node = Node::with(Limits { waiters: 4, ..Limits::default() });
    let wait = |who| Box::pin(node.get(who, "/v1/proposals?changes=0"));
    let all = select_all([TRADER, ADMIN, ME, "node2@Org01"].map(wait));
    assert!(timeout(A_WHILE, all).await.is_err(), "none is refused");
}

/// Opens a TLS connection from 127.0.0.`host`. All of 127.0.0.0/8 belongs to this machine.
async fn connect(node: &Node, who: &str, host: u8) -> SslStream<TcpStream> {
    connect_with(node, Some(&node.network.paper(who, "Org01")), host).await
}

async fn connect_with(node: &Node, paper: Option<&Paper>, host: u8) -> SslStream<TcpStream> {
    let connector = node.connector(paper).build();
    let address = node.running.address;
    let connected = block(move || {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket.bind(&SocketAddr::from(([127, 0, 0, host], 0)).into()).unwrap();
        socket.connect(&address.into()).unwrap();
        connector.connect("localhost", TcpStream::from(socket)).unwrap()
    });
    connected.await.unwrap()
}

/// Sends a part of a request, and returns the connection.
async fn begin(node: &Node, who: &str, request: Vec<u8>) -> SslStream<TcpStream> {
    let mut stream = connect(node, who, 1).await;
    let begun = block(move || {
        stream.write_all(&request).unwrap();
        stream
    });
    begun.await.unwrap()
}

fn get(path: &str) -> Vec<u8> {
    format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").into_bytes()
}

/// Reads until the connection ends, with or without an error.
async fn rest(mut stream: SslStream<TcpStream>) -> String {
    let read = block(move || {
        let mut text = Vec::new();
        let _ = stream.read_to_end(&mut text);
        String::from_utf8_lossy(&text).into_owned()
    });
    read.await.unwrap()
}

#[actix_web::test]
async fn of_room_for_bodies() {
    const SENT: usize = 60_000;
    let node =
        Node::with(Limits { body_bytes: 64 << 10, bodies_bytes: 256 << 10, ..Limits::default() });
    let head = format!(
        "POST {PATH} HTTP/1.1\r\nHost: localhost\r\nContent-Type: {CBOR}\r\nContent-Length: {}\r\n\
         \r\n",
        SENT + 1
    );
    let unfinished = [head.into_bytes(), vec![0; SENT]].concat();
    let _first = begin(&node, TRADER, unfinished.clone()).await;
    sleep(A_WHILE).await;
    let own = rest(begin(&node, TRADER, unfinished).await).await;
    assert!(
        own.starts_with("HTTP/1.1 429 ") && own.contains("urn:minidlt:problem:caller-share-full"),
        "{own}"
    );
    let other = node.call(ADMIN, Method::POST, PATH, CBOR, vec![0; SENT]).await;
    assert_eq!(other.problem(), "malformed-transaction", "it was read");
}

#[actix_web::test]
#[ignore = "ci"]
async fn of_answers_that_are_not_read() {
    // A share is large enough for one page of 8 MiB and a block, but not for two.
    let node = Node::with(Limits { answers_bytes: 40 << 20, ..Limits::default() });
    let filler = Content::from_json(&json!("x".repeat(600_000)));
    for nonce in 0..20 {
        let mut body = node.network.body(TRADER, nonce);
        body.operation =
            Operation::records(vec![filler.clone(), Content::from_json(&json!(nonce))]);
        node.chain.commit(vec![(&SignedTransaction::sign(&body, &key_of(TRADER))).into()]);
    }
    let page = "/v1/blocks?from=1&limit=100";
    let mut stream = begin(&node, TRADER, get(page)).await;
    let unread = block(move || {
        let mut status = [0; 12];
        stream.read_exact(&mut status).unwrap();
        assert_eq!(&status, b"HTTP/1.1 200");
        stream
    });
    let unread = unread.await.unwrap();
    assert_share_full(&node.get(TRADER, page).await);
    assert_eq!(node.get(TRADER, "/v1/users").await.status, 200, "what is small needs no room");
    assert_eq!(node.get(ADMIN, page).await.status, 200);
    drop(unread);
    let began = Instant::now();
    while node.get(TRADER, page).await.status != 200 {
        assert!(began.elapsed() < PATIENCE, "its room was not given back");
    }
}

/// Whether a request from 127.0.0.`host` is answered.
async fn is_served(node: &Node, who: &str, host: u8) -> bool {
    let mut stream = connect(node, who, host).await;
    let asked = block(move || {
        // If the connection was closed, there will be no response.
        let _ = stream.write_all(&get("/v1/users"));
        stream
    });
    rest(asked.await.unwrap()).await.starts_with("HTTP/1.1 200 ")
}

#[actix_web::test]
async fn of_connections_by_where_they_come_from_and_whose_they_are() {
    let node =
        Node::with(Limits { connections_per_worker: 8, head_time: PATIENCE, ..Limits::default() });
    let open = [connect(&node, TRADER, 2).await, connect(&node, TRADER, 2).await];
    assert_eq!(rest(connect(&node, ADMIN, 2).await).await, "", "closed at once, whoever it is");
    let refused = Reason { reason: "source-share-full".into() };
    assert_eq!(node.metrics.requests_refused.get_or_create(&refused).get(), 1);
    assert!(is_served(&node, ADMIN, 1).await, "another member from another source is served");
    assert!(!is_served(&node, TRADER, 1).await, "the same member from another source is not");
    let refused = Reason { reason: "caller-share-full".into() };
    assert_eq!(node.metrics.requests_refused.get_or_create(&refused).get(), 1);
    drop(open);
    let began = Instant::now();
    while !is_served(&node, TRADER, 2).await {
        assert!(began.elapsed() < PATIENCE, "its places were not given back");
    }
}

#[actix_web::test]
async fn of_connections_without_a_certificate() {
    let node =
        Node::with(Limits { connections_per_worker: 8, head_time: PATIENCE, ..Limits::default() });
    let mut open = vec![connect_with(&node, None, 2).await, connect_with(&node, None, 3).await];
    assert_eq!(
        rest(connect_with(&node, None, 4).await).await,
        "",
        "all strangers have one share together"
    );
    drop(open.pop());
    assert_eq!(
        rest(connect_with(&node, None, 2).await).await,
        "",
        "one of them has but a part of it"
    );
    let refused = Reason { reason: "strangers-share-full".into() };
    assert_eq!(node.metrics.requests_refused.get_or_create(&refused).get(), 2);
    assert!(is_served(&node, TRADER, 4).await, "members are served");
}
