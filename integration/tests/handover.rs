//! The manual's page on keepers. Org04 is the office: it keeps the book, and is a validator.

use std::{
    fs,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

use minidlt_integration::{
    Cluster, Foreground, Mode,
    commands::{expect, minidlt},
    free_base_port, program, until,
};
use serde_json::json;

use crate::{
    hosting::eventually,
    manual::{marked, type_in},
};

const OFFICE: usize = 3;
const PAYER: &str = "admin-Org02";
const OPERATOR: &str = "../../office/users/operator";

const PREPARATION: &str = r#"
export MINIDLT_AS=network/users/admin-Org04
printf 'number,to,amount\nD-1,Org02,100000\nD-2,Org04,7007\n' > rows.csv
minidlt submit rows.csv --type deposit
minidlt user enrol spare@Org04 --new network/users/spare --roles admin,submitter
minidlt user enrol clerk@Org04 --new network/users/clerk --roles submitter
minidlt archive deposit/archive --private deposit/archive.crt
cp network/organisations/Org04/ca.* deposit
"#;

fn network() -> Cluster {
    let mut cluster = Cluster::init(4, Mode::Bft);
    let deposit = json!({
        "key": ["number"], "private": {"holders": ["Org04", "/to"]},
        "moves": [{"book": "cash", "asset": "EUR", "to": "/to", "amount": "/amount"}],
    });
    let payment = json!({
        "key": ["number"], "private": {"holders": ["Org04", "Org02", "Org03"]},
        "moves": [{"book": "cash", "asset": "EUR", "from": "Org02", "to": "Org03", "amount": "/amount"}],
        "states": {
            "field": "status", "first": ["held", "paid"], "pending": ["held"], "posted": ["paid"],
            "steps": [{"from": "held", "to": "paid"}],
        },
    });
    let of = |keyed| json!({"schema": {"type": "object"}, "keyed": keyed});
    let book = |keeper| json!({"decimals": 0, "keeper": keeper, "issue": {"organisation": keeper, "role": "admin"}});
    cluster.change_genesis(|genesis| {
        let types = json!({"deposit": of(deposit), "payment": of(payment)});
        let books = json!({"cash": book("Org04"), "cash2": book("Org01")});
        genesis.record_types = serde_json::from_value(types).unwrap();
        genesis.books = serde_json::from_value(books).unwrap();
        let admin = json!({"organisation": "Org01", "role": "admin"});
        genesis
            .policies
            .insert("policies".parse().unwrap(), serde_json::from_value(admin).unwrap());
    });

    type_in(
        &cluster,
        "mkdir deposit; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc \
         -subj /CN=archive -keyout deposit/archive.key -out deposit/archive.crt",
    );
    cluster.configure(OFFICE, "private: {archive_to: ../../deposit/archive.crt}\n");
    cluster.start_all();
    type_in(&cluster, PREPARATION);
    eventually(&cluster, PAYER, "balance list cash", "100000");
    cluster
}

fn page(part: &str) -> String {
    let mark = format!("<!-- run by integration/tests/handover.rs: {part} -->");
    marked("node/docs/operate/keepers.md", &mark, &[]).replace("Registry", "Org04")
}

/// Returns whether the payment was acknowledged.
fn pay(cluster: &Cluster, number: &str, status: &str) -> bool {
    let file = cluster.directory.path().join(format!("{number}.csv"));
    fs::write(&file, format!("number,amount,status\n{number},1,{status}\n")).unwrap();
    let submit = format!("timeout 5 minidlt submit {number}.csv --type payment --accept-keys");
    type_in(cluster, &format!("{submit} --as network/users/{PAYER} || true")).contains("1 new")
}

/// Org02 pays all the time. Returns the acknowledged payments.
fn under_load(cluster: &Cluster, work: impl FnOnce()) -> Vec<String> {
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let load = scope.spawn(|| {
            let numbers = (1..200).take_while(|_number| !is_over.load(Ordering::Relaxed));
            let numbers = numbers.map(|number| format!("P-{number}"));
            numbers.filter(|number| pay(cluster, number, "paid")).collect()
        });
        eventually(cluster, PAYER, "record list payment", "P-3");
        work();
        is_over.store(true, Ordering::Relaxed);
        load.join().unwrap()
    })
}

