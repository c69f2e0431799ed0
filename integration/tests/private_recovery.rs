//! A node that gets its private records back, and what it says meanwhile. Org01 only orders. Org02
//! sells to Org03, which has two nodes.

use std::{fs, process::Command};

use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, expect},
    program, run, until,
};
use minidlt_protocol::registry::Role;
use serde_json::{Value, json};

use crate::hosting::eventually;

const SELLER: &str = "admin-Org02";
const BUYER: &str = "admin-Org03";
const NETWORK: &str = "
organisations: [Org01, Org02, Org03]
nodes:
  - {organisation: Org01}
  - {organisation: Org02, roles: [peer]}
  - {organisation: Org03, roles: [peer]}
  - {organisation: Org03, roles: [peer]}
users:
  - {name: admin, organisation: Org01, roles: [admin, policyinvoker], gateways: [node0]}
  - {name: admin-Org02, organisation: Org02, roles: [admin], gateways: [node1]}
  - {name: admin-Org03, organisation: Org03, roles: [admin], gateways: [node2, node3]}
";

fn network() -> Cluster {
    let mut cluster = Cluster::init_from(NETWORK, 4, Mode::Bft);
    let keyed = json!({"key": ["number"], "private": {"holders": ["/seller", "/buyer"]}});
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(
            json!({"invoice": {"schema": {"type": "object"}, "keyed": keyed}}),
        )
        .unwrap();
        let cash = json!({"decimals": 0, "issue": {"organisation": "Org01", "role": "admin"}});
        genesis.books = serde_json::from_value(json!({"cash": cash})).unwrap();
        genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]));
    });
    cluster.start_all();
    until("the seller is connected", || {
        expect(&cluster, SELLER, "status", 0, &[]).matches(": connected").count() == 3
    });
    cluster
}

fn write(cluster: &Cluster, name: &str, text: impl ToString) {
    fs::write(cluster.directory.path().join(name), text.to_string()).unwrap();
}

fn load(cluster: &Cluster, user: &str, parties: &str, count: usize) {
    let rows: String = (0..count).map(|number| format!("I-{number},{parties}\n")).collect();
    write(cluster, "rows.csv", format!("number,seller,buyer\n{rows}"));
    expect(cluster, user, "submit rows.csv --type invoice --wait", 0, &[&format!("{count} new")]);
}

/// Commits a record of Org02 for Org03 with one attachment, and returns its id.
fn attach(cluster: &Cluster, number: usize) -> String {
    write(cluster, "note.json", json!({"number": number}));
    let said = expect(
        cluster,
        SELLER,
        "submit note.json --private-to Org03 --attach note.json --wait",
        0,
        &[],
    );
    said.split_once("transaction ").unwrap().1[..64].to_owned()
}

fn wipe(cluster: &mut Cluster, node: usize) {
    if cluster.running().contains(&node) {
        cluster.kill_node(node);
    }
    fs::remove_dir_all(cluster.node(node).join("data")).unwrap();
    cluster.start_node(node);
}

#[test]
fn ready_node_has_all_that_others_offer_and_names_the_rest() {
    let mut cluster = network();
    cluster.kill_node(3);
    // More than a page of the lists, and of a pass.
    load(&cluster, SELLER, "Org02,Org03", 2_100);
    let attached = [0, 1, 2].map(|number| attach(&cluster, number));
    cluster.wait_agreed();
    let check = format!("private check-copies --node {}", cluster.api(2));
    expect(
        &cluster,
        BUYER,
        &check,
        1,
        &["do not wipe node2@Org03", "nodes of Org02 should have it", "do not count"],
    );
    expect(
        &cluster,
        BUYER,
        &format!("{check} --other-node {}", cluster.api(2)),
        1,
        &["do not wipe"],
    );
    assert_eq!(cluster.request(2, SELLER, "/v1/private/stored", &[]).0, 403);
    assert_eq!(cluster.request(2, SELLER, "/v1/private/missing", &[]).0, 403);
    let copies =
        |node| cluster.samples(node, &["minidlt_private_copies"]).value("minidlt_private_copies");
    assert_eq!([0, 1, 2].map(copies), [0.0, 1.0, 2.0]);

    let finds_single_copy = |node| {
        let review = cluster.minidlt(&[
            "check-config",
            "--production",
            &cluster.node(node).to_string_lossy(),
        ]);
        String::from_utf8_lossy(&review.stdout).contains("single safe copy")
    };
    assert_eq!([1, 2].map(finds_single_copy), [true, false]);

    // The seller has lost one file, which must not hold up the others.
    let files = fs::read_dir(cluster.node(1).join("data/private.attachments"))
        .unwrap()
        .map(|file| file.unwrap().path());
    files
        .filter(|path| path.to_string_lossy().contains(&attached[1]))
        .for_each(|path| fs::remove_file(path).unwrap());
    cluster.kill_node(2);
    wipe(&mut cluster, 3);
    cluster.wait_ready(3);
    cluster.kill_node(1);
    let missing = format!("private missing --node {}", cluster.api(3));
    let said =
        expect(&cluster, BUYER, &format!("{missing} --json"), 1, &["node3@Org03 lacks 1 item"]);
    let item: Value =
        serde_json::from_str(said.lines().find(|line| line.starts_with('{')).unwrap()).unwrap();
    assert_eq!(
        json!([item["id"], item["attachment"], item["sources"]]),
        json!([attached[1], true, ["Org02"]])
    );

    cluster.start_node(2);
    eventually(&cluster, BUYER, &missing, "lacks nothing");
    cluster.wait_ready(2);
    expect(&cluster, BUYER, &check, 0, &["ok: node2@Org03 can be wiped"]);

    // Its only source restarts, usually in the middle of the transfer.
    cluster.kill_node(3);
    wipe(&mut cluster, 1);
    until("records arrive", || {
        fs::metadata(cluster.node(1).join("data/private.keys")).is_ok_and(|keys| keys.len() > 0)
    });
    cluster.kill_node(2);
    cluster.start_node(2);
    cluster.wait_ready(1);
    cluster.kill_node(2);
    expect(&cluster, SELLER, "private missing", 0, &["lacks nothing"]);
    assert_eq!(
        expect(&cluster, SELLER, "record list invoice", 0, &[]).matches("\"I-").count(),
        2_100
    );
}

