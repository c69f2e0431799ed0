//! The forms in which callers can have an answer, and how long they may keep it.

use std::io::Read as _;

use awc::http::StatusCode;
use flate2::read::GzDecoder;
use serde_json::{Value, json};

use super::{
    events::{block, try_watch},
    network::TRADER,
    node::{Answer, Node},
};

async fn get(node: &Node, path: &str, headers: &[(&str, &str)]) -> Answer {
    let request = node.client(TRADER).get(node.url(path));
    let request = headers.iter().fold(request, |request, header| request.insert_header(*header));
    Answer::read(request.send().await.unwrap()).await
}

#[actix_web::test]
async fn blocks_are_kept_and_asked_about_by_their_tag() {
    let node = Node::start();
    node.chain.commit(vec![(&node.network.signed(TRADER, 1)).into()]);
    let hash = get(&node, "/v1/blocks/1", &[]).await.json()["hash"].as_str().unwrap().to_owned();
    let first = get(&node, &format!("/v1/blocks/{hash}"), &[]).await;
    let tag = first.header("etag");
    assert_eq!(
        get(&node, "/v1/blocks", &[]).await.header("cache-control"),
        "no-store",
        "a page of them can change"
    );
    assert!(tag.starts_with("W/\""), "{tag}");
    assert_eq!(first.header("cache-control"), "private, max-age=86400, immutable");
    let same = get(&node, "/v1/blocks/1", &[("if-none-match", tag)]).await;
    assert_eq!(
        (same.status, same.text.as_str(), same.header("etag")),
        (StatusCode::NOT_MODIFIED, "", tag)
    );
    assert_eq!(
        same.header("cache-control"),
        "private, no-cache",
        "another chain may have another block there"
    );
    let several =
        get(&node, "/v1/blocks/1", &[("if-none-match", &format!("\"other\", {tag}"))]).await;
    assert_eq!(several.status, StatusCode::NOT_MODIFIED);

    let latest = get(&node, "/v1/blocks/latest", &[("if-none-match", tag)]).await;
    assert_eq!(
        (latest.status, latest.header("cache-control")),
        (StatusCode::NOT_MODIFIED, "private, no-cache")
    );
    node.chain.commit(vec![(&node.network.signed(TRADER, 2)).into()]);
    let latest = get(&node, "/v1/blocks/latest", &[("if-none-match", tag)]).await;
    assert_eq!((latest.status, &latest.json()["height"]), (StatusCode::OK, &json!(2)));
}

#[actix_web::test]
async fn large_integers_are_text_for_those_who_ask() {
    let node = Node::start();
    node.chain.commit(vec![(&node.network.signed(TRADER, u64::MAX)).into()]);
    let nonce = |block: &Value| block["content"][0]["nonce"].clone();
    let path = "/v1/blocks/1";
    assert_eq!(nonce(&get(&node, path, &[]).await.json()), u64::MAX);
    for query in
        ["?integers=text", "?certificate=true&integers=text", "?integers=text&certificate=true"]
    {
        let block = get(&node, &format!("{path}{query}"), &[]).await.json();
        assert_eq!(
            (&nonce(&block), &block["height"]),
            (&json!(u64::MAX.to_string()), &json!(1)),
            "{query}"
        );
        assert_eq!(block.get("certificate").is_some(), query.contains("certificate"), "{query}");
    }
    let refused = get(&node, "/v1/blocks/1?integers=hex", &[]).await;
    assert_eq!((refused.status.as_u16(), refused.problem().as_str()), (400, "bad-request"));
    let mut events = try_watch(&node, "?from=1&integers=text").await.unwrap();
    assert_eq!(nonce(&block(&mut events).await), u64::MAX.to_string());
}

#[actix_web::test]
async fn large_answers_are_compressed_for_those_who_ask() {
    let node = Node::start();
    let path = "/v1/openapi.json";
    let plain = get(&node, path, &[]).await;
    assert_eq!(plain.header("content-encoding"), "");
    assert!(plain.header("vary").starts_with("accept-encoding"), "{}", plain.header("vary"));
    for accepted in ["gzip", "gzip, deflate, br, zstd", "br;q=1.0, gzip;q=0.8, *;q=0.1"] {
        let mut answer = node
            .client(TRADER)
            .get(node.url(path))
            .insert_header(("accept-encoding", accepted))
            .send()
            .await
            .unwrap();
        assert_eq!(answer.headers().get("content-encoding").unwrap(), "gzip", "{accepted}");
        let body = answer.body().await.unwrap();
        assert!(body.len() * 4 < plain.text.len(), "{accepted}: {} bytes", body.len());
        let mut text = String::new();
        GzDecoder::new(&body[..]).read_to_string(&mut text).unwrap();
        assert!(text == plain.text, "{accepted}");
    }
    for accepted in ["identity", "br", "gzip;q=0"] {
        assert_eq!(
            get(&node, path, &[("accept-encoding", accepted)]).await.header("content-encoding"),
            "",
            "{accepted}"
        );
    }
    let small = get(&node, "/v1/users", &[("accept-encoding", "gzip")]).await;
    assert_eq!(small.header("content-encoding"), "", "a small answer gains nothing");
}

#[actix_web::test]
async fn packed_files_of_the_console_are_compressed_only_for_those_who_ask() {
    let node = Node::start();
    for path in ["/console/verifier.wasm", "/console/reader.wasm"] {
        let fetch = async |headers: &[(&str, &str)]| {
            let request = node.client(TRADER).get(node.url(path));
            let request =
                headers.iter().fold(request, |request, header| request.insert_header(*header));
            let mut answer = request.send().await.unwrap();
            let header = |name| {
                answer.headers().get(name).map_or("", |value| value.to_str().unwrap()).to_owned()
            };
            assert!(header("vary").starts_with("accept-encoding"), "{path} {headers:?}");
            let encoding = header("content-encoding");
            let tag = header("etag");
            (answer.status(), encoding, tag, answer.body().limit(64 << 20).await.unwrap())
        };
        let (_, encoding, packed_tag, packed) = fetch(&[("accept-encoding", "gzip, br")]).await;
        assert_eq!(encoding, "gzip", "{path}");
        let mut module = Vec::new();
        GzDecoder::new(&packed[..]).read_to_end(&mut module).unwrap();
        assert!(module.starts_with(b"\0asm"), "{path}");
        // The tag of the packed form does not stand for the other.
        for asked in [
            ("if-none-match", packed_tag.as_str()),
            ("accept-encoding", "br"),
            ("accept-encoding", "gzip;q=0"),
        ] {
            let (status, encoding, tag, plain) = fetch(&[asked]).await;
            assert!(
                status == StatusCode::OK && encoding.is_empty() && plain == module,
                "{path} {asked:?}"
            );
            assert_eq!(
                fetch(&[("if-none-match", &tag)]).await.0,
                StatusCode::NOT_MODIFIED,
                "{path}"
            );
        }
        let again = fetch(&[("accept-encoding", "gzip"), ("if-none-match", &packed_tag)]).await;
        assert_eq!(again.0, StatusCode::NOT_MODIFIED, "{path}");
    }
}
