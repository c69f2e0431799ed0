//! A network loses two of four validators, and is recovered as the manual says. Nothing that it had
//! disappears.

use std::fs;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, done},
    until,
};
use serde_json::{Value, json};

use crate::{
    console,
    manual::{marked, type_in},
};

const RECOVERY: &str = "<!-- run by integration/tests/manual.rs: recovery -->";

const USERS: &str = r#"trader="--as network/users/trader"; admin="--as network/users/admin"
"#;

/// Prints the id of a private record.
const BEFORE: &str = r#"
    echo '{"properties": {"number": {}, "kg": {}}, "required": ["number"]}' > lot.json
    printf 'schema: lot.json\nkey: [number]\nindexes: [kg]\n' > lot.yaml
    minidlt record-type set lot --from lot.yaml --out type.json $admin
    for user in admin-Org02 admin-Org03; do minidlt endorse type.json --as network/users/$user; done
    minidlt send type.json $admin
    printf '{"number": "L-1", "kg": 500}\n{"number": "L-2", "kg": 300}\n' > lots.jsonl
    minidlt submit lots.jsonl --type lot $trader
    minidlt record set lot L-1 kg=480 $trader
    echo '{"number": "P-1", "kg": 7}' > secret.json
    minidlt submit secret.json --type lot --private-to Org02 $trader
    minidlt user change trader@Org01 --roles submitter,auditor $admin
    echo 'Invoice 17' > invoice.txt
    minidlt submit secret.json --private-to Org02 --attach invoice.txt --wait $trader | sed -n 's/^transaction //p'
"#;