#[test]
#[ignore = "full"]
fn node_with_an_old_or_empty_disk_gives_no_outdated_answer() {
    let mut cluster = network();
    let [kept, purged] =
        [0, 1].map(|number| format!("/v1/transactions/{}/private", attach(&cluster, number)));
    cluster.wait_agreed();
    cluster.kill_node(1);
    let data = cluster.node(1).join("data");
    let snapshot = cluster.node(1).join("snapshot");
    run(Command::new("cp").arg("-a").args([&data, &snapshot]));
    cluster.start_node(1);
    cluster.wait_ready(1);
    until("the seller is connected", || {
        expect(&cluster, SELLER, "status", 0, &[]).matches(": connected").count() == 3
    });
    agree(&cluster, 1, &["private", "purge", purged.split('/').nth(3).unwrap()], SELLER, &[BUYER]);

    let first_answer = |cluster: &Cluster, path: &str| {
        let mut status = 0;
        until("it answers", || {
            status = cluster.request(1, SELLER, path, &[]).0;
            ![0, 503].contains(&status)
        });
        status
    };
    cluster.kill_node(1);
    fs::remove_dir_all(&data).unwrap();
    fs::rename(snapshot, data).unwrap();
    cluster.start_node(1);
    assert_eq!(first_answer(&cluster, &purged), 404);

    (0..4).for_each(|node| cluster.kill_node(node));
    cluster.start_node(1);
    assert_eq!(first_answer(&cluster, &kept), 200, "the last survivor can read");

    wipe(&mut cluster, 1);
    until("it gives up waiting", || {
        cluster.request(1, SELLER, "/v1/private/missing", &[]).1.contains("enough validators")
    });
    for path in ["/v1/books/cash/balances", "/v1/records/invoice", &kept] {
        assert_eq!(cluster.request(1, SELLER, path, &[]).0, 503, "{path}");
    }
    expect(&cluster, SELLER, "private missing", 1, &["the list is not final"]);
}

#[test]
#[ignore = "full"]
fn record_follows_a_member_that_moved_twice_while_its_host_was_down() {
    let mut cluster = network();
    let join = |cluster: &Cluster, node: usize, flags: &str| {
        let host = format!("Org0{}", node + 1);
        let url = cluster.api(node);
        for line in [
            format!(
                "join network/genesis.yaml --organisation Farm --dir at{node} --hosted-by {host} \
                 --node {url} {flags}"
            ),
            format!("renew at{node}/users/admin-Farm --ca network/organisations/{host}"),
        ] {
            run(program(&[]).args(line.split_whitespace()).current_dir(&cluster.directory));
        }
        expect(
            cluster,
            ["admin", SELLER, BUYER][node],
            &format!("organisation admit at{node}/request.json"),
            0,
            &[],
        );
        cluster.wait_agreed();
        format!("../../at{node}/users/admin-Farm")
    };
    agree(
        &cluster,
        0,
        &["policy", "set", "hosted-members", r#"{"organisation": "Org02", "role": "admin"}"#],
        "admin",
        &[SELLER],
    );
    cluster.wait_agreed();
    load(&cluster, &join(&cluster, 1, ""), "Farm,Farm", 1);
    cluster.kill_node(1);
    join(&cluster, 2, "--recovery-key at1/recovery.key");
    let farm = join(&cluster, 0, "--recovery-key at2/recovery.key");
    until("the new host knows what it lacks", || {
        cluster.get(0, "/v1/status")["private_lacking"] == 2
    });
    expect(
        &cluster,
        &farm,
        "private missing",
        1,
        &["secret of type invoice, for Farm; nodes of Org03, Org02 should"],
    );
    assert!(cluster.is_ready(0), "a later gap does not end readiness");
    cluster.start_node(1);
    eventually(&cluster, &farm, "record list invoice", "I-0");
    cluster.wait_ready(1);
    expect(
        &cluster,
        SELLER,
        "private check-copies",
        1,
        &["2 items of members that have moved away"],
    );
    expect(&cluster, SELLER, "private check-copies --ignore-former-members", 0, &["can be wiped"]);
}