fn take_over(cluster: &Cluster) {
    let command = format!("{} --base-port {}", page("take over").trim_end(), free_base_port(1));
    for _round in 0..3 {
        let said = type_in(cluster, &command);
        assert!(said.contains("have office/change.json endorsed"), "{said}");
        type_in(cluster, &page("endorse"));
    }
    assert!(type_in(cluster, &command).contains("Org04 is yours"));
    type_in(cluster, &page("rebuild"));
}

fn start(cluster: &Cluster, directory: &str) -> Foreground {
    let mut node = program(&[]);
    node.args(["start", directory]).current_dir(&cluster.directory);
    Foreground::start(node)
}

fn hand_over(cluster: &Cluster, former_operator_acts: impl FnOnce()) -> Foreground {
    assert!(pay(cluster, "HELD", "held"));
    type_in(
        cluster,
        &format!(
            "minidlt balance proof cash --account Org02 --asset EUR --out old.proof --as network/users/{PAYER}"
        ),
    );

    let acknowledged = under_load(cluster, || {
        former_operator_acts();
        take_over(cluster);
    });
    let node = start(cluster, "office/node");

    until("the reservation settles", || {
        minidlt(cluster, PAYER, &["record", "step", "payment", "paid", "HELD"]).0 == 0
    });
    let listed = expect(cluster, OPERATOR, "record list payment --format jsonl", 0, &["HELD"]);
    for number in &acknowledged {
        assert!(listed.contains(&format!("\"{number}\"")), "{number}: {listed}");
    }
    expect(cluster, OPERATOR, "balance list cash", 0, &["7007"]);
    for user in [OPERATOR, PAYER, "admin-Org03"] {
        expect(cluster, user, "book check cash", 0, &["no difference"]);
    }
    type_in(cluster, "minidlt verify old.proof --genesis network/genesis.yaml");
    node
}

#[test]
#[ignore = "full"]
fn keeper_whose_operator_vanishes_is_handed_over_under_load() {
    let cluster = network();
    let vanish = format!("kill -KILL {}; rm -rf network/node{OFFICE}", cluster.pid(OFFICE));
    let _node = hand_over(&cluster, || drop(type_in(&cluster, &vanish)));
}

#[test]
#[ignore = "full"]
fn former_operator_that_keeps_running_decides_and_reads_nothing_new() {
    let cluster = network();
    let port = free_base_port(1);
    let add = format!("node add spare-node --dir spare-node --host 127.0.0.1 --base-port {port}");
    type_in(&cluster, &format!("minidlt {add} --as network/users/admin-Org04"));
    let _spare = start(&cluster, "spare-node");

    let mut node = hand_over(&cluster, || {});
    until("a new payment is decided", || pay(&cluster, "SECRET", "paid"));

    // It makes itself a certificate in the new admin's name, and asks every node of the office.
    let forge = "cp -r office/users/operator office/users/forged
        minidlt renew office/users/forged --ca network/organisations/Org04";
    type_in(&cluster, forge);
    let new_node =
        type_in(&cluster, "grep -o 'https://[a-z0-9:]*' office/users/operator/user.yaml");
    for url in [cluster.api(OFFICE), format!("https://127.0.0.1:{port}"), new_node.trim().into()] {
        for user in ["office/users/forged", "network/users/spare", "network/users/clerk"] {
            let list = format!("timeout 10 minidlt record list payment --node {url} --as {user}");
            let said = type_in(&cluster, &format!("{list} --ca office/ca.crt 2>&1 || true"));
            assert!(!said.contains("SECRET"), "{user} at {url}: {said}");
        }
    }
    expect(&cluster, OPERATOR, "record list payment", 0, &["SECRET"]);

    node.interrupt();
    assert!(!pay(&cluster, "UNDECIDED", "paid"));
}

#[test]
#[ignore = "full"]
fn balances_are_carried_into_a_new_book() {
    let mut cluster = network();
    assert!(pay(&cluster, "P-1", "paid"));
    eventually(&cluster, PAYER, "balance list cash", "99999");
    cluster.kill_node(OFFICE);

    assert!(type_in(&cluster, &page("carry")).contains("99,999"));
    eventually(&cluster, PAYER, "balance list cash2", "99999");
}
