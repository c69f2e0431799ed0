//! minidlt's own clients for other languages.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use minidlt_client::{
    Client, block_on,
    wire::{CertifiedBlock, CertifiedBlocksQuery},
};
use minidlt_integration::{
    Cluster, Load, Mode, Plan, commands::done, free_base_port, heights_of, released::unpack, root,
    run, secret_key, until,
};
use minidlt_protocol::{
    merkle,
    receipt::Receipt,
    state::{ExecutionResult, ResultLeaf},
    vote::{Certificate, CommitSignature, Phase, Vote},
};
use serde_json::{Value, json};

use crate::{rotation::replace_key, websocket::python};

/// Ends a `node --test` that hangs.
pub const TEST_TIMEOUT: &str = "--test-timeout=1200000";

/// A Python with the client from this repository.
pub fn python_client(cluster: &Cluster) -> Command {
    let mut command = Command::new(python());
    command.current_dir(cluster.directory.path());
    command.env("PYTHONPATH", root().join("node/clients/python/src"));
    command
}

/// Runs `clients/python_client.py`.
pub fn in_python(cluster: &Cluster) -> Command {
    let mut command = python_client(cluster);
    command.arg(root().join("integration/clients/python_client.py"));
    command
}

/// A Node.js for programs that use the client from this repository.
pub fn node(cluster: &Cluster) -> Command {
    let mut command = Command::new("node");
    command.current_dir(cluster.directory.path());
    command
}

/// Runs `clients/typescript_client.mjs`.
pub fn in_typescript(cluster: &Cluster) -> Command {
    let mut command = node(cluster);
    command.arg(root().join("integration/clients/typescript_client.mjs"));
    command
}

#[test]
#[ignore = "full"]
fn python_client_commits_each_record_once_while_nodes_are_killed() {
    commits_each_record_once_while_nodes_are_killed(in_python);
}

#[test]
#[ignore = "full"]
fn typescript_client_commits_each_record_once_while_nodes_are_killed() {
    commits_each_record_once_while_nodes_are_killed(in_typescript);
}

fn commits_each_record_once_while_nodes_are_killed(client: fn(&Cluster) -> Command) {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let mut submit = client(&cluster);
    submit.arg("submit").arg(cluster.user("trader")).stdin(Stdio::piped()).stdout(Stdio::piped());
    let submitting = submit.spawn().expect("it runs");
    // Node 0 is the only gateway of the user, and the one whose blocks it follows.
    for node in [0, 2, 0] {
        let before = cluster.height(1);
        until("more is committed", || cluster.height(1) > before + 1);
        cluster.kill_node(node);
        cluster.start_node(node);
        cluster.wait_ready(node);
    }
    // This closes its input, so every kill came under load.
    let output = submitting.wait_with_output().expect("it ends");
    assert!(output.status.success(), "{output:?}");
    let said: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let ids: Vec<&str> =
        said["ids"].as_array().expect("ids").iter().filter_map(Value::as_str).collect();
    let given: usize = serde_json::from_value(said["given"].clone()).expect("a count");
    assert!(given > 0);
    assert_eq!((ids.len(), ids.iter().collect::<BTreeSet<_>>().len()), (given, given));
    let chain = cluster.chain(1);
    let records = chain.iter().flat_map(|block| block["content"].as_array().expect("transactions"));
    let numbers =
        records.filter_map(|one| one["operation"]["record"]["contents"][0]["number"].as_u64());
    let mut numbers: Vec<u64> = numbers.collect();
    numbers.sort_unstable();
    assert_eq!(numbers, (0..given as u64).collect::<Vec<_>>(), "each once");
    assert!(ids.iter().step_by(997).all(|id| heights_of(&chain, id).len() == 1));
    let heights: Vec<u64> = serde_json::from_value(said["heights"].clone()).expect("heights");
    let start = said["start"].as_u64().expect("a height");
    assert_eq!(
        heights,
        (start..start + heights.len() as u64).collect::<Vec<_>>(),
        "each block once, in order"
    );
    assert!(!heights.is_empty());
}

