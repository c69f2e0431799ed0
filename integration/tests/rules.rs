//! Versions of the rules. A new network begins with the newest. In an older one, members agree on
//! it, it comes in force on all nodes, and blocks are judged by it.

use std::{fs, io::Write as _, time::Instant};

use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, done, expect, minidlt},
    peer::{Credentials, PeerSigner, closed, tls},
    program, run, until,
};
use minidlt_protocol::{
    draft::Draft, genesis::Genesis, limits::PROPOSAL_LIFETIME_MILLIS, types::RulesVersion,
};
use serde_json::{Value, json};

const NODES: usize = 4;
const LATEST: RulesVersion = RulesVersion::LATEST;
const UNKNOWN: RulesVersion = RulesVersion::new(LATEST.get() + 1);

fn rules(cluster: &Cluster, node: usize) -> Value {
    cluster.get(node, "/v1/status")["rules"].clone()
}

/// Proposes a change as the first admin, and signs the proposal as two others at their own nodes.
fn agree_by_proposal(cluster: &Cluster, command: &[&str]) {
    done(cluster, "admin", &[command, &["--propose"]].concat());
    for (node, endorser) in (1..).zip(["admin-Org02", "admin-Org03"]) {
        let id =
            || cluster.get(node, "/v1/proposals")["proposals"][0]["id"].as_str().map(str::to_owned);
        until("the proposal has come", || id().is_some());
        done(cluster, endorser, &["proposals", "sign", &id().expect("it waits")]);
    }
}

#[test]
#[ignore = "full"]
fn new_network_begins_with_the_newest_rules_unless_older_ones_are_asked_for() {
    let directory = tempfile::tempdir().expect("a directory");
    let command = |line: &str| {
        let mut command = program(&[]);
        command.args(line.split(' ')).current_dir(directory.path());
        command
    };
    let file = "organisations: [Alpha]\nnodes: [{organisation: Alpha}]\n";
    fs::write(directory.path().join("network.yaml"), file).expect("written");
    let founding = "init --network network.yaml --organisation Alpha";
    let genesis = "genesis --network network.yaml network/Alpha.yaml";
    let network = directory.path().join("network");
    let rules_of = |lines: &[&str]| {
        lines.iter().for_each(|line| drop(run(&mut command(&format!("{line} --dir network")))));
        let text = fs::read_to_string(network.join("genesis.yaml")).expect("a genesis");
        fs::remove_dir_all(&network).expect("removed");
        yaml_serde::from_str::<Genesis>(&text).expect("a genesis").rules
    };
    for line in ["init --nodes 1", "init --network network.yaml"] {
        assert_eq!(rules_of(&[line]), LATEST, "{line}");
        assert_eq!(rules_of(&[&format!("{line} --keys p256")]), LATEST, "{line}");
        assert_eq!(rules_of(&[&format!("{line} --rules 6")]), RulesVersion::SIXTH, "{line}");
    }
    assert_eq!(rules_of(&[founding, genesis]), LATEST);
    assert_eq!(rules_of(&[founding, &format!("{genesis} --rules 6")]), RulesVersion::SIXTH);

    let refusals = [
        ("init --rules 0", "before version 6 of the rules"),
        ("init --rules 5", "before version 6 of the rules"),
        ("init --rules 99", "is the newest"),
        (&format!("{founding} --rules 6"), "each passes it to minidlt genesis"),
    ];
    for (line, cause) in refusals {
        let refused = command(&format!("{line} --dir network")).output().expect("it runs");
        let said = String::from_utf8_lossy(&refused.stderr);
        assert!(
            refused.status.code() == Some(2) && said.contains(cause) && !network.exists(),
            "{line}: {said}"
        );
    }
}

