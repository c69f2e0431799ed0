//! Streams and submissions of all clients that are under way when a network halts, and is
//! recovered.

use std::{fs, process::Command};

use minidlt_integration::{
    Cluster, Foreground, Mode, PATIENCE,
    commands::{agree, done, refused},
    program, until,
};

use crate::{
    clients::{in_python, in_typescript},
    manual::type_in,
};

const HIDDEN: &[&str] = &["submit", "hidden.jsonl", "--hash", "price", "--public-only", "--wait"];
const PRIVATE: &[&str] = &["submit", "private.jsonl", "--private-to", "Org02", "--wait"];

const LOTS: &str = r#"
    echo '{"required": ["number"], "properties": {"number": {"type": "string"}, "kg": {"type": "integer"}}}' > lot.json
    printf 'schema: lot.json\nkey: [number]\n' > lot.yaml
    echo '{"number": "L-1", "kg": 1}' > lots.jsonl
"#;

const RECOVER: &str = r"
    ledger=network/node0/data/ledger
    minidlt recover create --from $ledger --genesis network/genesis.yaml --without node2@Org03 --out new.yaml
    for user in admin admin-Org02 admin-Org03; do minidlt recover sign new.yaml --as network/users/$user --from $ledger; done
    cp network/genesis.yaml old.yaml && cp new.yaml network/genesis.yaml
    for node in node0 node1; do minidlt restore network/$node --from network/$node/data/ledger; done
";

/// Starts a command whose last argument is the trader's directory.
fn start(cluster: &Cluster, mut command: Command, words: &[&str]) -> Foreground {
    command.args(words).arg(cluster.user("trader")).current_dir(cluster.directory.path());
    Foreground::start(command)
}

fn wait_for(command: &mut Foreground, part: &str) {
    if !command.saw(part) {
        command.wait_for(part, PATIENCE);
    }
}

/// Submits files with this many records while no block can be decided, and interrupts that when two
/// more of each wait.
fn interrupt(cluster: &Cluster, commands: &[&[&str]], count: u64) -> String {
    let records: String =
        (0..count).map(|number| format!("{{\"number\": {number}, \"price\": 7}}\n")).collect();
    let mut said = String::new();
    for (words, waiting) in commands.iter().zip([2, 4]) {
        fs::write(cluster.directory.path().join(words[1]), &records).expect("written");
        let mut submit = start(
            cluster,
            program(&[]),
            &[words, &["--node", &cluster.api(0), "--as"][..]].concat(),
        );
        until("they wait for a block", || {
            cluster.get(0, "/v1/status")["mempool"]["transactions"] == waiting
        });
        assert_ne!(submit.interrupt(), Some(0));
        said += &submit.seen.join("\n");
    }
    said
}

#[test]
#[ignore = "full"]
fn streams_and_submissions_cross_a_recovery() {
    let mut cluster = Cluster::init_with(3, Mode::Bft, &["--keys", "ed25519"]);
    cluster.start_all();
    type_in(&cluster, LOTS);
    agree(
        &cluster,
        0,
        &["record-type", "set", "lot", "--from", "lot.yaml"],
        "admin",
        &["admin-Org02"],
    );
    let mut clients =
        [in_python, in_typescript].map(|client| start(&cluster, client(&cluster), &["follow"]));
    let watch = |cluster: &Cluster| start(cluster, program(&[]), &["watch", "--from", "1", "--as"]);
    let old_watch = watch(&cluster);
    done(&cluster, "trader", &["submit", "lots.jsonl", "--type", "lot"]);
    clients.iter_mut().for_each(|client| wait_for(client, "revision 1."));

    // Of each file, two records are committed after the interruption, and two are not.
    cluster.wait_agreed();
    cluster.pause_node(2);
    interrupt(&cluster, &[HIDDEN, PRIVATE], 2);
    cluster.resume_node(2);
    until("they are committed", || cluster.get(0, "/v1/status")["mempool"]["transactions"] == 0);
    let last = cluster.wait_agreed();
    cluster.kill_node(2);
    interrupt(&cluster, &[HIDDEN, PRIVATE], 4);
    (0..2).for_each(|node| cluster.kill_node(node));
    type_in(&cluster, RECOVER);
    (0..2).for_each(|node| cluster.start_node(node));
    (0..2).for_each(|node| cluster.wait_ready(node));
    until("the successor decides a block", || cluster.height(0) > last);
    let recovered = format!("the network was recovered after block {last}");

    type_in(&cluster, "cp old.yaml network/genesis.yaml");
    let said = refused(&cluster, "trader", &["blocks"]);
    assert!(
        said.contains(&recovered) && said.contains("replace it with the recovery genesis"),
        "{said}"
    );
    type_in(&cluster, "cp new.yaml network/genesis.yaml");

    cluster.wait_agreed();
    cluster.pause_node(1);
    let said = interrupt(&cluster, &[HIDDEN], 4);
    cluster.resume_node(1);
    let anew = "signed before the network was recovered, and now signed again: 2 records";
    assert!(said.contains(anew), "{said}");
    assert!(
        !done(&cluster, "trader", HIDDEN).contains(anew),
        "the second interruption left them as they are"
    );
    assert!(done(&cluster, "trader", PRIVATE).contains(anew));
    done(&cluster, "trader", &["record", "set", "lot", "L-1", "kg=2"]);
    let head = cluster.wait_agreed();
    let chain = cluster.chain(0);
    let all = || chain.iter().flat_map(|block| block["content"].as_array().expect("transactions"));
    for record in ["/operation/record/contents/0/number", "/content/number"] {
        let mut numbers: Vec<u64> = all().filter_map(|one| one.pointer(record)?.as_u64()).collect();
        numbers.sort_unstable();
        assert_eq!(numbers, [0, 1, 2, 3], "each once: {record}");
    }

    let count = |command: &Foreground, part: &str| {
        command.seen.iter().filter(|line| line.contains(part)).count()
    };
    let never = format!("never will be: {recovered}");
    let refusal =
        format!("{recovered}, and the transaction was signed with the genesis file from before");
    for mut client in clients {
        [&format!("block {head}."), "revision 2."]
            .iter()
            .for_each(|part| wait_for(&mut client, part));
        let lines = |first| {
            client.seen.iter().filter(|line| line.starts_with(first)).cloned().collect::<Vec<_>>()
        };
        assert_eq!(
            lines("block "),
            (1..=head).map(|height| format!("block {height}.")).collect::<Vec<_>>()
        );
        assert_eq!(lines("revision "), ["revision 1.", "revision 2."]);
        let told = ["this stream continues", "resumed: committed in ", &never, &refusal];
        assert_eq!(told.map(|part| count(&client, part)), [2, 1, 1, 1], "{:#?}", client.seen);
    }
    for (mut watch, warnings) in [(old_watch, 1), (watch(&cluster), 0)] {
        wait_for(&mut watch, &format!("{head:>8}  "));
        let heights =
            watch.seen.iter().filter_map(|line| line.split_whitespace().next()?.parse().ok());
        assert_eq!(heights.collect::<Vec<u64>>(), (1..=head).collect::<Vec<_>>());
        let told = [&recovered, "first block after a recovery without node2@Org03"];
        assert_eq!(told.map(|part| count(&watch, part)), [warnings, 1], "{:#?}", watch.seen);
    }
    done(&cluster, "admin", &["compare", &cluster.api(0), &cluster.api(1)]);
    done(&cluster, "admin", &["membership-proof", "--out", "introduction.json"]);
}