#[test]
#[ignore = "ci"]
fn typescript_client_passes_its_own_tests_with_a_network() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    // The tests in a browser serve a web application there.
    let origin = format!("http://127.0.0.1:{}", free_base_port(1));
    (0..4).for_each(|node| cluster.configure(node, &format!("api_origins: ['{origin}']\n")));
    cluster.start_all();
    let tests = root().join("node/clients/typescript/test");
    let mut command = node(&cluster);
    command.args(["--test", TEST_TIMEOUT, "--test-concurrency=1"]);
    let files = ["network", "keyed", "agreement", "intent", "browser-network"];
    command.args(files.map(|file| tests.join(format!("{file}.test.mjs"))));
    run(command.env("TEST_USER", cluster.user("trader")).env("TEST_ORIGIN", origin));
}

#[test]
#[ignore = "full"]
fn python_client_sends_a_private_record_with_a_file() {
    let cluster = Cluster::start(4, Mode::Bft);
    let said = run(in_python(&cluster)
        .arg("private")
        .arg(cluster.user("trader"))
        .arg(cluster.user("admin-Org03")));
    let transaction =
        cluster.get(1, &format!("/v1/transactions/{}", said.trim()))["transaction"].clone();
    assert!(transaction["operation"]["private"]["root"].is_string(), "{transaction}");
}

#[test]
#[ignore = "full"]
fn python_client_attaches_files_for_all_members() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    let types = json!({"lot": {"schema": true, "keyed": {"key": ["number"]}}});
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).expect("types")
    });
    cluster.start_all();
    let said = run(in_python(&cluster)
        .arg("documents")
        .arg(cluster.user("trader"))
        .arg(cluster.user("admin-Org03")));
    assert!(said.contains("'name': 'report 1.txt'") && said.contains("'bytes': 11"), "{said}");
}

#[test]
#[ignore = "full"]
fn python_client_loads_amends_and_proves_records_with_a_key() {
    let cluster = Cluster::start(4, Mode::Bft);
    run(python_client(&cluster)
        .arg(root().join("integration/clients/keyed.py"))
        .arg(cluster.network().join("users")));
}

#[test]
#[ignore = "full"]
fn clients_clear_a_private_ring_close_a_month_and_freeze_an_account() {
    let cluster = Cluster::start(4, Mode::Bft);
    let program = root().join("integration/clients/clearing.py");
    run(python_client(&cluster).arg(program).arg(cluster.network().join("users")));
    let test = root().join("node/clients/typescript/test/clearing.test.mjs");
    run(node(&cluster)
        .args(["--test", TEST_TIMEOUT])
        .arg(test)
        .env("TEST_USER", cluster.user("trader")));
}

#[test]
#[ignore = "full"]
fn python_client_proposes_declines_and_signs() {
    let cluster = Cluster::start(4, Mode::Bft);
    let program = root().join("integration/clients/agreement.py");
    run(python_client(&cluster).arg(program).arg(cluster.network().join("users")));
}

#[test]
#[ignore = "ci"]
fn python_client_pays_and_publishes_only_what_is_stated() {
    let cluster = Cluster::start(4, Mode::Bft);
    let program = root().join("integration/clients/intent.py");
    run(python_client(&cluster).arg(program).arg(cluster.network().join("users")));
}

#[test]
#[ignore = "full"]
fn python_client_keeps_values_exactly() {
    let cluster = Cluster::start(4, Mode::Bft);
    run(in_python(&cluster).arg("values").arg(cluster.user("trader")));
}