/// A script need not know with which version its network began.
#[test]
#[ignore = "full"]
fn rules_in_force_can_be_adopted_in_every_way() {
    let cluster = Cluster::start(NODES, Mode::Bft);
    let adopt = ["rules", "adopt", "6"];
    let endorsers = ["admin-Org02", "admin-Org03"];
    let said = done(&cluster, "admin", &adopt);
    assert!(said.ends_with("of the rules is in force already: this changes nothing\n"), "{said}");
    // The second time, the ledger has a consent already.
    for _ in 0..2 {
        agree(&cluster, 0, &adopt, "admin", &endorsers);
    }
    let height = cluster.wait_agreed();
    agree_by_proposal(&cluster, &adopt);
    until("it is committed", || cluster.height(0) > height);
    let rules = rules(&cluster, 0);
    assert_eq!((&rules["version"], &rules["agreed"]), (&json!(LATEST), &json!([])));
}

#[test]
#[ignore = "full"]
fn members_agree_on_newer_rules_and_blocks_follow_them() {
    let mut cluster = Cluster::init_with_first_rules(NODES, Mode::Bft);
    cluster.start_all();
    let all_know = |node| {
        rules(&cluster, node)
            == json!({
                "version": 1,
                "retired": true,
                "known": LATEST,
                "agreed": [],
                "waits_for": [],
                "left_behind": [],
            })
    };
    (0..NODES).for_each(|node| until("all programs know the rules", || all_know(node)));
    let said = done(&cluster, "trader", &["status"]);
    let line = format!(
        "rules      version 1; version {LATEST} is available: minidlt rules adopt {LATEST} --propose\n"
    );
    assert!(said.contains(&line), "{said}");
    let (code, said) = minidlt(&cluster, "admin", &["rules", "adopt", &UNKNOWN.to_string()]);
    assert_eq!(
        (code, said.contains("version 1 of the rules is in force, and this node supports")),
        (2, true),
        "{said}"
    );

    // By the first version, this bound would not be exact.
    let file = |name: &str, content: Value| {
        let path = cluster.directory.path().join(name);
        fs::write(&path, content.to_string()).expect("written");
        path.display().to_string()
    };
    let schema = file(
        "account.json",
        json!({"properties": {"account": {"maximum": 9_007_199_254_740_993_u64}}}),
    );
    let set = ["record-type", "set", "account", "--schema", &schema];
    let (code, said) = minidlt(&cluster, "admin", &set);
    assert_eq!((code, said.contains("numbers are not compared exactly")), (1, true), "{said}");
    assert!(
        said.contains("the schema: /properties/account/maximum is 9007199254740993: from "),
        "{said}"
    );

    let record = file("record.json", json!({"account": 1}));
    let (code, said) = minidlt(&cluster, "trader", &["submit", "--wait", &record]);
    let remedy = format!("minidlt rules adopt {LATEST} --propose");
    assert_eq!((code, said.contains(&remedy)), (1, true), "{said}");

    // It need not be the newest version.
    let endorsers = ["admin-Org02", "admin-Org03"];
    let agreed = agree(&cluster, 0, &["rules", "adopt", "6"], "admin", &endorsers);
    (0..NODES)
        .for_each(|node| until("the rules are in force", || rules(&cluster, node)["version"] == 6));
    agree(&cluster, 0, &set, "admin", &endorsers);
    let submit = |account: u64| {
        let record = file("record.json", json!({ "account": account }));
        minidlt(&cluster, "trader", &["submit", "--type", "account", "--wait", &record])
    };
    let (code, said) = submit(9_007_199_254_740_993);
    assert_eq!(code, 0, "{said}");
    let (code, said) = submit(9_007_199_254_740_994);
    assert_eq!(
        (code, said.contains("must be <=9007199254740993, but got 9007199254740994")),
        (2, true),
        "{said}"
    );

    cluster.wait_agreed();
    let chain = cluster.chain(0);
    // If a slow machine loses the first round after the agreement, that block still follows the old
    // rules.
    let first =
        chain.iter().position(|block| block["rules"] == 6).expect("a block by the new rules");
    let (old, new) = chain.split_at(first);
    assert!(old.iter().all(|block| block["rules"].is_null()), "agreed in block {agreed}: {old:?}");
    assert!(new[0]["height"].as_u64() > Some(agreed), "agreed in block {agreed}: {new:?}");
    assert!(new.iter().all(|block| block["rules"] == 6), "all programs knew the rules: {new:?}");
    assert!(cluster.log(0).contains("version 6 of the rules is in force"));
    // A node that starts anew reads the version from its ledger, and every block is judged by its
    // own.
    cluster.stop_and_verify(3);
    cluster.start_node(3);
    cluster.wait_ready(3);
    assert_eq!(rules(&cluster, 3)["version"], 6);
}

