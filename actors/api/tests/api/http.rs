//! HTTP basics that browsers and other clients rely on.

use std::net::TcpStream;

use actix_web::web::block;
use awc::{
    error::WsClientError,
    http::{Method, StatusCode},
};
use minidlt_api::health;
use minidlt_protocol::genesis::Genesis;

use super::{
    network::{ADMIN, TRADER},
    node::{APP, Answer, Node, talk},
};

/// The head of a response without its date, and the body.
fn parts(answer: &str) -> (Vec<&str>, &str) {
    let (head, body) =
        answer.split_once("\r\n\r\n").unwrap_or_else(|| panic!("{answer:?} has no head"));
    (head.lines().filter(|line| !line.starts_with("date: ")).collect(), body)
}

fn assert_head_is_that_of_get(path: &str, [get, head]: &[String; 2]) {
    let (get, body) = parts(get);
    let (head, none) = parts(head);
    assert_eq!(head, get, "{path}");
    assert!(!body.is_empty() && none.is_empty(), "{path}: {body} and {none}");
}

fn requests(path: &str) -> [String; 2] {
    ["GET", "HEAD"].map(|method| {
        format!("{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
    })
}

#[actix_web::test]
async fn head_answers_as_get_does_without_the_body() {
    let node = Node::start();
    for path in [
        "/v1/users",
        "/v1/blocks/0",
        "/v1/openapi.json",
        "/v1/blocks/7",
        "/v1/events",
        "/v2/nothing",
    ] {
        let [get, head] = requests(path);
        assert_head_is_that_of_get(
            path,
            &[node.talk(TRADER, get).await, node.talk(TRADER, head).await],
        );
    }
    let running =
        health::start(node.health(), std::net::TcpListener::bind("127.0.0.1:0").unwrap()).unwrap();
    let address = running.address;
    for path in ["/healthz", "/readyz", "/metrics"] {
        let answers = requests(path)
            .map(|request| move || talk(TcpStream::connect(address).unwrap(), &request));
        let answers = block(move || answers.map(|answer| answer())).await.unwrap();
        assert_head_is_that_of_get(path, &answers);
    }
    running.stop().await;
}

#[actix_web::test]
async fn what_a_path_takes_is_told() {
    let node = Node::start();
    let paths = [
        ("/v1/users", "GET, HEAD"),
        ("/v1/transactions", "GET, HEAD, POST"),
        ("/v1/admin/stop", "POST"),
        ("/v1/admin/log-level", "GET, HEAD, PUT"),
    ];
    for (path, allow) in paths {
        let options = node.call(TRADER, Method::OPTIONS, path, "", "").await;
        assert_eq!(
            (options.status, options.header("allow")),
            (StatusCode::NO_CONTENT, allow),
            "{path}"
        );
        let other = node.call(TRADER, Method::DELETE, path, "", "").await;
        assert_eq!(
            (other.problem().as_str(), other.header("allow")),
            ("method-not-allowed", allow),
            "{path}"
        );
    }
}

#[actix_web::test]
async fn a_page_of_another_site_gets_nowhere_with_its_readers_certificate() {
    let node = Node::start();
    let origin = |origin: &str| ("origin", origin.to_owned());
    let own = origin(&node.url(""));
    let other = origin("https://other.example");
    let client = node.client(ADMIN);

    let form =
        client.post(node.url("/v1/admin/stop")).content_type("application/x-www-form-urlencoded");
    let form = Answer::read(form.insert_header(other.clone()).send().await.unwrap()).await;
    assert_eq!((form.status.as_u16(), form.problem().as_str()), (403, "forbidden"));
    let stopped = tokio::time::timeout(std::time::Duration::ZERO, node.stop.notified()).await;
    assert!(stopped.is_err(), "the node goes on");

    let watch = async |(name, origin): (&str, String)| {
        let opened = client.ws(node.url("/v1/events")).header(name, origin).connect().await;
        opened.map(|(answer, _)| answer.status())
    };
    assert!(matches!(
        watch(other).await,
        Err(WsClientError::InvalidResponseStatus(StatusCode::FORBIDDEN))
    ));
    assert_eq!(watch(own.clone()).await.unwrap(), StatusCode::SWITCHING_PROTOCOLS);

    // Through a forwarded port, the node has another name, which its own pages then have, too.
    let forwarded = client.get(node.url("/v1/users")).insert_header(("host", "laptop:8443"));
    let forwarded = forwarded.insert_header(origin("https://laptop:8443")).send().await.unwrap();
    assert_eq!(forwarded.status(), StatusCode::OK);
}

#[actix_web::test]
async fn pages_of_a_named_application_may_use_the_api() {
    let node = Node::start();
    let asked = async |client: &awc::Client, method: Method, origin: &'static str| {
        let request =
            client.request(method, node.url("/v1/users")).insert_header(("origin", origin));
        let request = request.insert_header(("access-control-request-method", "GET"));
        Answer::read(request.send().await.unwrap()).await
    };
    // A browser shows no certificate when it asks whether a page may send something.
    let stranger = node.client_with(None);
    let preflight = asked(&stranger, Method::OPTIONS, APP).await;
    assert!(preflight.status.is_success(), "{}", preflight.text);
    assert_eq!(preflight.header("access-control-allow-origin"), APP);
    assert_eq!(preflight.header("access-control-allow-credentials"), "true");
    let member = node.client(TRADER);
    let users = asked(&member, Method::GET, APP).await;
    assert_eq!((users.status, users.header("access-control-allow-origin")), (StatusCode::OK, APP));
    let unknown = asked(&stranger, Method::GET, APP).await;
    assert_eq!(
        (unknown.problem().as_str(), unknown.header("access-control-allow-origin")),
        ("certificate-required", APP)
    );

    let form = member
        .post(node.url("/v1/transactions"))
        .insert_header(("origin", APP))
        .content_type("text/plain");
    let form = Answer::read(form.send().await.unwrap()).await;
    assert_eq!(
        (form.problem().as_str(), form.header("access-control-allow-origin")),
        ("unsupported-media-type", APP)
    );
    let other_method = stranger.options(node.url("/v1/users")).insert_header(("origin", APP));
    let other_method = other_method
        .insert_header(("access-control-request-method", "DELETE"))
        .send()
        .await
        .unwrap();
    let refused = Answer::read(other_method).await;
    assert!(
        refused.text.contains("pages may use the methods GET, HEAD, POST and PUT"),
        "{}",
        refused.text
    );

    const OTHER: &str = "https://other.example";
    for method in [Method::OPTIONS, Method::GET] {
        let refused = asked(&member, method.clone(), OTHER).await;
        assert_eq!(refused.problem(), "forbidden", "{method}");
        assert!(refused.text.contains("api_origins"), "{}", refused.text);
        assert_eq!(refused.header("access-control-allow-origin"), "", "{method}");
    }
}

