//! What receivers are told.

use std::fs;

use minidlt_integration::{
    Author, Cluster, Mode,
    commands::{done, expect},
    contracts::deploy,
    until,
};
use minidlt_protocol::receipt::Receipt;
use serde_json::{Value, json};

use super::{Receiver, commit, configure, deliver, says};
use crate::{
    archive::follower::liar,
    mirror::books::{
        agree, amend, create, definitions, private_definitions, sale, shipment, submit,
    },
};

/// Commits something of each kind. Returns the id of a private record.
fn fill(cluster: &Cluster) -> String {
    let lot = |kg, status| {
        json!({
            "id": "L-1",
            "kg": kg,
            "status": status,
            "price": if kg == 400 { "9.50" } else { "9.500" },
        })
    };
    let edit = |replaces, before, content| {
        json!({
            "revise": [{"type": "lot", "replaces": replaces, "before": before, "content": content}],
        })
    };
    commit(cluster, &json!({"record": {"contents": [{"kg": u64::MAX, "text": "\u{0}é"}]}}));
    commit(cluster, &json!({"revise": [{"type": "lot", "content": lot(400, "packed")}]}));
    // Both are taken, and the second fails in its block.
    let trader = Author::of(cluster, "trader");
    let twice = edit(1, lot(400, "packed"), lot(500, "packed"));
    let both = [1, 2].map(|nonce| trader.sign(&trader.body_of(nonce, &twice))).concat();
    cluster.post(0, "trader", "", "application/cbor-seq", &both);
    until("it is amended", || cluster.get(0, "/v1/records/lot/L-1")["revision"] == 2);
    commit(cluster, &edit(2, lot(500, "packed"), lot(500, "received")));
    commit(cluster, &edit(3, lot(500, "received"), Value::Null));

    let keeper = wat::parse_str(include_str!("../../../actors/tests/support/keeper.wat")).unwrap();
    deploy(cluster, "keeper", &keeper);
    done(cluster, "trader", &["contract", "invoke", "keeper", "whisper"]);
    done(cluster, "trader", &["contract", "invoke", "keeper", "keep", "7"]);

    let file = cluster.directory.path().join("terms.json");
    fs::write(&file, r#"{"terms": "confidential"}"#).unwrap();
    let said = done(
        cluster,
        "trader",
        &["submit", file.to_str().unwrap(), "--private-to", "Org01", "--wait"],
    );
    let id = said.rsplit_once("transaction ").unwrap().1.lines().next().unwrap();
    done(cluster, "trader", &["private", "share", id, "--with", "Org02"]);
    done(cluster, "admin", &["private", "purge", id]);
    id.into()
}

fn each(requests: &[Value], pointer: &str) -> Value {
    requests.iter().map(|request| request.pointer(pointer).cloned().unwrap_or_default()).collect()
}

#[test]
#[ignore = "full"]
fn webhooks_tell_what_was_asked_for_and_the_same_from_each_sender() {
    let mut cluster = Cluster::init(2, Mode::Bft);
    let lot = serde_json::from_value(json!({
        "schema": {"properties": {"price": {"format": "decimal"}}},
        "keyed": {"key": ["id"]},
    }))
    .unwrap();
    cluster.change_genesis(|genesis| genesis.record_types = [("lot".parse().unwrap(), lot)].into());
    cluster.start_all();
    let mut python = Receiver::in_python(0);
    let mut javascript = Receiver::in_javascript(&cluster);
    let all = "events: [{event: record}, {event: contract}, {event: private}]";
    let some = "events: [{event: record.amended, type: lot, changed: status, where: \
                [price:eq:9.5]}, {event: record.amended, type: lot, changed: price}, {event: \
                contract, name: kept}, {event: record.created, type: lot, where: [kg:gt:400]}, \
                {event: private.purged}]";
    configure(&cluster, &[("all", python.port, all), ("some", python.port, some)]);
    let _live = deliver(&cluster, "trader", &[]);
    let private = fill(&cluster);

    let requests = python.first(9, "all");
    let kinds = "record.created record.created record.amended record.amended record.cancelled \
                 contract.emitted contract.emitted private.committed private.purged";
    assert_eq!(
        each(&requests, "/body/type"),
        kinds.split(' ').map(|kind| format!("minidlt.{kind}")).collect::<Value>()
    );
    assert_eq!(each(&requests, "/id"), each(&requests, "/body/id"));
    assert!(requests.is_sorted_by(
        |one, next| one["body"]["sequence"].as_str() < next["body"]["sequence"].as_str()
    ));
    assert_eq!(requests[0]["media_type"], "application/cloudevents+json");
    assert_eq!(requests[0]["body"]["source"], format!("urn:minidlt:{}", cluster.genesis().id()));
    let data = each(&requests, "/body/data");
    assert_eq!(data[0]["content"], json!({"kg": u64::MAX, "text": "\u{0}é"}));
    assert_eq!(json!([data[3]["name"], data[3]["revision"]]), json!(["L-1@Org01", 3]));
    assert_eq!(
        data[3]["changes"],
        json!([{"field": "status", "from": "packed", "to": "received"}])
    );
    assert_eq!(json!([data[6]["contract"], data[6]["data"]]), json!(["keeper", "7"]));
    assert_eq!(json!([data[7]["transaction"], data[8]["record"]]), json!([private, private]));
    assert!(!data.to_string().contains("confidential"));
    assert_eq!(
        each(&python.first(3, "some"), "/id"),
        [3, 6, 8].map(|at| requests[at]["id"].clone()).into_iter().collect::<Value>()
    );

    // Another member's sender, at another node, afterwards.
    let batches = format!("{all}, batch: 3, receipt: true, ca: network/ca.crt");
    let untrusted = format!("{all}, ca: network/users/trader/tls.crt");
    let port = python.port;
    let secure = javascript.port;
    configure(
        &cluster,
        &[("later", port, all), ("batches", secure, &batches), ("untrusted", secure, &untrusted)],
    );
    let mut later = deliver(&cluster, "admin-Org02", &["--positions", "other"]);
    let others = python.first(9, "later");
    assert_eq!(each(&others[..7], "/body"), each(&requests[..7], "/body"));
    assert_eq!(
        each(&others[7..], "/body/type"),
        json!(["minidlt.private.shared", "minidlt.private.purged"])
    );
    let mut events = Vec::new();
    while events.len() < others.len() {
        let request = javascript.next();
        assert_eq!(
            json!([request["to"], request["media_type"]]),
            json!(["batches", "application/cloudevents-batch+json"])
        );
        assert!(request["body"][3].is_null(), "{request}");
        events.extend(request["body"].as_array().unwrap().clone());
    }
    assert_eq!(each(&events, "/id"), each(&others, "/id"));
    for event in events {
        let receipt = Receipt::from_text(event["data"]["receipt"].as_str().unwrap()).unwrap();
        receipt.verify(&cluster.genesis()).unwrap();
        assert_eq!(json!(receipt.id), event["data"]["transaction"]);
    }
    says(&mut later, &["certificate verify failed"]);
}

#[test]
#[ignore = "full"]
fn webhooks_announce_a_genuine_proposal_once_to_those_who_are_asked() {
    let cluster = Cluster::start(2, Mode::Bft);
    let mut receiver = Receiver::in_python(0);
    let propose = |user, name| {
        let policy = r#"{"any": [{"majority": "admin"}]}"#;
        done(&cluster, user, &["policy", "set", name, policy, "--propose"])
    };
    configure(&cluster, &[("inbox", receiver.port, "events: [{event: proposal}]")]);
    propose("admin", "hosted-members");
    propose("admin-Org02", "orderers");
    until("both are there", || cluster.get(0, "/v1/proposals")["proposals"][1].is_object());

    let forger = liar(&cluster, |path, body| {
        if path.starts_with("/v1/proposals/") {
            let mut whole: Value = serde_json::from_slice(body).unwrap();
            whole["transaction"]["signature"] = format!("{}AQ==", "AQEB".repeat(21)).into();
            *body = whole.to_string().into_bytes();
        }
    });
    // Nothing is certified before the first block.
    commit(&cluster, &json!({"record": {"contents": [1]}}));
    says(
        &mut deliver(&cluster, "trader", &["--node", &forger]),
        &["a proposal that its author's key has not signed"],
    );

    let mut sender = deliver(&cluster, "trader", &[]);
    receiver.next();
    until("it is noted", || {
        let noted =
            fs::read_to_string(cluster.directory.path().join("hooks.yaml.positions")).unwrap();
        noted.contains(receiver.requests[0]["body"]["data"]["transaction"].as_str().unwrap())
    });
    assert_eq!(sender.interrupt(), Some(130));
    let _restarted = deliver(&cluster, "trader", &[]);
    propose("admin-Org02", "organisations");
    let names = each(&receiver.first(2, "inbox"), "/body/data/operation/change/set_policy/name");
    assert_eq!(names, json!(["orderers", "organisations"]));

    let id = |at: usize| {
        cluster.get(0, "/v1/proposals")["proposals"][at]["id"].as_str().unwrap().to_owned()
    };
    let own = id(0);
    let first = id(1);
    done(&cluster, "admin", &["proposals", "withdraw", &own]);
    receiver.next();
    done(&cluster, "admin", &["proposals", "decline", &first, "--reason", "not now"]);
    let ends = &receiver.first(4, "inbox")[2..];
    assert_eq!(each(ends, "/body/data/transaction"), json!([own, first]));
    assert_eq!(each(ends, "/body/data/outcome"), json!(["withdrawn", "declined"]));
    assert_eq!(ends[1]["body"]["type"], "minidlt.proposal.ended");
}

#[test]
#[ignore = "full"]
fn webhooks_deliver_private_revisions_to_a_reader_only_on_request() {
    let mut cluster = Cluster::init(2, Mode::Bft);
    let keyed = json!({"key": ["id"], "private": {"holders": ["Org01"], "readers": ["Org02"]}});
    let types = json!({
        "deal": {
            "schema": {"properties": {"id": {"type": "string"}, "terms": {"type": "string"}}},
            "keyed": keyed,
        },
    });
    cluster.change_genesis(|genesis| genesis.record_types = serde_json::from_value(types).unwrap());
    cluster.start_all();
    let mut receiver = Receiver::in_python(0);
    let asked = "events: [{event: record, private: true}]";
    let plain = "events: [{event: record}, {event: private}]";
    configure(&cluster, &[("asked", receiver.port, asked), ("plain", receiver.port, plain)]);
    let _sender = deliver(&cluster, "admin-Org02", &[]);
    let file = cluster.directory.path().join("deals.csv");
    fs::write(&file, "id,terms\nA,confidential\nB,confidential\n").unwrap();
    done(&cluster, "trader", &["submit", file.to_str().unwrap(), "--type", "deal", "--wait"]);
    done(&cluster, "trader", &["record", "set", "deal", "B", "terms=net"]);

    let asked = each(&receiver.first(3, "asked"), "/body");
    let plain = each(&receiver.first(3, "plain"), "/body");
    let batch = asked[0]["data"]["transaction"].as_str().unwrap();
    for (number, event) in [&plain[0], &plain[1], &asked[0], &asked[1]].into_iter().enumerate() {
        assert_eq!(event["id"], format!("{batch}_{number}"));
    }
    let last = &asked[2]["data"];
    assert_eq!(
        json!([last["name"], last["revision"], last["holders"]]),
        json!(["B@Org01", 2, ["Org01"]])
    );
    assert_eq!(last["changes"], json!([{"field": "terms", "from": "confidential", "to": "net"}]));
    assert!(!plain.to_string().contains("confidential"));
}

#[test]
#[ignore = "full"]
fn webhooks_deliver_movements_only_on_request() {
    let cluster = Cluster::start(2, Mode::Bft);
    definitions()
        .iter()
        .chain(&private_definitions(&[]))
        .for_each(|change| agree(&cluster, change));
    submit(&cluster, "bar", &[json!({"id": "B", "kg": 10})]);
    submit(&cluster, "sale", &[sale("S1", 0.1, "Org02")]);
    // It is covered when it is signed, and no longer when the keeper decides.
    let late = cluster.directory.path().join("late.json").display().to_string();
    done(&cluster, "trader", &["record", "set", "sale", "S1", "kg=9", "--out", &late]);
    submit(&cluster, "sale", &[sale("S2", 5.0, "Org01/vault")]);
    expect(&cluster, "trader", &format!("send {late}"), 1, &["keeper"]);
    done(&cluster, "trader", &["record", "set", "sale", "S1", "kg=0.3"]);
    let [lot, other] = ["A", "B"].map(|id| create("lot", json!({"id": id, "kg": 10})));
    let packed = shipment("S1", 0.1, "Org01/mill", "packed");
    let empty = shipment("S0", 0.0, "Org01/mill", "sent");
    let id = commit(&cluster, &json!({"revise": [lot, other, empty, packed]}));
    commit(&cluster, &json!({"revise": [amend(&packed, Some(("lot", "B")))]}));
    let mut receiver = Receiver::in_python(0);
    let receivers = [
        ("all", "events: [{event: balance, book: mass, account: Org01}]"),
        (
            "some",
            "events: [{event: balance, book: cash}, {event: balance, account: Org01/mill, asset: \
             B@Org01}]",
        ),
        ("records", "events: [{event: record}]"),
        ("public", "events: [{event: balance}, {event: record.cancelled, private: true}]"),
        ("keeper", "events: [{event: balance, book: gold, private: true}]"),
    ];
    configure(&cluster, &receivers.map(|(name, events)| (name, receiver.port, events)));
    let sender = deliver(&cluster, "trader", &[]);

    let all = receiver.first(4, "all");
    assert_eq!(each(&all[..3], "/id"), json!([4, 5, 7].map(|number| format!("{id}_{number}"))));
    assert_eq!(each(&all, "/body/data/key"), json!(["A", "B", "S1", "S1"]));
    let transfers = each(&all, "/body/data/transfers");
    assert_eq!(
        transfers[0],
        json!([
            {"book": "mass", "asset": "A@Org01", "to": "Org01", "amount": "10", "reserved": "0"},
        ])
    );
    let reserves = |asset: &str, kg: &str| {
        json!({
            "book": "mass",
            "asset": asset,
            "from": "Org01",
            "to": "Org01/mill",
            "amount": "0",
            "reserved": kg,
        })
    };
    assert_eq!(transfers[2], json!([reserves("A@Org01", "0.1")]));
    assert_eq!(transfers[3], json!([reserves("A@Org01", "-0.1"), reserves("B@Org01", "0.1")]));
    assert_eq!(receiver.first(1, "some")[0]["body"], all[3]["body"]);
    assert_eq!(receiver.first(5, "records")[4]["body"]["type"], "minidlt.record.amended");

    assert_eq!(each(&receiver.first(4, "public"), "/body"), each(&all, "/body"));
    let kept = receiver.first(4, "keeper");
    assert_eq!(each(&kept, "/body/data/key"), json!(["B", "S1", "S2", "S1"]));
    let sales = [&kept[1], &kept[3]].map(Value::clone);
    let sold = |kg: &str| {
        json!([
            {
                "book": "gold",
                "asset": "B@Org01",
                "from": "Org01",
                "to": "Org02",
                "amount": kg,
                "reserved": "0",
            },
        ])
    };
    assert_eq!(each(&sales, "/body/data/transfers"), json!([sold("0.1"), sold("0.2")]));
    drop(sender);
    configure(&cluster, &[("party", receiver.port, receivers[4].1)]);
    let _sender = deliver(&cluster, "admin-Org02", &[]);
    assert_eq!(each(&receiver.first(2, "party"), "/body"), each(&sales, "/body"));
}

#[test]
#[ignore = "full"]
fn webhook_of_a_purge_names_all_erased_revisions() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let keyed = json!({"key": ["id"], "private": {"holders": ["Org01"]}});
    let types = json!({"deal": {"schema": {}, "keyed": keyed}});
    cluster.change_genesis(|genesis| genesis.record_types = serde_json::from_value(types).unwrap());
    cluster.start_all();

    let file = cluster.directory.path().join("deal.json");
    fs::write(&file, r#"{"id": "A", "terms": "gross"}"#).unwrap();
    done(&cluster, "trader", &["submit", file.to_str().unwrap(), "--type", "deal", "--wait"]);
    done(&cluster, "trader", &["record", "set", "deal", "A", "terms=net"]);
    done(&cluster, "admin", &["private", "purge", "deal", "A"]);

    let mut receiver = Receiver::in_python(0);
    configure(&cluster, &[("erp", receiver.port, "events: [{event: private}]")]);
    let _sender = deliver(&cluster, "trader", &[]);
    let requests = receiver.first(3, "erp");
    let committed = each(&requests[..2], "/body/data/private_id");
    assert_eq!(requests[2]["body"]["data"]["erase"], committed);
}
