//! Hosted members: Farm and Dairy have no node, and share the host Org01. Org02 buys from them, and
//! Org03 keeps a book.

mod access;
mod isolation;

use std::fs;

use minidlt_integration::{
    Cluster, Foreground, Mode,
    commands::{agree, done, expect, minidlt},
    free_base_port, program, root, run, until,
};
use serde_json::{Value, json};

use crate::private::is_somewhere;

const FARM: &str = "../../Farm/users/admin-Farm";
const DAIRY: &str = "../../Dairy/users/admin-Dairy";
/// Is in Farm's private contents, and in no request.
const SECRET: &str = "MARKED";

fn network() -> Cluster {
    let mut cluster = Cluster::init(3, Mode::Bft);
    let invoice =
        json!({"key": ["number"], "common": true, "private": {"holders": ["/seller", "/buyer"]}});
    let lot = json!({
        "key": ["number"], "fixed": ["kg"], "private": {"holders": ["/seller", "Org03"]},
        "moves": [{"book": "stock", "to": "/seller", "amount": "/kg"}],
    });
    let types = json!({
        "invoice": {
            "schema": {"type": "object"},
            "keyed": invoice,
            "indexes": ["note"],
            "tally": true,
        },
        "lot": {"schema": {"type": "object"}, "keyed": lot},
        "order": {
            "schema": {"type": "object"},
            "keyed": invoice,
            "policy": {"organisation_in": "/buyer", "role": "admin"},
        },
    });
    cluster.change_genesis(|genesis| {
        genesis.books = serde_json::from_value(
            json!({"stock": {"decimals": 0, "keeper": "Org03", "assets": "lot"}}),
        )
        .expect("books");
        genesis.record_types = serde_json::from_value(types).expect("types");
    });
    cluster
        .configure(0, &format!("sign_in: {{address: '127.0.0.1:{}'}}\n", cluster.api_port(0) + 6));
    cluster.start_all();
    let policy =
        ["policy", "set", "hosted-members", r#"{"organisation": "Org01", "role": "admin"}"#];
    agree(&cluster, 0, &policy, "admin", &["admin-Org02"]);
    for name in ["Farm", "Dairy"] {
        ask_host(&cluster, name, name, 0, "");
        expect(
            &cluster,
            "admin",
            &format!("organisation admit {name}/request.json"),
            0,
            &["without a vote, hosted by Org01"],
        );
    }
    cluster.wait_agreed();
    cluster
}

fn offline(cluster: &Cluster, line: &str) -> String {
    run(program(&[]).args(line.split_whitespace()).current_dir(&cluster.directory))
}

/// Writes a request to the organisation of a node, which issues the admin's certificate.
fn ask_host(cluster: &Cluster, name: &str, dir: &str, node: usize, flags: &str) {
    let host = format!("Org0{}", node + 1);
    let url = cluster.api(node);
    offline(
        cluster,
        &format!(
            "join network/genesis.yaml --organisation {name} --dir {dir} --hosted-by {host} --node \
             {url} {flags}"
        ),
    );
    offline(cluster, &format!("renew {dir}/users/admin-{name} --ca network/organisations/{host}"));
}

#[track_caller]
fn submit(cluster: &Cluster, user: &str, record: Value, flags: &str) -> String {
    fs::write(cluster.directory.path().join("row.json"), record.to_string()).expect("written");
    expect(cluster, user, &format!("submit row.json {flags}"), 0, &[])
}

pub fn eventually(cluster: &Cluster, user: &str, line: &str, part: &str) -> String {
    let mut said = String::new();
    until(&format!("{line} says {part}"), || {
        let (code, now) = minidlt(cluster, user, &line.split(' ').collect::<Vec<_>>());
        if now != said {
            println!("{now}");
        }
        said = now;
        code == 0 && said.contains(part)
    });
    said
}

/// Gives Farm an invoice with a file, a record that only it holds, and a balance.
fn trade(cluster: &Cluster) {
    fs::write(cluster.directory.path().join("terms.txt"), SECRET).expect("written");
    let invoice = json!({"number": "INV-1", "seller": "Farm", "buyer": "Org02", "note": SECRET});
    submit(cluster, FARM, invoice, "--type invoice --attach terms.txt --wait");
    submit(
        cluster,
        FARM,
        json!({"number": "MARKED-2", "seller": "Farm", "buyer": "Farm"}),
        "--type invoice --wait",
    );
    submit(
        cluster,
        FARM,
        json!({"number": "MARKED-3", "seller": "Farm", "kg": 480}),
        "--type lot --wait",
    );
    has_its_records(cluster, FARM);
}

fn has_its_records(cluster: &Cluster, user: &str) {
    eventually(cluster, user, "record list invoice --where note:eq:MARKED", "INV-1");
    eventually(cluster, user, "record list invoice", "MARKED-2");
    eventually(cluster, user, "balance list stock", "480");
}

#[test]
#[ignore = "full"]
fn hosted_member_moves_to_another_host_and_to_its_own_node() {
    let cluster = &network();
    trade(cluster);
    expect(
        cluster,
        "admin-Org02",
        "organisation list",
        0,
        &["Farm  active  hosted by Org01  no vote"],
    );
    expect(cluster, FARM, "user enrol clerk@Farm --new Farm/users/clerk --roles submitter", 0, &[]);
    offline(cluster, "renew Farm/users/clerk --ca network/organisations/Org01");
    has_its_records(cluster, "../../Farm/users/clerk");

    // Neither another key nor a host that has not agreed will do.
    ask_host(cluster, "Farm", "thief", 0, "--recovery-key Dairy/recovery.key");
    expect(
        cluster,
        "admin",
        "organisation admit thief/request.json",
        1,
        &["not the recovery key that Farm saved"],
    );
    ask_host(cluster, "Farm", "second", 1, "--recovery-key Farm/recovery.key");
    expect(
        cluster,
        "admin",
        "organisation admit second/request.json",
        1,
        &["only members of Org02"],
    );

    expect(
        cluster,
        "admin-Org02",
        "organisation admit second/request.json",
        0,
        &["organisation Farm moved"],
    );
    let moved = "../../second/users/admin-Farm";
    has_its_records(cluster, moved);
    expect(cluster, moved, "user list", 0, &["clerk@Farm  suspended"]);
    expect(cluster, moved, "record set invoice INV-1 paid=AFTERWARDS", 0, &[]);
    assert!(
        !expect(cluster, "admin-Org02", "record list invoice", 0, &["AFTERWARDS"])
            .contains("MARKED-2")
    );
    cluster.wait_agreed();
    until("the old host's certificate is refused", || {
        cluster.request(1, FARM, "/v1/me", &[]).0 == 403
    });

    ask_host(cluster, "Farm", "back", 0, "--recovery-key Farm/recovery.key");
    expect(
        cluster,
        "admin",
        "organisation admit back/request.json",
        1,
        &["not the recovery key that Farm saved"],
    );
    assert!(
        done(cluster, moved, &["sql", "--private", "SELECT * FROM invoice_private"])
            .contains("MARKED-2")
    );

    let port = free_base_port(1);
    offline(
        cluster,
        &format!(
            "join network/genesis.yaml --organisation Farm --dir own --host 127.0.0.1 --base-port \
             {port} --recovery-key second/recovery.key"
        ),
    );
    expect(
        cluster,
        "admin-Org03",
        "organisation admit own/request.json",
        0,
        &["organisation Farm moved"],
    );
    let mut start = program(&[]);
    start.args(["start", "own/node0"]).current_dir(&cluster.directory);
    let _node = Foreground::start(start);
    let own = "../../own/users/admin-Farm";
    has_its_records(cluster, own);
    eventually(cluster, own, "record list invoice", "AFTERWARDS");
    submit(
        cluster,
        own,
        json!({"number": "MARKED-4", "seller": "Farm", "kg": 20}),
        "--type lot --wait",
    );
    expect(cluster, own, "book check stock", 0, &["in 2 decisions of Org03: no difference"]);
    assert!(
        !is_somewhere(&cluster.node(0), SECRET.as_bytes()),
        "contents are encrypted, and not logged"
    );

    // Two of the three voters remove a member, whose own node still serves it.
    agree(cluster, 0, &["organisation", "remove", "Org03"], "admin", &["admin-Org02"]);
    eventually(cluster, "admin-Org03", "organisation list", "Org03  revoked");
    expect(cluster, "admin-Org03", "record list lot", 0, &["MARKED-3"]);
    expect(cluster, "admin-Org03", "balance list stock", 0, &["480"]);
    assert_ne!(minidlt(cluster, "admin-Org03", &["status", "--node", &cluster.api(0)]).0, 0);
}

#[test]
#[ignore = "full"]
fn programs_act_for_a_hosted_member() {
    let cluster = &network();
    let python = "import minidlt, sys
with minidlt.Ledger.open(sys.argv[1]) as ledger:
    ledger.records('invoice').load([{'number': 'PY', 'seller': 'Farm', 'buyer': 'Dairy'}])
    print(ledger.records('invoice').get('PY'))";
    let mut command = std::process::Command::new(
        std::env::var("TEST_PYTHON").expect("integration/test.sh sets it"),
    );
    command.env("PYTHONPATH", root().join("node/clients/python/src"));
    assert!(run(command.args(["-c", python]).arg(cluster.user(FARM))).contains("Dairy"));
    let script = "const ledger = await (await import('minidlt')).Ledger.open(process.argv[1]);
await ledger.records('invoice').load([{ number: 'TS', seller: 'Dairy', buyer: 'Org02' }]);
console.log((await ledger.records('invoice').get('PY')).content);
await ledger.close();";
    let mut command = std::process::Command::new("node");
    command.args(["--input-type=module", "--eval", script]).arg(cluster.user(DAIRY));
    assert!(run(command.current_dir(root().join("node/console"))).contains("Farm"));
    eventually(cluster, "admin-Org02", "record list invoice", "TS");
}

#[test]
#[ignore = "full"]
fn admission_certifies_only_the_key_that_the_member_asked_for() {
    let cluster = Cluster::start(1, Mode::Bft);
    let file = |name: &str| cluster.directory.path().join(name);
    let url = cluster.api(0);
    for dir in ["Farm", "thief"] {
        let join = "join network/genesis.yaml --organisation Farm --hosted-by Org01";
        offline(&cluster, &format!("{join} --dir {dir} --node {url}"));
    }
    let admit = "organisation admit Farm/request.json --issuer network/organisations/Org01";

    let genuine = fs::read(file("Farm/request.csr")).expect("a certificate request");
    fs::copy(file("thief/request.csr"), file("Farm/request.csr")).expect("copied");
    expect(&cluster, "admin", admit, 2, &["is not signed by the admin"]);
    assert!(!expect(&cluster, "admin", "organisation list", 0, &[]).contains("Farm"));

    fs::write(file("Farm/request.csr"), genuine).expect("written");
    expect(&cluster, "admin", admit, 0, &["issued: Farm/admin-Farm@Farm.crt"]);
    offline(&cluster, "renew Farm/users/admin-Farm --issued Farm/admin-Farm@Farm.crt");
    expect(&cluster, FARM, "organisation list", 0, &["Farm"]);
}
