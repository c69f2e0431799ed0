//! The manual's steps for backup and recovery, as they are printed. Org01 hosts Farm and has
//! logins, Org02 buys from Farm, Org03 keeps a book, and Org04 reads the invoices. After a restore,
//! nothing is waited for but what the manual names.

use std::{fs, os::unix::fs::symlink, path::PathBuf};

use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, expect},
    until,
};
use serde_json::{Value, json};

use crate::{
    hosting::eventually,
    manual::{marked, type_in},
    private::is_somewhere,
};

const ADMINS: [&str; 4] = ["admin", "admin-Org02", "admin-Org03", "admin-Org04"];
const FARM: &str = "../../Farm/users/admin-Farm";
const TERMS: &str = "terms that only Farm holds";
/// So many make a file that the host encrypts in two parts.
const CLAUSES: usize = 170_000;

/// Where somebody keeps an archive and its key.
fn office(cluster: &Cluster, name: &str) -> PathBuf {
    cluster.directory.path().join(format!("office-{name}"))
}

/// The command that fetches the key, and those that archive and verify.
fn backup_commands() -> (String, String) {
    let script = marked(
        "node/docs/operate/archive.md",
        "<!-- run by integration/tests/manual.rs: archive -->",
        &[],
    );
    let (key, rest) = script.split_once('\n').unwrap();
    (key.into(), rest.into())
}

/// `keys` is the directory with the organisation's keys, as seen from the office.
fn open_office(cluster: &Cluster, name: &str, keys: &str) {
    fs::create_dir(office(cluster, name)).unwrap();
    symlink(cluster.network(), office(cluster, name).join("network")).unwrap();

    let fetch_key = backup_commands().0.replace("network/organisations/Org01", keys);
    type_in(cluster, &format!("cd office-{name}; {fetch_key}"));
}

fn back_up(cluster: &Cluster, name: &str, user: &str) -> String {
    type_in(cluster, &format!("cd office-{name}; {}", backup_commands().1.replace("trader", user)))
}

/// Runs a step for a node, with the archive in this office.
fn step(cluster: &Cluster, name: &str, node: usize, step: &str) -> String {
    let mark = format!("<!-- run by integration/tests/archive/procedure.rs: {step} -->");
    let script = marked("node/docs/operate/recovery.md", &mark, &[])
        .replace("localhost:3401", &format!("localhost:{}", cluster.api_port(node)))
        .replace("1:3403", &format!("1:{}", cluster.health_port(node)))
        .replace("node0", &format!("node{node}"))
        .replace("admin", ADMINS[node]);
    assert!(!script.is_empty(), "the manual has no step {step}");
    type_in(cluster, &format!("cd office-{name}; {script}"))
}

fn network() -> Cluster {
    let mut cluster = Cluster::init(4, Mode::Bft);
    let invoice = json!({
        "key": ["number"],
        "private": {"holders": ["/seller", "/buyer"], "readers": ["Org04"]},
    });
    let memo = json!({"key": ["number"], "private": {"holders": ["/owner"]}});
    let deposit = json!({
        "key": ["number"], "private": {"holders": ["Org03", "/to"]},
        "moves": [{"book": "cash", "asset": "USD", "to": "/to", "amount": "/amount"}],
    });
    let of = |keyed| json!({"schema": {"type": "object"}, "keyed": keyed});
    let types = json!({"invoice": of(invoice), "memo": of(memo), "deposit": of(deposit)});
    let cash = json!({
        "decimals": 0,
        "keeper": "Org03",
        "issue": {"organisation": "Org03", "role": "admin"},
    });
    cluster.change_genesis(|genesis| {
        genesis.books = serde_json::from_value(json!({"cash": cash})).unwrap();
        genesis.record_types = serde_json::from_value(types).unwrap();
    });
    for (node, admin) in ADMINS.iter().enumerate() {
        open_office(&cluster, admin, &format!("network/organisations/Org0{}", node + 1));
    }
    give_logins(&cluster, &["laptop", "stolen"]);
    cluster.start_all();
    host_farm(&cluster, "Farm", 0, "");
    agree(&cluster, 0, &["organisation", "admit", "Farm/request.json"], "admin", &ADMINS[1..3]);
    cluster.wait_agreed();
    cluster
}