/// What a node answers about the blocks up to `last`.
fn answers(cluster: &Cluster, node: usize, last: u64, private: &str) -> Vec<Value> {
    let user = ["admin", "admin-Org02"][node];
    let get = |path: &str| {
        let mut answer = cluster.ask(node, user, path, &[]);
        // A node that has lost its private records fetches them after the blocks.
        until(path, || {
            answer = cluster.ask(node, user, path, &[]);
            answer.status == 200 && !answer.body.contains(r#""partial":true"#)
        });
        answer.json()
    };
    let mut answers = vec![
        get(&format!("/v1/transactions/{private}/private")),
        get(&format!("/v1/transactions/{private}")),
        get(&format!("/v1/records/lot?where=kg:ge:400&height={last}")),
        get(&format!("/v1/records/lot/L-1?height={last}"))["content"].clone(),
        get("/v1/records/lot/L-2/history")["revisions"].clone(),
        get("/v1/transactions?where=kg:eq:300")["transactions"].clone(),
        get("/v1/users/trader@Org01/history"),
        get("/v1/blocks/0"),
    ];
    let chain = cluster.chain(node);
    for block in &chain[..last as usize] {
        answers.push(json!([block["hash"], block["previous"]]));
        for id in block["content"]
            .as_array()
            .expect("transactions")
            .iter()
            .filter_map(|one| one["id"].as_str())
        {
            answers.push(get(&format!("/v1/transactions/{id}/receipt")));
        }
    }
    assert!(answers.iter().all(|answer| !answer.is_null() && *answer != json!([])), "{answers:?}");
    answers
}

/// The second page of a list and of a search: its path, and the field that has its items.
fn second_pages(cluster: &Cluster) -> [(String, &'static str); 2] {
    [("/v1/records/lot?limit=1", "records"), ("/v1/transactions?type=lot&limit=1", "transactions")]
        .map(|(path, items)| {
            (
                format!(
                    "{path}&after={}",
                    cluster.get(0, path)["next"].as_str().expect("a second page")
                ),
                items,
            )
        })
}

#[test]
#[ignore = "full"]
fn recovered_network_answers_as_before_and_goes_on() {
    let mut cluster = Cluster::init_with(4, Mode::Bft, &["--keys", "ed25519"]);
    cluster.start_all();
    let run = |cluster: &Cluster, script: &str| type_in(cluster, &[USERS, script].concat());
    let private = run(&cluster, BEFORE).lines().last().expect("an id").to_owned();
    let last = cluster.wait_agreed();
    let before = [0, 1].map(|node| answers(&cluster, node, last, &private));
    let pages = second_pages(&cluster);
    let read_on = |cluster: &Cluster| {
        pages.each_ref().map(|(path, items)| cluster.get(0, path)[items][0].clone())
    };
    let second = read_on(&cluster);
    assert!(second.iter().all(Value::is_object), "{second:?}");
    let public = cluster.get(0, "/v1/blocks/1")["content"][0]["id"].clone();
    let export = format!("minidlt export records --private --to {last} $trader --out");
    run(&cluster, &format!("{export} before.jsonl"));
    for node in 0..4 {
        cluster.kill_node(node);
    }
    [2, 3]
        .iter()
        .for_each(|node| fs::remove_dir_all(cluster.node(*node).join("data")).expect("removed"));

    type_in(&cluster, &marked("node/docs/operate/recovery-genesis.md", RECOVERY, &[]));
    [0, 1].iter().for_each(|node| cluster.start_node(*node));
    [0, 1].iter().for_each(|node| cluster.wait_ready(*node));
    until("the successor decides a block by itself", || cluster.height(0) > last);
    let recovery = &cluster.get(0, "/v1/status")["recoveries"][0];
    assert_eq!(
        (&recovery["height"], recovery["without"].as_array().map(Vec::len)),
        (&json!(last), Some(2))
    );
    assert_eq!(&cluster.get(0, &format!("/v1/blocks/{}", last + 1))["recovery"], recovery);
    assert_eq!(answers(&cluster, 0, last, &private), before[0]);
    assert_eq!(read_on(&cluster), second, "cursors go on");
    minidlt_integration::run(
        console::tests(&cluster, &["recovery"], "trader").env("TEST_PRIVATE", &private),
    );
    let sent =
        cluster.get(0, &format!("/v1/transactions/{}/receipt", public.as_str().expect("an id")));
    let sent = STANDARD.decode(sent["transaction"].as_str().expect("base64")).expect("base64");
    assert_eq!(
        cluster.post(0, "admin", "", "application/cbor", &sent).json()["status"],
        "committed"
    );
    run(&cluster, &format!("{export} after.jsonl; cmp before.jsonl after.jsonl"));

    // A node with nothing but its vote log fetches the old blocks, and its private records.
    assert_eq!(cluster.stop_node(1), 0);
    cluster.lose_private_records(1);
    fs::remove_dir_all(cluster.node(1).join("data/ledger")).expect("removed");
    cluster.start_node(1);
    cluster.wait_ready(1);
    let without_certificates = |mut answers: Vec<Value>| {
        answers.retain(|answer| answer.get("minidlt_receipt").is_none());
        answers
    };
    assert_eq!(
        without_certificates(answers(&cluster, 1, last, &private)),
        without_certificates(before[1].clone())
    );

    let printed = run(
        &cluster,
        &format!(
            "minidlt record set lot L-1 kg=470 --public-only $trader
            minidlt record set lot P-1 kg=8 --private-to Org02 $trader
            minidlt record history lot P-1 --private-to Org02 $trader
            minidlt record proof lot L-1 --out lot.proof $trader
            minidlt receipt {private} --disclose kg --out old.proof $trader
            for proof in lot old; do minidlt verify-receipt $proof.proof --genesis network/genesis.yaml; done"
        ),
    );
    assert!(
        printed.contains("kg 7 → 8") && printed.contains("ok: revision 3 of lot L-1@Org01"),
        "{printed}"
    );
    agree(&cluster, 0, &["private", "purge", &private], "admin", &["admin-Org02"]);
    for (node, user) in [(0, "admin"), (1, "admin-Org02")] {
        until("it is destroyed", || {
            cluster.request(node, user, &format!("/v1/transactions/{private}/private"), &[]).0
                != 200
        });
    }

    // A lost node comes back.
    cluster.start_node_with(3, &["--vote-from", "1"]);
    let ca = cluster.network().join("ca.crt").display().to_string();
    let through = ["--node", &cluster.api(0), "--ca", &ca];
    let file = cluster.directory.path().join("resume.json").display().to_string();
    done(
        &cluster,
        "admin-Org04",
        &[&["node", "resume", "node3@Org04", "--out", &file], &through[..]].concat(),
    );
    ["admin", "admin-Org02"]
        .iter()
        .for_each(|admin| drop(done(&cluster, admin, &["endorse", &file])));
    done(&cluster, "admin-Org04", &[&["send", &file], &through[..]].concat());
    // Three validators decide nothing without it.
    run(
        &cluster,
        "for kg in 1 2 3; do minidlt record set lot L-1 kg=$kg --public-only $trader; done",
    );
    cluster.wait_agreed();
    [0, 1, 3].iter().for_each(|node| drop(cluster.stop_and_verify(*node)));
}