#[actix_web::test]
async fn help_needs_no_certificate() {
    let node = Node::start();
    let page = Answer::read(node.client_with(None).get(node.url("/")).send().await.unwrap()).await;
    assert_eq!(
        (page.status, page.header("content-type")),
        (StatusCode::OK, "text/html; charset=utf-8")
    );
    assert!(page.text.contains("tls.p12"), "{}", page.text);
    assert!(!page.text.contains("Org01"), "it tells nothing about the ledger");
}

#[actix_web::test]
async fn members_get_the_console_and_who_they_are() {
    let node = Node::start();
    let fetch = async |path: &str| {
        Answer::read(node.client(TRADER).get(node.url(path)).send().await.unwrap()).await
    };
    let page = fetch("/").await;
    assert_eq!(
        (page.status, page.header("content-type")),
        (StatusCode::OK, "text/html; charset=utf-8")
    );
    let policy = page.header("content-security-policy");
    assert!(policy.contains("default-src 'none'") && !policy.contains("unsafe-inline"), "{policy}");
    for file in ["/console/app.js", "/console/app.css"] {
        assert_eq!(fetch(file).await.text, file);
    }
    let me = node.get(TRADER, "/v1/me").await.json();
    assert_eq!((&me["identity"]["name"], &me["roles"][0]), (&"trader".into(), &"submitter".into()));
    assert!(me["certificate"]["days_left"].as_i64().is_some_and(|days| days >= 0), "{me}");
    assert_eq!(node.get(TRADER, "/v1/activity").await.json()["every_s"], 30);
    let genesis = node.get(TRADER, "/v1/genesis").await.text;
    let genesis: Genesis = serde_json::from_str(&genesis).unwrap();
    assert_eq!(genesis.id(), node.network.genesis.id());
}

#[actix_web::test]
async fn programs_may_send_json_under_the_type_that_is_their_default() {
    let node = Node::start();
    for kind in ["application/x-www-form-urlencoded", "text/plain; charset=utf-8", ""] {
        let sent = node
            .call(ADMIN, Method::POST, "/v1/admin/message", kind, r#"{"text":"maintenance at 5"}"#)
            .await;
        assert_eq!(sent.status, StatusCode::ACCEPTED, "{kind}: {}", sent.text);
    }
}
