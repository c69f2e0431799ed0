//! One of four validators equivocates: it sends two different votes to all others. They continue to
//! commit, and report the equivocation. The evidence is on the ledger, where anybody can read and
//! prove it.

use std::{
    collections::BTreeSet,
    fs,
    process::{Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc::channel,
    },
    thread::{self, JoinHandle},
    time::Instant,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_integration::{
    Author, Cluster, Delivery, Line, Load, Mode, Plan, Route, Samples, binary, counted, run, until,
};
use minidlt_protocol::{
    consensus::ConsensusMessage,
    message::{ConsensusContent, Content},
    transaction::statement_of,
    types::{Hash, Height},
    vote::{Phase, SignedVote, Vote},
};
use serde_json::{Value, json};

/// The Byzantine node, which the test plays. It opens all its connections, since the node with the
/// smaller name does that.
const BYZANTINE: usize = 0;
const HONEST: [usize; 3] = [1, 2, 3];
/// Number of recorded equivocations after which the Byzantine node stops.
const LIES: usize = 3;
const REFUSED: &str = "minidlt_messages_refused_total";

/// Sends two contradicting votes to a node at each height, while `lying` is true. Ends with the
/// session.
fn lie_to(cluster: &Cluster, to: usize, lying: Arc<AtomicBool>) -> JoinHandle<()> {
    let (hand_on, heard) = channel();
    let line = Line::open(&Route::of(cluster, BYZANTINE, to), &hand_on).expect("a session");
    thread::spawn(move || {
        drop(hand_on);
        let mut last = Height::GENESIS;
        for Delivery { content, .. } in heard {
            let Content::Consensus(ConsensusContent::ConsensusMessage(ConsensusMessage::Vote(
                SignedVote { vote, .. },
            ))) = content
            else {
                continue;
            };
            if vote.height > last && lying.load(Ordering::Relaxed) {
                last = vote.height;
                for block in [Some(Hash::from_bytes([0xee; 32])), None] {
                    let lie = Vote { phase: Phase::Prevote, block, ..vote.clone() };
                    let wire = ConsensusMessage::Vote(line.route.vote(lie));
                    line.say(&Content::Consensus(ConsensusContent::ConsensusMessage(wire)));
                }
            }
        }
    })
}

fn recorded(cluster: &Cluster, node: usize) -> Value {
    cluster.get(node, "/v1/status")["evidence"].clone()
}

/// Returns the ids of the reports on the ledger: all of them, and those that had an effect.
fn reports(cluster: &Cluster, node: usize) -> (BTreeSet<String>, BTreeSet<String>) {
    let chain = cluster.chain(node);
    let content = chain.iter().flat_map(|block| block["content"].as_array().into_iter().flatten());
    let ids = content.filter(|transaction| !transaction["operation"]["evidence"].is_null());
    let all: BTreeSet<String> =
        ids.map(|transaction| transaction["id"].as_str().expect("an id").to_owned()).collect();
    let result = |id: &String| {
        cluster.get(node, &format!("/v1/transactions/{id}"))["result"]["status"] == "ok"
    };
    (all.clone(), all.into_iter().filter(result).collect())
}

#[test]
#[ignore = "full"]
fn equivocation_is_recorded_on_the_ledger_while_others_commit() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    HONEST.into_iter().for_each(|i| cluster.start_node(i));
    HONEST.into_iter().for_each(|i| cluster.wait_ready(i));
    let lying = Arc::new(AtomicBool::new(true));
    let lies: Vec<_> = HONEST.map(|to| lie_to(&cluster, to, lying.clone())).into();
    HONEST.into_iter().for_each(|i| {
        until("it is a session", || cluster.metric(i, "minidlt_peers_connected") == 3.0)
    });

    let file = cluster.directory.path().join("records.jsonl");
    fs::write(&file, (0..500).map(|i| format!("{{\"number\": {i}}}\n")).collect::<String>())
        .expect("written");
    let mut submit = Command::new(binary());
    submit
        .args(["submit", "--wait", "--node", &cluster.api(1), "--as"])
        .arg(cluster.user("trader"))
        .arg(&file);
    let load = submit.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().expect("submit starts");

    // The Byzantine node equivocates once at each height. A node ignores what it sees while it
    // reports an earlier case. So more heights are needed, which this load produces.
    let heights =
        Load::start(&cluster, Plan { per_second: 5, through: &HONEST, ..Plan::default() });

    let since = Instant::now();
    until("a lie is on the ledger", || !listed(&cluster, HONEST[0]).is_empty());
    println!("one recorded after {:?}", since.elapsed());
    for i in HONEST {
        until("the lies are on the ledger", || listed(&cluster, i).len() >= LIES);
    }
    println!("{LIES} recorded by all after {:?}", since.elapsed());
    lying.store(false, Ordering::Relaxed);
    heights.finish();
    let output = load.wait_with_output().expect("submit ends");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(
        output.status.success() && text.contains("500 committed, 0 rejected, 0 dumped"),
        "{text}"
    );
    cluster.wait_agreed();

    // A node may still be waiting for its turn to report a later case. The first entry does not
    // change any more.
    let first = &recorded(&cluster, HONEST[0])[0];
    assert_eq!(first["voter"], json!({"name": "node0", "organisation": "Org01"}));
    assert_eq!((&first["kind"], &first["round"].is_u64()), (&json!("prevote"), &true));
    let id = first["transaction"].as_str().expect("an id").to_owned();
    for i in HONEST {
        assert_eq!(recorded(&cluster, i)[0], *first, "node {i}");
        let counts = cluster.samples(i, &[REFUSED]).since(&Samples::parse("", &[]));
        assert!(
            counts.contains_key(&counted(REFUSED, "equivocation")),
            "node {i} counted it: {counts:?}"
        );
        let transaction = &cluster.get(i, &format!("/v1/transactions/{id}"));
        let statement = &transaction["transaction"]["operation"]["evidence"]["votes"]["first"];
        assert_eq!(
            (&statement["voter"], &statement["vote"]["height"]),
            (&first["voter"], &first["height"])
        );
        assert_eq!(transaction["result"], json!({"status": "ok"}));
        let author = transaction["transaction"]["author"]["name"].as_str().expect("an author");
        assert!(["node1", "node2", "node3"].contains(&author), "{author}");
        // Only one report of each equivocation has an effect. There are few others.
        let before = listed(&cluster, i);
        let (all, effective) = reports(&cluster, i);
        assert!(
            before.is_subset(&effective) && effective.is_subset(&listed(&cluster, i)),
            "{effective:?}"
        );
        println!("node {i}: {} reports of {} lies", all.len(), effective.len());
        assert!(all.len() <= HONEST.len() * effective.len(), "{all:?}, {effective:?}");
    }

    anybody_may_report_and_prove_it(&cluster, first, &id);
    byzantine_node_itself_lists_the_same(&mut cluster);
    for i in 0..4 {
        cluster.stop_and_verify(i);
    }
    lies.into_iter().for_each(|lies| lies.join().expect("the Byzantine node had no trouble"));
}

