//! A caller that is refused before its whole body has arrived can still read why.

use std::{convert::Infallible, time::Duration};

use actix_web::web::Bytes;
use awc::http::Method;
use futures_util::stream;
use minidlt_api::Limits;
use minidlt_protocol::codec;
use minidlt_services::metrics::Reason;
use tokio::sync::mpsc;

use super::{
    network::{ADMIN, TRADER},
    node::{Answer, Node},
};

const STRANGER: &str = "nobody@Org01";
const PATH: &str = "/v1/transactions";
const CBOR: &str = "application/cbor";
/// More than arrives together with the head of a request.
const BODY_BYTES: usize = 300 << 10;
const PATIENCE: Duration = Duration::from_secs(10);

fn refused(node: &Node, kind: &str) -> u64 {
    node.metrics.requests_refused.get_or_create(&Reason { reason: kind.to_owned() }).get()
}

async fn until_refused(node: &Node, kind: &str, times: u64) {
    let waited = tokio::time::timeout(PATIENCE, async {
        while refused(node, kind) < times {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    assert!(waited.await.is_ok(), "{kind}: it is refused before its body has come");
}

/// Sends half of a body, and the other half after the node has refused the request.
async fn slowly(
    node: &Node,
    who: &str,
    (method, path, kind): (Method, &str, &str),
    problem: &str,
) -> Answer {
    let times = refused(node, problem) + 1;
    let (sender, receiver) = mpsc::channel(1);
    let half = || Ok::<_, Infallible>(Bytes::from(vec![0; BODY_BYTES / 2]));
    let send = async move {
        // If the stream has ended, the response shows why.
        let _ = sender.send(half()).await;
        until_refused(node, problem, times).await;
        let _ = sender.send(half()).await;
    };
    let body =
        stream::unfold(receiver, |mut receiver| async { Some((receiver.recv().await?, receiver)) });
    let request = node.client(who).request(method, node.url(path)).content_type(kind);
    let (answer, ()) = tokio::join!(request.send_stream(Box::pin(body)), send);
    Answer::read(answer.unwrap_or_else(|error| panic!("{path} of {who}: {error}"))).await
}

#[actix_web::test]
async fn each_early_refusal_is_seen() {
    let node = Node::with(Limits { requests: 8, ..Limits::default() });
    let post = |path, kind| (Method::POST, path, kind);
    let cases = [
        (STRANGER, post(PATH, CBOR), (403, "forbidden")),
        (TRADER, post("/v1/admin/stop", CBOR), (403, "forbidden")),
        (TRADER, post("/v2/nothing", CBOR), (404, "not-found")),
        (TRADER, post("/v1/users", CBOR), (405, "method-not-allowed")),
        (TRADER, post(PATH, "text/plain"), (415, "unsupported-media-type")),
        (TRADER, post("/v1/transactions?wait=moon", CBOR), (400, "bad-request")),
        (ADMIN, post("/v1/admin/message", CBOR), (413, "payload-too-large")),
    ];
    for (who, request, (status, problem)) in cases {
        let path = request.1;
        let answer = slowly(&node, who, request, problem).await;
        assert_eq!(
            (answer.status.as_u16(), answer.problem().as_str()),
            (status, problem),
            "{path} of {who}"
        );
    }

    // Requests that wait for a commit use up the trader's share, which is a quarter of eight.
    let waits = |nonce| {
        let body = codec::encode(&node.network.signed(TRADER, nonce));
        node.call(TRADER, Method::POST, "/v1/transactions?wait=committed&timeout=3s", CBOR, body)
    };
    let full = async {
        while node.get(ADMIN, "/v1/status").await.json()["mempool"]["transactions"] != 2 {}
        slowly(&node, TRADER, post(PATH, CBOR), "caller-share-full").await
    };
    let (_, _, answer) = tokio::join!(waits(1), waits(2), full);
    assert_eq!((answer.status.as_u16(), answer.problem().as_str()), (429, "caller-share-full"));
}