/// Gives node 0 sign-in, and its admin passkeys with these ids.
pub fn give_logins(cluster: &Cluster, ids: &[&str]) {
    let key = cluster
        .genesis()
        .users
        .iter()
        .find(|user| user.name.as_str() == "admin")
        .unwrap()
        .public_key;
    let login = |id| {
        json!({
            "id": id, "credential": {
                "passkey": {"id": id, "public_key": ""},
            }, "user": "admin", "public_key": key,
            "sealed_key": null, "device": id, "created": 1,
        })
    };
    let logins = json!({"logins": ids.iter().map(login).collect::<Vec<_>>(), "invitations": {}});
    fs::write(cluster.node(0).join("data/logins.json"), logins.to_string()).unwrap();
    cluster
        .configure(0, &format!("sign_in: {{address: '127.0.0.1:{}'}}\n", cluster.api_port(0) + 6));
}

pub fn host_farm(cluster: &Cluster, directory: &str, node: usize, flags: &str) {
    let host = format!("Org0{}", node + 1);
    let url = cluster.api(node);
    let script = format!(
        "minidlt join network/genesis.yaml --organisation Farm --dir {directory} --hosted-by {host} --node {url} {flags}
        minidlt renew {directory}/users/admin-Farm --ca network/organisations/{host}"
    );
    type_in(cluster, &script);
}

fn submit(cluster: &Cluster, user: &str, rows: &str, flags: &str) {
    fs::write(cluster.directory.path().join("rows.csv"), rows).unwrap();
    expect(cluster, user, &format!("submit rows.csv --wait {flags}"), 0, &[]);
}

/// Needs the secrets of both types, and the keeper's book.
fn trade(cluster: &Cluster, round: u64) {
    submit(
        cluster,
        FARM,
        &format!("number,seller,buyer\nINV-{round},Farm,Org02\n"),
        "--type invoice",
    );
    submit(
        cluster,
        ADMINS[2],
        &format!("number,to,amount\nD-{round},Farm,111\n"),
        "--type deposit",
    );
    eventually(cluster, ADMINS[3], "record list invoice", &format!("INV-{round}"));
    eventually(cluster, FARM, "balance list cash", &(111 * round).to_string());
    cluster.wait_agreed();
}

fn assert_farm_has_all(cluster: &Cluster, farm: &str, rounds: u64) {
    expect(cluster, farm, "record list invoice", 0, &["INV-1", &format!("INV-{rounds}")]);
    expect(cluster, farm, "balance list cash", 0, &[&(111 * rounds).to_string()]);
    let memo = expect(cluster, farm, "record show memo M-1 --json", 0, &[]);
    let memo: Value = serde_json::from_str(&memo).expect(&memo);
    let id = memo["transaction"].as_str().unwrap_or_else(|| panic!("{memo}"));
    expect(cluster, farm, &format!("private show {id} --save saved"), 0, &[]);
    type_in(cluster, "cmp terms.txt saved/terms.txt; rm -r saved");
}

fn assert_nothing_is_lost(cluster: &Cluster, rounds: u64) {
    assert_farm_has_all(cluster, FARM, rounds);
    for user in [ADMINS[1], ADMINS[3]] {
        expect(cluster, user, "record list invoice", 0, &["INV-1", &format!("INV-{rounds}")]);
    }
    expect(cluster, ADMINS[2], "balance list cash", 0, &["7007", &(111 * rounds).to_string()]);
    let (_, logins) = cluster.request(0, "admin", "/v1/logins", &[]);
    assert!(logins.contains("laptop") && !logins.contains("stolen"), "{logins}");
}

fn lose_disk(cluster: &mut Cluster, node: usize) {
    cluster.kill_node(node);
    fs::remove_dir_all(cluster.node(node).join("data")).unwrap();
}

/// Steps 2 to 5, while the other nodes run.
fn replace_disk(cluster: &mut Cluster, node: usize) {
    lose_disk(cluster, node);
    step(cluster, ADMINS[node], node, "restore");
    cluster.start_node(node);
    let mut notes = 0..;
    until("it is ready, in a network that is not idle", || {
        let other = (node + 1) % 4;
        submit(
            cluster,
            ADMINS[other],
            &format!("note,pid\n{},{}\n", notes.next().unwrap(), cluster.pid(node)),
            "--format csv --public-only",
        );
        cluster.is_ready(node)
    });
    step(cluster, ADMINS[node], node, "ready");
    step(cluster, ADMINS[node], node, "missing");
}

