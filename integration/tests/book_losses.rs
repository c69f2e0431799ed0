//! Private books that lose records and extracts. Org02 keeps the book and issues, and Org01 is the
//! only validator.

use std::fs;

use minidlt_integration::{
    Cluster, Foreground, Mode, PATIENCE,
    commands::{agree, done, expect},
    program, run, until,
};
use serde_json::{Value, json};

use crate::{clients::python_client, hosting::eventually};

const KEEPER: &str = "admin-Org02";
const NETWORK: &str = "
organisations: [Org01, Org02, Org03]
nodes: [{organisation: Org01}, {organisation: Org02, roles: [peer]}, {organisation: Org03, roles: [peer]}]
";
/// Makes a mirror fail if its readers could have seen balances without an extract that it then
/// copies.
const REQUIRE_GAPS: &str = "
import sqlite3, sys
sqlite3.connect(sys.argv[1]).executescript('''
create trigger was_gap before insert on ledger_private_extracts
when new.id not in (select id from ledger_private_gaps) begin select raise(abort, 'it was no gap'); end''')";

fn network(keeper_settings: &str) -> Cluster {
    let mut cluster = Cluster::init_from(NETWORK, 3, Mode::Bft);
    let private = json!({"holders": ["/from", "/to", "Org02"]});
    let deposit = json!({
        "key": ["id"], "private": private, "moves": [
            {"book": "cash", "asset": "USD", "to": "/to", "amount": "/amount"},
        ],
    });
    let payment = json!({
        "key": ["id"], "private": private,
        "moves": [
            {
                "book": "cash",
                "each": "/lines",
                "asset": "USD",
                "from": "/from",
                "to": "/to",
                "amount": "/amount",
            },
        ],
        "states": {
            "field": "status", "first": ["held", "paid"], "pending": ["held"], "posted": ["paid"],
            "steps": [{"from": "held", "to": "paid"}],
        },
    });
    let types = [("deposit", deposit), ("payment", payment)];
    let types = Value::from_iter(
        types.map(|(name, keyed)| (name, json!({"schema": {"type": "object"}, "keyed": keyed}))),
    );
    let books = json!({
        "cash": {
            "decimals": 0,
            "keeper": "Org02",
            "issue": {"organisation": "Org02", "role": "admin"},
        },
    });
    cluster.change_genesis(|genesis| {
        genesis.books = serde_json::from_value(books).expect("books");
        genesis.record_types = serde_json::from_value(types).expect("types");
    });
    cluster.configure(1, keeper_settings);
    cluster.start_all();
    deposit_to(&cluster, "Org01", 1_000);
    cluster
}

#[track_caller]
fn submit(cluster: &Cluster, user: &str, of: &str, record: &Value) {
    fs::write(cluster.directory.path().join("row.json"), record.to_string()).expect("written");
    expect(cluster, user, &format!("submit row.json --type {of} --wait"), 0, &[]);
    cluster.wait_agreed();
}

#[track_caller]
fn deposit_to(cluster: &Cluster, to: &str, amount: u64) {
    submit(
        cluster,
        KEEPER,
        "deposit",
        &json!({"id": format!("{to}-{amount}"), "to": to, "amount": amount}),
    );
}

fn payment(from: &str, to: &str, amount: u64, status: &str) -> Value {
    json!({
        "id": format!("P-{amount}"),
        "from": from,
        "to": to,
        "status": status,
        "lines": [{"amount": amount}],
    })
}

fn wipe_keeper(cluster: &mut Cluster) {
    cluster.kill_node(1);
    fs::remove_dir_all(cluster.node(1).join("data")).expect("its data");
    cluster.start_node(1);
    cluster.wait_ready(1);
}

/// Returns the list of what the keeper lacks.
fn write_off_all(cluster: &Cluster) -> String {
    let missing = expect(cluster, KEEPER, "private missing", 1, &["secret"]);
    let ids: Vec<_> =
        missing.lines().filter_map(|line| Some(line.split_once("  block ")?.0)).collect();
    expect(cluster, KEEPER, &format!("private write-off {}", ids.join(" ")), 0, &[]);
    missing
}

/// Waits until a node says that these accounts are blocked.
fn wait_blocked(cluster: &Cluster, node: usize, user: &str, query: &str, organisation: &str) {
    until(&format!("{query} is refused"), || {
        let (status, answer) = cluster.request(node, user, &format!("/v1/books/cash/{query}"), &[]);
        assert_ne!(status, 200, "{query}: {answer}");
        status == 503 && answer.contains(&format!("minidlt book restate cash {organisation}"))
    });
}

