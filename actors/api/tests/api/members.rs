//! Who has access to the API, and what each member may see and do.

use std::{net::TcpStream, sync::Arc};

use awc::http::Method;
use minidlt_api::health;
use minidlt_logic::stores::LedgerStore as _;
use minidlt_protocol::{message::Content, registry::MemberStatus, types::Height};
use minidlt_services::{
    clock,
    messages::{
        signer::SignMessage,
        sync::{Progress, VotingState, VotingStatus},
    },
};
use openssl::ssl::SslVersion;
use serde_json::json;

use super::{
    events::{closed, try_watch},
    network::{ADMIN, ME, Paper, TRADER, identity},
    node::{Answer, Change, Fake, Node},
};

#[actix_web::test]
async fn only_a_certificate_of_ones_own_organisation_counts() {
    let node = Node::start();
    let stranger = Paper::issue("ca", "Org01", None);
    let cases = [
        ("a user", node.network.paper(TRADER, "Org01"), Some(200)),
        ("a node", node.network.paper("node1@Org02", "Org02"), Some(200)),
        (
            "another organisation's authority speaking for this one",
            node.network.paper(ADMIN, "Org02"),
            Some(403),
        ),
        ("nobody enrolled", node.network.paper("nobody@Org01", "Org01"), Some(403)),
        (
            "an unknown organisation",
            Paper::issue("x", "Org09", Some(&node.network.authorities["Org01"])),
            Some(403),
        ),
        (
            "a name that is none",
            Paper::issue("a b", "Org01", Some(&node.network.authorities["Org01"])),
            Some(403),
        ),
        ("an authority nobody enrolled", Paper::issue("admin", "Org01", Some(&stranger)), None),
    ];
    for (name, paper, expected) in cases {
        let answer = node.client_with(Some(&paper)).get(node.url("/v1/users")).send().await;
        assert_eq!(answer.ok().map(|answer| answer.status().as_u16()), expected, "{name}");
    }
    let unknown =
        Answer::read(node.client_with(None).get(node.url("/v1/users")).send().await.unwrap()).await;
    assert_eq!(
        (unknown.status.as_u16(), unknown.problem().as_str()),
        (401, "certificate-required")
    );
    assert_eq!(unknown.header("www-authenticate"), "Certificate");
}

/// The block that enrols the caller may be one that this node still lacks.
#[actix_web::test]
async fn node_that_lacks_blocks_sends_strangers_to_another() {
    let node = Node::start();
    let ask = async || {
        let client = node.client_with(Some(&node.network.paper("nobody@Org01", "Org01")));
        Answer::read(client.get(node.url("/v1/users")).send().await.unwrap()).await
    };
    assert_eq!(ask().await.status, 403);
    let behind = |fake: &mut Fake| {
        fake.progress
            .send_replace(Progress::Behind { height: Height::new(3), others: Height::new(895) });
    };
    node.fake.send(Change(behind)).await.unwrap();
    let answer = ask().await;
    assert_eq!((answer.status.as_u16(), answer.problem().as_str()), (503, "not-ready"));
}

#[actix_web::test]
async fn tls_below_1_3_is_refused() {
    let node = Node::start();
    let paper = node.network.paper(TRADER, "Org01");
    let address = node.running.address;
    for (version, works) in [(SslVersion::TLS1_2, false), (SslVersion::TLS1_3, true)] {
        let mut connector = node.connector(Some(&paper));
        connector.set_max_proto_version(Some(version)).unwrap();
        let connector = connector.build();
        let connected = actix_web::web::block(move || {
            connector.connect("localhost", TcpStream::connect(address).unwrap()).is_ok()
        });
        assert_eq!(connected.await.unwrap(), works, "{version:?}");
    }
}