#[test]
#[ignore = "full"]
fn python_client_calls_a_contract_with_an_object() {
    let cluster = Cluster::start(1, Mode::Bft);
    let keeper = root().join("actors/tests/support/keeper.wat");
    let said = run(in_python(&cluster)
        .arg("call")
        .arg(cluster.user("admin"))
        .arg(cluster.user("trader"))
        .arg(keeper));
    assert_eq!(said.trim(), r#"{"price":27.18,"to":"x"}"#);
}

/// Prints the hash and the results of each block. The hash is made of the bytes that the client
/// gives.
const CERTIFIED_IN_PYTHON: &str = r#"
import cbor2, hashlib, minidlt, sys
with minidlt.Ledger.open(sys.argv[1]) as ledger:
    network = bytes.fromhex(ledger.status()["network"]["id"])
    for one in ledger.certified_blocks():
        header = cbor2.dumps(one["block"]["header"])
        digest = hashlib.sha256(b"minidlt/block/v1\0" + network + len(header).to_bytes(8, "big") + header)
        print(digest.hexdigest(), sum(map(len, one["block"]["transactions"])), len(one["results"]))
"#;
const CERTIFIED_IN_TYPESCRIPT: &str = r#"
const { Ledger, toHex } = await import(process.argv[1]);
const ledger = await Ledger.open(process.argv[2]);
for await (const { block, certificate, results } of ledger.certifiedBlocks()) {
  console.log(`${toHex(certificate.block)} ${block.transactions.reduce((all, one) => all + one.length, 0)} ${results.length}`);
}
await ledger.close();
"#;

#[test]
#[ignore = "full"]
fn clients_get_certified_blocks_that_verify_without_a_node() {
    let cluster = Cluster::start(1, Mode::Bft);
    let trader = cluster.user("trader");
    let genesis = cluster.genesis();
    let keeper = root().join("actors/tests/support/keeper.wat");
    // For results other than `ok`.
    run(in_python(&cluster).arg("call").arg(cluster.user("admin")).arg(&trader).arg(keeper));
    let blocks = block_on(async {
        let client = Client::connect(&trader).await.unwrap();
        // More than a page has. The last one is waited for with its receipt, so that the block
        // after it is there, too.
        for number in 0..25 {
            let commit = client.submit(&json!({ "number": number }), None).await.unwrap();
            if number == 24 {
                client.receipt(&commit.id).await.unwrap();
            }
        }
        let page = async |from, limit| {
            client.node().certified_blocks(&CertifiedBlocksQuery { from, limit }).await
        };
        let blocks = page(0, Some(100)).await.unwrap();
        assert_eq!(page(3, Some(2)).await.unwrap(), blocks[2..4]);
        assert_eq!(page(u64::MAX, None).await.unwrap(), []);
        assert!(page(1, Some(101)).await.is_err());
        blocks
    });
    assert!(
        blocks.len() > 25
            && blocks.iter().flat_map(|one| &one.results).any(|one| *one != ExecutionResult::Ok)
    );

    let network = genesis.id();
    let registry = genesis.registry();
    let mut previous = network;
    let mut results_root = None;
    let mut expected = String::new();
    for CertifiedBlock { block, certificate, results } in &blocks {
        let header = &block.header;
        certificate.verify(&network, registry.validators_at(header.height)).unwrap();
        assert_eq!((header.previous, certificate.block), (previous, header.hash(&network)));
        assert_eq!(header.transactions_root, merkle::root(&block.leaves()));
        assert!(
            results_root.is_none_or(|root| root == header.results_root),
            "block {}",
            header.height
        );
        let transactions = block.parse(&network).unwrap();
        let count = results.len() as u64;
        let leaves =
            transactions.iter().zip(results).zip(0..).map(|((transaction, result), position)| {
                ResultLeaf { transaction: transaction.id, position, count, outcome: result.clone() }
                    .hash()
            });
        previous = certificate.block;
        results_root = Some(merkle::root(&leaves.collect::<Vec<_>>()));
        let bytes: usize = block.transactions.iter().map(|one| one.as_slice().len()).sum();
        expected += &format!("{previous} {bytes} {count}\n");
    }
    assert_eq!(
        run(python_client(&cluster).args(["-c", CERTIFIED_IN_PYTHON]).arg(&trader)),
        expected
    );
    let mut in_node = node(&cluster);
    in_node.args(["--input-type=module", "--eval", CERTIFIED_IN_TYPESCRIPT]);
    assert_eq!(
        run(in_node.arg(root().join("node/clients/typescript/dist/index.js")).arg(&trader)),
        expected
    );
}

/// Receipts of the first release and of today, and edited ones, as the program judges them, too.
#[test]
#[ignore = "full"]
fn clients_accept_sound_receipts_and_refuse_edited_ones() {
    let cluster = Cluster::start(4, Mode::Bft);
    let receipts = cluster.directory.path().join("receipts");
    let sound = receipts_in(&cluster, &receipts);
    let sound = &sound[..20];
    let mut files = sound.to_vec();
    let mut edited = Vec::new();
    for (at, file) in sound.iter().enumerate() {
        let text = fs::read_to_string(file).expect("a receipt");
        for part in 1..=3 {
            // A letter or digit becomes another one.
            let place = text.len() * part / 4 + at;
            let place = (place..)
                .find(|place| text.as_bytes()[*place].is_ascii_alphanumeric())
                .expect("a place");
            let other = if text.as_bytes()[place] == b'1' { "2" } else { "1" };
            let path = receipts.join(format!("edited-{at}-{part}"));
            fs::write(&path, format!("{}{other}{}", &text[..place], &text[place + 1..]))
                .expect("written");
            edited.push(path);
        }
    }
    files.extend(edited);
    let genesis = cluster.network().join("genesis.yaml");
    let expected: Vec<bool> = (0..files.len()).map(|at| at < sound.len()).collect();
    check_verdicts(&cluster, &genesis, &files, &expected);

    let released = unpack("252916a");
    let receipts = fs::read_dir(released.network().join("receipts")).expect("receipts");
    // In the long run, the program checks all of them in `released`, with the same code.
    let files = receipts
        .step_by(20)
        .map(|one| one.expect("a receipt").path())
        .chain([released.network().join("proof.json")]);
    let files: Vec<_> = files.collect();
    let genesis = released.network().join("genesis.yaml");
    check_verdicts(&cluster, &genesis, &files, &vec![true; files.len()]);
}

/// Submits records, and returns the files of their receipts.
fn receipts_in(cluster: &Cluster, directory: &Path) -> Vec<PathBuf> {
    let trades = cluster.first_trades(40).display().to_string();
    done(
        cluster,
        "trader",
        &["submit", "--force", "--receipts", &directory.display().to_string(), &trades],
    );
    fs::read_dir(directory).expect("a directory").map(|one| one.expect("a file").path()).collect()
}

/// Has both clients check proofs. `expected` says which hold.
fn check_verdicts(cluster: &Cluster, genesis: &Path, files: &[PathBuf], expected: &[bool]) {
    for client in [in_python, in_typescript] {
        let said = run(client(cluster).arg("verify").arg(genesis).args(files));
        let verdicts: Vec<bool> = said.lines().map(|line| line.starts_with("ok ")).collect();
        assert_eq!(verdicts, expected, "{said}");
    }
}

/// Two of four validators get other keys, so no quorum of the former ones can vote any more.
#[test]
#[ignore = "full"]
fn clients_follow_the_validators_and_refuse_receipts_by_former_ones() {
    let cluster = Cluster::start(4, Mode::Bft);
    let directory = |name: &str| cluster.directory.path().join(name);
    let before = receipts_in(&cluster, &directory("before")).swap_remove(0);
    let load = Load::start(&cluster, Plan::default());
    [0, 1].iter().for_each(|node| replace_key(&cluster, *node));
    load.finish();
    let after = receipts_in(&cluster, &directory("after")).swap_remove(0);

    let receipt =
        Receipt::from_text(&fs::read_to_string(&after).expect("a receipt")).expect("it is one");
    assert_eq!(receipt.voter_changes.len(), 2);
    let write = |name: &str, receipt: &Receipt| {
        fs::write(directory(name), receipt.to_text()).expect("written");
        directory(name)
    };
    let unchanged = write("unchanged", &Receipt { voter_changes: Vec::new(), ..receipt.clone() });
    // The same block, with votes by the keys in these files.
    let voted_by = |name: &str, keys: [&str; 3]| {
        let mut receipt = receipt.clone();
        let Certificate { height, round, block, signatures } = &mut receipt.block.certificate;
        let vote =
            Vote { phase: Phase::Precommit, height: *height, round: *round, block: Some(*block) };
        let vote = vote.statement(&receipt.network);
        let sign = |(at, key): (usize, &str)| CommitSignature {
            voter: format!("node{at}@Org0{}", at + 1).parse().expect("an identity"),
            signature: secret_key(&cluster.node(at).join(key)).sign(&vote),
        };
        *signatures = keys.into_iter().enumerate().map(sign).collect();
        write(name, &receipt)
    };
    let current = voted_by("current", ["node.key"; 3]);
    let former = voted_by("former", ["node.key.former", "node.key.former", "node.key"]);
    let genesis = cluster.network().join("genesis.yaml");
    check_verdicts(
        &cluster,
        &genesis,
        &[before, after, current, unchanged, former],
        &[true, true, true, false, false],
    );
}