#[test]
#[ignore = "full"]
fn keeper_that_lost_its_own_records_decides_for_others_and_restates_its_accounts() {
    let cluster = &mut network("");
    deposit_to(cluster, "Org02", 77);
    submit(cluster, KEEPER, "payment", &payment("Org02", "Org02/fees", 33, "held"));
    done(cluster, KEEPER, &["mirror", "--to", "copy.db", "--private", "--once"]);
    wipe_keeper(cluster);
    for query in [
        "balances",
        "balances?outstanding=true",
        "movements?account=Org02&asset=USD",
        "proof?account=Org02&asset=USD",
    ] {
        wait_blocked(cluster, 1, KEEPER, query, "Org02");
    }
    submit(cluster, "admin", "payment", &payment("Org01", "Org03", 12, "paid"));
    expect(cluster, KEEPER, "balance list cash --account Org01", 0, &["988"]);

    // Without its record, the marked extract of that payment cannot be computed again.
    agree(cluster, 1, &["private", "purge", "payment", "P-12"], KEEPER, &["admin", "admin-Org03"]);
    wipe_keeper(cluster);
    wait_blocked(cluster, 1, KEEPER, "balances", "Org02");
    assert_eq!(write_off_all(cluster).matches("  extract").count(), 3);
    wait_blocked(cluster, 1, KEEPER, "balances", "Org02");

    let fee = payment("Org01", "Org02/fees", 5, "paid");
    fs::write(cluster.directory.path().join("fee.json"), fee.to_string()).expect("written");
    let mut command = program(&[]);
    command.args(["submit", "fee.json", "--type", "payment", "--wait", "--as"]);
    command.arg(cluster.user("admin")).current_dir(&cluster.directory);
    let mut retrying = Foreground::start(command);
    retrying.wait_for("lacks an extract of accounts that it moves", PATIENCE);
    expect(cluster, KEEPER, "status", 0, &["the accounts of Org02 are blocked"]);
    expect(
        cluster,
        KEEPER,
        "book check --timeout 100ms",
        1,
        &["is not checked: this node lacks 1 record"],
    );

    expect(cluster, "admin", "book restate cash Org01 --worksheet lost.json", 1, &["only Org02"]);
    expect(
        cluster,
        KEEPER,
        "book restate cash Org02 --worksheet lost.json",
        0,
        &["2 lost records"],
    );
    let path = cluster.directory.path().join("lost.json");
    let mut sheet: Value =
        serde_json::from_slice(&fs::read(&path).expect("the worksheet")).expect("JSON");
    let moves = [
        json!([{"book": "cash", "asset": "USD", "to": "Org02", "amount": "77", "reserved": "0"}]),
        json!([
            {
                "book": "cash",
                "asset": "USD",
                "from": "Org02",
                "to": "Org02/fees",
                "amount": "0",
                "reserved": "33",
            },
        ]),
    ];
    let lost = [0, 1].map(|at| {
        let record = &mut sheet["extracts"][at]["records"][0];
        record["moves"] = moves[at].clone();
        record["id"].as_str().expect("an id").to_owned()
    });
    let restate = |text: String, code, words: &[&str]| {
        fs::write(&path, text).expect("written");
        expect(cluster, KEEPER, "book restate cash Org02 --from lost.json", code, words);
    };
    let mut unfinished = sheet.clone();
    unfinished["extracts"][0]["records"][0]["moves"] = json!([]);
    restate(unfinished.to_string(), 2, &["gives no moves for 1 lost record"]);
    restate(
        sheet.to_string().replace(r#""to":"Org02""#, r#""to":"Org03""#),
        1,
        &["does not hold its record"],
    );
    // Nothing contradicts this typo. The next restatement corrects it.
    restate(sheet.to_string().replace(r#""77""#, r#""770""#), 0, &[]);
    expect(cluster, KEEPER, "balance list cash --account Org02", 0, &["737"]);
    assert_eq!(retrying.end(), Some(0), "{:?}", retrying.seen);
    fs::write(&path, sheet.to_string()).expect("written");
    agree(
        cluster,
        1,
        &["book", "restate", "cash", "Org02", "--from", &path.display().to_string()],
        KEEPER,
        &["admin"],
    );
    expect(cluster, KEEPER, "balance list cash --account Org02", 0, &["77", "33", "44"]);

    let release = format!("book restate cash Org02 --release {}", lost[1]);
    expect(cluster, KEEPER, &release, 1, &["of a purged record"]);
    lost.iter().for_each(|record| drop(done(cluster, KEEPER, &["private", "purge", record])));
    expect(cluster, KEEPER, &release, 0, &["book cash for Org02 restated"]);
    let prove = "balance proof cash --account Org02 --asset USD --out cash.proof";
    expect(cluster, KEEPER, prove, 1, &["were restated"]);
    submit(cluster, KEEPER, "payment", &payment("Org02", "Org03", 70, "paid"));
    expect(cluster, KEEPER, prove, 0, &[]);
    expect(
        cluster,
        KEEPER,
        "book check",
        0,
        &[
            "no difference",
            "cannot be checked in 3 decisions",
            "the accounts of Org02 were restated in block",
        ],
    );
    let query =
        "select balance || '/' || reserved as own from ledger_balances where account = 'Org02'";
    assert!(done(cluster, KEEPER, &["sql", "--private", query]).contains("7/0"));
    run(python_client(cluster)
        .args(["-c", REQUIRE_GAPS])
        .arg(cluster.directory.path().join("copy.db")));
    done(cluster, KEEPER, &["mirror", "--to", "copy.db", "--private", "--once"]);
    done(cluster, KEEPER, &["mirror", "--to", "copy.db", "--private", "--verify"]);
    expect(cluster, KEEPER, "private missing", 0, &["lacks nothing else"]);
    until("the alert ends", || cluster.get(1, "/v1/status")["private_lacking"] == 0);
    cluster.stop_and_verify(0);
}

#[test]
#[ignore = "full"]
fn member_that_moves_in_blocks_only_its_own_accounts_until_the_keeper_is_back() {
    let cluster = &mut network("");
    let ask_host = |cluster: &Cluster, node: usize, flags: &str| {
        let host = format!("Org0{}", node + 1);
        let url = cluster.api(node);
        for line in [
            format!(
                "join network/genesis.yaml --organisation Farm --dir {host} --hosted-by {host} \
                 --node {url} {flags}"
            ),
            format!("renew {host}/users/admin-Farm --ca network/organisations/{host}"),
        ] {
            run(program(&[]).args(line.split_whitespace()).current_dir(&cluster.directory));
        }
    };
    ask_host(cluster, 1, "");
    agree(cluster, 1, &["organisation", "admit", "Org02/request.json"], KEEPER, &["admin"]);
    deposit_to(cluster, "Farm", 480);
    deposit_to(cluster, "Org01", 234);
    cluster.kill_node(1);
    ask_host(cluster, 0, "--recovery-key Org02/recovery.key");
    done(cluster, "admin", &["organisation", "admit", "Org01/request.json"]);

    let farm = "../../Org01/users/admin-Farm";
    wait_blocked(cluster, 0, farm, "balances", "Farm");
    expect(cluster, "admin", "balance list cash", 0, &["1234"]);
    expect(cluster, "admin", "book check", 0, &["no difference"]);
    cluster.start_node(1);
    eventually(cluster, farm, "balance list cash", "480");
    expect(cluster, farm, "book check", 0, &["no difference"]);
}

#[test]
#[ignore = "full"]
fn extracts_fill_only_the_quota_of_their_author_also_after_a_wipe() {
    let cluster = &mut network("limits: {private: {organisation_bytes: 2097152}}\n");
    deposit_to(cluster, "Org01", 4_000);
    for month in 1..=4 {
        let mut payroll = payment("Org01", "Org01", month, "paid");
        payroll["lines"] = (0..1_000)
            .map(|number| json!({"to": format!("Org01/{number:016}"), "amount": 1}))
            .collect();
        submit(cluster, "admin", "payment", &payroll);
    }
    deposit_to(cluster, "Org03", 5);
    let warnings = |cluster: &Cluster| cluster.log(1).matches("extracts of Org01 exceed").count();
    until("the keeper has charged Org01", || warnings(cluster) == 1);
    wipe_keeper(cluster);
    until("it has done so again", || warnings(cluster) == 2);
    expect(cluster, KEEPER, "book check", 0, &[]);
    deposit_to(cluster, "Org03", 6);
    submit(cluster, "admin-Org03", "payment", &payment("Org03", "Org01", 11, "paid"));
}