#[test]
#[ignore = "ci"]
fn manual_recovery_loses_nothing_with_one_disk_each_in_turn_all_or_a_host() {
    let mut cluster = network();
    // These two are on one disk each.
    fs::write(cluster.directory.path().join("terms.txt"), TERMS.repeat(CLAUSES)).unwrap();
    submit(&cluster, FARM, "number,owner\nM-1,Farm\n", "--type memo --attach terms.txt");
    submit(&cluster, ADMINS[2], "number,to,amount\nD-0,Org03,7007\n", "--type deposit");
    trade(&cluster, 1);
    let verified = back_up(&cluster, "admin", "trader");
    assert!(
        verified.contains("1 attachment of Org01 and 1 hosted member can be decrypted"),
        "{verified}"
    );
    assert_eq!(
        cluster.request(0, "admin", "/v1/logins/stolen/remove", &["--request", "POST"]).0,
        204
    );
    back_up(&cluster, "admin", "trader");
    assert!(
        ![TERMS, "laptop"]
            .iter()
            .any(|text| is_somewhere(&office(&cluster, "admin").join("backup"), text.as_bytes()))
    );

    // One disk, with an archive that lacks the last records.
    trade(&cluster, 2);
    let check =
        "private check-copies --archive office-admin/backup --private-key office-admin/archive.key";
    expect(
        &cluster,
        "admin",
        check,
        1,
        &["record of type invoice, for Farm", "the only safe copy of 3 items"],
    );
    replace_disk(&mut cluster, 0);
    assert_nothing_is_lost(&cluster, 2);

    // Each in turn.
    for (node, admin) in ADMINS.iter().enumerate() {
        step(&cluster, admin, node, "check");
        replace_disk(&mut cluster, node);
    }
    assert_nothing_is_lost(&cluster, 2);
    trade(&cluster, 3);

    // All at once.
    for admin in ADMINS {
        back_up(&cluster, admin, admin);
    }
    (0..4).for_each(|node| lose_disk(&mut cluster, node));
    for (node, admin) in ADMINS.iter().enumerate() {
        let printed = step(&cluster, admin, node, "restore");
        let height = printed.split_once("--vote-from ").unwrap().1.lines().next().unwrap();
        cluster.start_node_with(node, &["--vote-from", height]);
    }
    for (node, admin) in ADMINS.iter().enumerate() {
        step(&cluster, admin, node, "ready");
        step(&cluster, admin, node, "missing");
    }
    assert_nothing_is_lost(&cluster, 3);
    trade(&cluster, 4);

    only_farms_admin_chooses_a_key(&cluster);
    farm_leaves_its_lost_host(&mut cluster);
}

fn only_farms_admin_chooses_a_key(cluster: &Cluster) {
    open_office(cluster, "Farm", "../Farm");
    back_up(cluster, "Farm", FARM);
    assert!(cluster.log(0).contains("admin-Farm@Farm archives private records to the key "));

    let archive = "archive other --private Farm/archive.crt";
    expect(cluster, "admin", archive, 1, &["the nodes refuse", "of hosted members"]);
    let verify = "verify other --private-key office-Farm/archive.key";
    super::expect(
        cluster,
        None,
        verify,
        1,
        "incomplete: 0 private records and 0 attachments of Org01",
    );
    expect(cluster, FARM, "user enrol clerk@Farm --new Farm/users/clerk --roles submitter", 0, &[]);
    type_in(cluster, "minidlt renew Farm/users/clerk --ca network/organisations/Org01");
    expect(cluster, "../../Farm/users/clerk", archive, 1, &["archive as your admin"]);
}

fn farm_leaves_its_lost_host(cluster: &mut Cluster) {
    lose_disk(cluster, 0);
    let foreign = "restore network/node0 --from office-admin-Org02/backup --private-key \
                   office-admin-Org02/archive.key";
    super::expect(
        cluster,
        None,
        foreign,
        2,
        "has no private records of Org01 or its hosted members",
    );
    assert!(!cluster.node(0).join("data").exists());

    host_farm(cluster, "moved", 1, "--recovery-key Farm/recovery.key");
    expect(
        cluster,
        ADMINS[1],
        "organisation admit moved/request.json",
        0,
        &["organisation Farm moved"],
    );
    assert_eq!(cluster.stop_node(1), 0);
    step(cluster, "Farm", 1, "restore");
    cluster.start_node(1);
    step(cluster, "Farm", 1, "ready");
    step(cluster, "Farm", 1, "missing");
    assert_farm_has_all(cluster, "../../moved/users/admin-Farm", 4);
    // The new host's archive gains the records from before the move.
    let verified = back_up(cluster, ADMINS[1], ADMINS[1]);
    assert!(verified.contains("1 attachment of Org02 and 1 hosted member"), "{verified}");
}