#[test]
#[ignore = "full"]
fn newer_rules_wait_for_a_validator_that_has_not_said_that_it_knows_them() {
    let mut cluster = Cluster::init_with_first_rules(NODES, Mode::Bft);
    (0..3).for_each(|node| cluster.start_node(node));
    (0..3).for_each(|node| cluster.wait_ready(node));
    agree_by_proposal(&cluster, &["rules", "adopt", &LATEST.to_string()]);
    until("the members have agreed", || rules(&cluster, 0)["agreed"] != json!([]));

    // A later block still follows the old rules.
    let change = ["user", "change", "trader@Org01", "--roles", "submitter,auditor"];
    done(&cluster, "admin", &change);
    let waiting = json!({"version": 1, "retired": true, "known": LATEST,
        "agreed": [{"version": LATEST, "from": 0}],
        "waits_for": [{"name": "node3", "organisation": "Org04"}], "left_behind": []});
    assert_eq!(rules(&cluster, 0), waiting);
    let said = done(&cluster, "trader", &["status"]);
    let line =
        format!("rules      version 1; version {LATEST} is agreed on; it waits for node3@Org04\n");
    assert!(said.contains(&line), "{said}");

    let record = cluster.directory.path().join("record.json");
    fs::write(&record, "{}").expect("written");
    let (code, said) = minidlt(&cluster, "trader", &["submit", &record.display().to_string()]);
    assert!(code == 1 && said.contains("it is agreed, so try again"), "{said}");

    cluster.start_node(3);
    cluster.wait_ready(3);
    // Nothing is submitted any more.
    (0..NODES).for_each(|node| {
        until("the rules are in force", || rules(&cluster, node)["version"] == LATEST.get())
    });
}

#[test]
#[ignore = "full"]
fn file_that_is_signed_offline_lives_as_long_as_a_proposal() {
    let cluster = Cluster::init(1, Mode::Bft);
    let directory = cluster.directory.path();
    fs::write(directory.join("sale.json"), json!({"price": 27}).to_string()).expect("written");
    expect(&cluster, "trader", "submit sale.json --public-only --out signed.json", 0, &[]);

    let text = fs::read_to_string(directory.join("signed.json")).expect("it was written");
    let body = Draft::from_text(&text, &cluster.genesis().id()).expect("a draft").body;
    assert_eq!(body.expires, body.created.plus_millis(PROPOSAL_LIFETIME_MILLIS));
}

#[test]
#[ignore = "full"]
fn node_stops_when_most_ledgers_have_rules_that_it_does_not_know() {
    const OLD: usize = 3;
    let mut cluster = Cluster::init(NODES, Mode::Bft);
    cluster.start_node(OLD);
    cluster.wait_answers(OLD);
    let say = |cluster: &Cluster, node: usize| {
        let network = cluster.genesis().id();
        let mut stream = tls(cluster.peers_port(OLD), &Credentials::of(&cluster.node(node)));
        let alive = PeerSigner::of(cluster, node, OLD).alive_under(UNKNOWN, &stream, &network);
        stream.write_all(&alive).expect("it listens");
        closed(stream, Instant::now());
    };
    say(&cluster, 0);
    assert_eq!(cluster.get(OLD, "/v1/status")["height"], 0, "one of four could be lying");
    say(&cluster, 1);
    assert_eq!(cluster.exit_code(OLD), Some(2), "starting it again would not help");
    let expected = format!("install minidlt {} or later", UNKNOWN.release());
    let log = cluster.log(OLD);
    assert!(log.lines().last().is_some_and(|line| line.contains(&expected)), "{log}");
}