#[actix_web::test]
async fn administrators_rule_the_node() {
    let node = Node::start();
    let post =
        |path: &'static str, body: &'static str| node.call(ADMIN, Method::POST, path, "", body);

    let sent = post("/v1/admin/message", r#"{"text":"maintenance at 5"}"#).await;
    assert_eq!(sent.status, 202, "{}", sent.text);
    let to_sign: Vec<SignMessage> = node.to_sign.lock().unwrap().drain(..).collect();
    let expected = Content::Text(format!("{ADMIN}: maintenance at 5"));
    assert!(
        matches!(&to_sign[..], [sign_message] if sign_message.content == expected),
        "{to_sign:?}"
    );

    let level =
        node.call(ADMIN, Method::PUT, "/v1/admin/log-level", "", r#"{"level":"warn"}"#).await;
    assert_eq!((level.status.as_u16(), level.json()), (200, json!({ "level": "warn" })));
    assert_eq!(log::max_level(), log::LevelFilter::Warn);
    assert_eq!(node.get(ADMIN, "/v1/admin/log-level").await.json(), json!({ "level": "warn" }));

    let found = post("/v1/admin/verify", "").await.json();
    assert_eq!(
        found,
        json!({ "ok": false, "height": 3, "first_bad": { "height": 2, "reason": "its hash" } })
    );

    let head = node.chain.commit(vec![]);
    let same = post("/v1/admin/compare", r#"{"height":1}"#).await.json();
    assert_eq!(same, json!({ "height": 1, "hash": head.hash }));
    let genesis = post("/v1/admin/compare", r#"{"height":0}"#).await.json();
    assert_eq!(genesis["hash"], json!(node.network.genesis.id()));

    let backup = || post("/v1/admin/backup", r#"{"directory":"monday"}"#);
    let made = backup().await.json();
    assert_eq!(made["height"], json!(1));
    let path = made["path"].as_str().unwrap();
    assert!(path.ends_with("backups/monday") && std::path::Path::new(path).is_dir(), "{made}");
    let again = backup().await;
    assert_eq!(
        (again.status.as_u16(), &again.json()["type"]),
        (409, &json!("urn:minidlt:problem:backup-exists"))
    );

    let stopping = tokio::time::timeout(std::time::Duration::from_secs(5), node.stop.notified());
    assert_eq!(post("/v1/admin/stop", "").await.status, 202);
    stopping.await.expect("the node is told to stop");
}

#[actix_web::test]
async fn members_see_the_node_the_registry_and_the_blocks() {
    let node = Node::start();
    let signed = (&node.network.signed(TRADER, 5)).into();
    let head = node.chain.commit(vec![signed]);
    node.chain.commit(vec![]);

    let status = node.get(TRADER, "/v1/status").await.json();
    assert_eq!(status["node"], json!(identity(ME)));
    assert_eq!(status["network"], json!({ "name": "test", "id": node.network.genesis.id() }));
    assert_eq!(status["consensus"]["mode"], "bft");
    assert_eq!(
        (&status["consensus"]["active"], &status["consensus"]["missing"]),
        (&json!(false), &json!([]))
    );
    assert_eq!((&status["height"], &status["head"]), (&json!(2), &json!(node.chain.head().hash)));
    assert_eq!(
        (&status["voting"], &status["fork"]),
        (&json!({ "state": "voting", "from": 1 }), &json!(null))
    );
    assert_eq!(status["peers"][0]["name"], "node1");
    assert_eq!(status["peers"][2]["state"], "disconnected");

    for (path, list, count) in [
        ("users", "users", 4),
        ("nodes", "nodes", 4),
        ("organisations", "organisations", 2),
        ("policies", "policies", 1),
    ] {
        let answer = node.get(TRADER, &format!("/v1/{path}")).await.json();
        assert_eq!(answer[list].as_array().map(Vec::len), Some(count), "{answer}");
    }

    let page = node.get(TRADER, "/v1/blocks?limit=2").await.json();
    let heights: Vec<_> =
        page["blocks"].as_array().unwrap().iter().map(|block| block["height"].clone()).collect();
    assert_eq!((heights, &page["next"]), (vec![json!(0), json!(1)], &json!(2)));
    assert_eq!(node.get(TRADER, "/v1/blocks?from=2").await.json()["next"], json!(null));
    assert_eq!(
        node.get(TRADER, "/v1/blocks?from=9").await.json(),
        json!({ "blocks": [], "next": null })
    );

    let by_height = node.get(TRADER, "/v1/blocks/1").await;
    let block = by_height.json();
    assert_eq!(
        (&block["hash"], &block["previous"]),
        (&json!(head.hash), &json!(node.network.genesis.id()))
    );
    assert_eq!(block["content"][0]["operation"]["record"]["contents"][0], json!({ "nonce": 5 }));
    assert_eq!(node.get(TRADER, &format!("/v1/blocks/{}", head.hash)).await.text, by_height.text);
    assert_eq!(node.get(TRADER, "/v1/blocks/latest").await.json()["height"], json!(2));
    let certified = node.get(TRADER, "/v1/blocks/1?certificate=true").await.json();
    assert_eq!(certified["certificate"]["block"], json!(head.hash));
    let genesis = node.get(TRADER, "/v1/blocks/0").await.json();
    assert_eq!(genesis["genesis"]["network"], "test");
    assert_eq!(
        node.get(TRADER, &format!("/v1/blocks/{}", node.network.genesis.id())).await.json(),
        genesis
    );
    assert_eq!(node.get(TRADER, "/v1/openapi.json").await.json()["openapi"], "3.1.0");
}

#[actix_web::test]
async fn health_is_told_on_the_loopback_alone() {
    let node = Node::start();
    let everywhere = std::net::TcpListener::bind("0.0.0.0:0").unwrap();
    assert!(health::start(node.health(), everywhere).is_err());
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let running = health::start(node.health(), listener).unwrap();
    let get = async |path: &str| {
        let url = format!("http://{}{path}", running.address);
        super::node::Answer::read(awc::Client::default().get(url).send().await.unwrap()).await
    };
    assert_eq!(get("/healthz").await.text, "ok");
    // Three of four validators are connected, which is a quorum in the mode `bft`.
    let ready = get("/readyz").await;
    assert_eq!(
        (ready.status.as_u16(), ready.json()),
        (200, json!({ "ready": true, "reasons": [] }))
    );
    let unready = async |change: fn(&mut Fake)| {
        node.fake.send(Change(change)).await.unwrap();
        let answer = get("/readyz").await;
        assert_eq!((answer.status.as_u16(), &answer.json()["ready"]), (503, &json!(false)));
        (answer.json()["reasons"][0].as_str().unwrap().to_owned(), answer.json()["started"] == true)
    };
    let mut organisations = node.network.genesis.organisations.clone();
    organisations[0].ca =
        String::from_utf8(Paper::issue("Org01 CA", "Org01", None).certificate.to_pem().unwrap())
            .unwrap();
    node.tls.set_authority(&organisations).unwrap();
    let (reason, started) = unready(|_| {}).await;
    assert!(
        started && reason.starts_with("this node's certificate is not valid: the CA of Org01"),
        "{reason}"
    );
    let (reason, started) = unready(|fake| {
        fake.began = Some(clock::now().minus_millis(20_000));
    })
    .await;
    assert_eq!((&*reason, started), ("height 1 was not decided within 15 s", true));
    let (reason, started) = unready(|fake| {
        let reason = Some("the record of its votes was lost".to_owned());
        fake.voting = VotingStatus { state: VotingState::Abstaining, from: None, reason };
    })
    .await;
    assert_eq!((&*reason, started), ("abstaining: the record of its votes was lost", true));
    let (reason, started) = unready(|fake| {
        fake.progress
            .send_replace(Progress::Behind { height: Height::new(820), others: Height::new(895) });
    })
    .await;
    assert_eq!(
        (&*reason, started),
        ("catching up: this node has block 820, and others have block 895", true)
    );
    node.metrics.height.set(Height::new(7).get() as i64);
    let metrics = get("/metrics").await;
    assert!(
        metrics.text.contains("minidlt_height 7") && metrics.text.ends_with("# EOF\n"),
        "{}",
        metrics.text
    );
    running.stop().await;
}

#[actix_web::test]
async fn the_status_shows_how_long_certificates_last_and_new_ones_count_from_then_on() {
    let node = Node::start();
    let shown = node.get(TRADER, "/v1/status").await.json()["certificates"].clone();
    for which in ["own", "ca"] {
        // The certificates of these tests are valid for two days.
        assert!((1..=2).contains(&shown[which]["days_left"].as_i64().unwrap()), "{shown}");
        assert!(shown[which]["expires"].as_u64().unwrap() > 0, "{shown}");
    }
    assert!(shown["former_ca"].is_null(), "{shown}");

    let mut organisations = node.network.genesis.organisations.clone();
    let Some(own) =
        organisations.iter_mut().find(|organisation| organisation.name.as_str() == "Org01")
    else {
        panic!("Org01 is there")
    };
    let next = Paper::issue("Org01 CA", "Org01", None);
    let pem = String::from_utf8(next.certificate.to_pem().unwrap()).unwrap();
    own.former_ca = Some(std::mem::replace(&mut own.ca, pem));
    node.tls.set_authority(&organisations).unwrap();
    let renewed = Paper::issue("trader", "Org01", Some(&next));
    let client = node.client_with(Some(&renewed));
    let answer = Answer::read(client.get(node.url("/v1/status")).send().await.unwrap()).await;
    assert!(
        answer.json()["certificates"]["former_ca"]["expires"].as_u64().unwrap() > 0,
        "{}",
        answer.text
    );
    assert_eq!(
        node.get(TRADER, "/v1/status").await.status,
        200,
        "the former one's are believed still"
    );
}

/// Whoever has stolen its key may have connected before.
#[actix_web::test]
async fn certificate_of_a_dropped_ca_counts_no_more_on_open_connections() {
    let node = Node::start();
    let client = node.client(TRADER);
    let ask = async || Answer::read(client.get(node.url("/v1/users")).send().await.unwrap()).await;
    let mut stream = try_watch(&node, "").await.unwrap();
    assert_eq!(ask().await.status, 200);

    let mut organisations = node.network.genesis.organisations.clone();
    node.tls.set_authority(&organisations).unwrap();
    assert_eq!(ask().await.status, 200, "the same CA is trusted still");
    let next = Paper::issue("Org01 CA", "Org01", None);
    let own = organisations
        .iter_mut()
        .find(|organisation| organisation.name.as_str() == "Org01")
        .unwrap();
    own.ca = String::from_utf8(next.certificate.to_pem().unwrap()).unwrap();
    node.tls.set_authority(&organisations).unwrap();
    let refused = ask().await;
    assert_eq!((refused.status.as_u16(), refused.problem().as_str()), (503, "not-ready"));
    assert!(
        refused.text.contains("the CA of Org01 does not vouch for the certificate"),
        "{}",
        refused.text
    );
    node.chain.commit(vec![]);
    let (_, reason) = closed(&mut stream).await;
    assert_eq!(reason, "its certificate is not trusted any more; resume with from=1");
}

/// The others refuse it before they say anything. It may know from its own ledger why.
#[actix_web::test]
async fn suspended_node_is_told_so_by_its_readiness() {
    let node = Node::start();
    node.fake.send(Change(|fake| fake.turned_away = true)).await.unwrap();
    let reason = async || node.health().readiness.check().await.unwrap_err().to_string();
    let unsure = reason().await;
    assert!(
        unsure.starts_with("1 of 4 validators connected, 3 needed; not connected: node1@Org02, "),
        "{unsure}"
    );
    assert!(unsure.contains("minidlt node show node0@Org01 --node URL"), "{unsure}");
    node.registries.send_modify(|registry| {
        Arc::make_mut(registry).nodes.get_mut(&identity(ME)).unwrap().standing =
            MemberStatus::Suspended;
    });
    let sure = reason().await;
    assert!(sure.contains("this node is suspended on the ledger"), "{sure}");
}

#[actix_web::test]
async fn user_that_is_suspended_or_revoked_is_told_so() {
    let node = Node::start();
    for (standing, expected) in [
        (
            MemberStatus::Suspended,
            "trader@Org01 is suspended on this ledger; an admin of Org01 can resume it",
        ),
        (MemberStatus::Revoked, "trader@Org01 is revoked on this ledger, for ever"),
    ] {
        node.registries.send_modify(|registry| {
            Arc::make_mut(registry).users.get_mut(&identity(TRADER)).unwrap().standing = standing;
        });
        let answer = node.get(TRADER, "/v1/users").await;
        assert_eq!((answer.status.as_u16(), &answer.json()["detail"]), (403, &json!(expected)));
    }
}