/// Returns the ids of the reports in a node's status.
fn listed(cluster: &Cluster, node: usize) -> BTreeSet<String> {
    let entries = recorded(cluster, node);
    let id = |entry: &Value| entry["transaction"].as_str().expect("an id").to_owned();
    entries.as_array().expect("a list").iter().map(id).collect()
}

fn anybody_may_report_and_prove_it(cluster: &Cluster, recorded: &Value, id: &str) {
    let node = HONEST[1];
    let known = cluster.get(node, &format!("/v1/transactions/{id}"));
    let asked = known["transaction"]["operation"].to_string();
    let json = ["--header", "content-type: application/json", "--data-binary"];
    let prepared =
        cluster.ask(node, "trader", "/v1/transactions/prepare", &[&json[..], &[&asked]].concat());
    assert_eq!(prepared.status, 200, "{prepared:?}");
    let prepared = prepared.json();
    let author = Author::of(cluster, "trader");
    let again = prepared["digest"].as_str().expect("a digest");
    let body = STANDARD.decode(prepared["body"].as_str().expect("a body")).expect("base64");
    let signature =
        STANDARD.encode(author.key.sign(&statement_of(&author.network, &body)).as_bytes());
    let signed = json!({"body": prepared["body"], "signature": signature}).to_string();
    let path = "/v1/transactions?wait=committed&timeout=30s";
    let answer = cluster.ask(node, "trader", path, &[&json[..], &[&signed]].concat());
    let reason = format!("transaction {id} has recorded it");
    assert_eq!(
        answer.json()["result"],
        json!({"status": "failed", "reason": reason}),
        "{answer:?}"
    );
    assert_eq!(answer.json()["errors"][0]["code"], "evidence-known");
    cluster.wait_agreed();

    let status = run(Command::new(binary())
        .args(["status", "--node", &cluster.api(node), "--as"])
        .arg(cluster.user("admin")));
    let height = &recorded["height"];
    let round = &recorded["round"];
    let line = format!(
        "evidence   node0@Org01 signed two prevotes at height {height}, round {round}: transaction \
         {id}"
    );
    assert!(status.lines().any(|found| found == line), "{status}");

    for (id, result) in [(id.to_owned(), "result ok"), (again.to_owned(), "result failed")] {
        let file = cluster.directory.path().join(format!("{id}.json"));
        let receipt = ["receipt", "--node", &cluster.api(node), "--out"].map(str::to_owned);
        run(Command::new(binary())
            .args(receipt)
            .arg(&file)
            .arg("--as")
            .arg(cluster.user("trader"))
            .arg(&id));
        let genesis = cluster.network().join("genesis.yaml");
        let said = run(Command::new(binary())
            .arg("verify-receipt")
            .arg(&file)
            .arg("--genesis")
            .arg(genesis));
        assert!(
            said.starts_with(&format!("ok: transaction {id}")) && said.contains(result),
            "{said}"
        );
    }
}

/// The Byzantine node's own process fetches the blocks. It then has the same list, which names
/// itself.
fn byzantine_node_itself_lists_the_same(cluster: &mut Cluster) {
    cluster.start_node(BYZANTINE);
    cluster.wait_ready(BYZANTINE);
    until("it has the others' list", || {
        let theirs = recorded(cluster, HONEST[0]);
        theirs != json!([]) && recorded(cluster, BYZANTINE) == theirs
    });
}
