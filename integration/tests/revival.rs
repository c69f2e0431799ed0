//! Recovery of a network that has permanently lost too many members to decide anything. The others
//! sign a recovery genesis without them, and the chain goes on. `recovery.rs` tests that nothing
//! disappears.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Output, Stdio},
    thread::sleep,
    time::Duration,
};

use minidlt_integration::{Cluster, Load, Memory, Mode, Plan, checker, program, run, until};
use minidlt_protocol::types::RulesVersion;
use serde_json::Value;

use crate::archive::make_recovery;

const NODES: usize = 4;
/// Longer than a round.
const HALTED_FOR: Duration = Duration::from_secs(3);

struct Revival {
    cluster: Cluster,
    gone: Vec<usize>,
    left: Vec<usize>,
    receipt: PathBuf,
    /// What clients were told before.
    memory: Memory,
    /// Members and policies of the old network.
    members: Value,
    genesis: PathBuf,
    successor: PathBuf,
}

fn load(cluster: &Cluster, through: &'static [usize], clients: usize, transactions: u64) -> Memory {
    let load = Load::start(cluster, Plan { clients, per_second: 200, most: transactions, through });
    until("all is submitted, and its fate known", || load.known() >= transactions);
    load.finish()
}

fn words(of: &[&dyn AsRef<Path>]) -> Vec<String> {
    of.iter().map(|word| word.as_ref().display().to_string()).collect()
}

fn minidlt(cluster: &Cluster, of: &[&dyn AsRef<Path>]) -> Output {
    let words = words(of);
    cluster.minidlt(&words.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Runs a command that must succeed. Returns its output.
fn done(cluster: &Cluster, of: &[&dyn AsRef<Path>]) -> String {
    let output = minidlt(cluster, of);
    assert!(output.status.success(), "{:?}: {output:?}", words(of));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Runs a command that must fail. Returns its error output.
fn refused(cluster: &Cluster, of: &[&dyn AsRef<Path>]) -> String {
    let output = minidlt(cluster, of);
    assert!(!output.status.success(), "{:?}: {output:?}", words(of));
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn members(cluster: &Cluster, lists: &[&str]) -> Value {
    Value::from(lists.iter().map(|list| cluster.get(0, &format!("/v1/{list}"))).collect::<Vec<_>>())
}

const UNCHANGED: [&str; 3] = ["users", "organisations", "policies"];

/// Creates a network with some transactions, and then removes the nodes `gone` with their data and
/// keys. The keys of its members are of this kind.
fn halted(mode: Mode, keys: &str, gone: &[usize]) -> Revival {
    let mut cluster = Cluster::init_with(NODES, mode, &["--keys", keys]);
    cluster.start_all();
    let memory = load(&cluster, &[], 2, 100);
    let trader = cluster.user("trader");
    // Changes a member, so that the state differs from that at genesis.
    done(
        &cluster,
        &[
            &"user",
            &"change",
            &"trader@Org01",
            &"--roles",
            &"submitter,auditor",
            &"--as",
            &cluster.user("admin"),
        ],
    );
    cluster.wait_agreed();
    let (id, _) = memory
        .0
        .iter()
        .find(|(_, fate)| !fate.committed.is_empty())
        .expect("one that was committed");
    let receipt = cluster.directory.path().join("receipt.json");
    done(&cluster, &[&"receipt", &"--as", &trader, &"--out", &receipt, id]);
    let members = members(&cluster, &UNCHANGED);
    for node in gone {
        cluster.kill_node(*node);
        fs::remove_dir_all(cluster.node(*node)).expect("all of it");
    }

    let before = cluster.height(0);
    let file = cluster.directory.path().join("late.jsonl");
    fs::write(&file, "{\"late\": true}\n").expect("written");
    done(&cluster, &[&"submit", &"--no-wait", &"--as", &trader, &file]);
    sleep(HALTED_FOR);
    assert_eq!(cluster.height(0), before, "without them nothing is decided");
    let left: Vec<usize> = (0..NODES).filter(|node| !gone.contains(node)).collect();
    for node in &left {
        assert_eq!(cluster.stop_node(*node), 0);
    }
    let genesis = cluster.network().join("genesis.yaml");
    let successor = cluster.directory.path().join("successor.yaml");
    Revival { cluster, gone: gone.to_vec(), left, receipt, memory, members, genesis, successor }
}

impl Revival {
    fn ledger(&self, node: usize) -> PathBuf {
        self.cluster.node(node).join("data/ledger")
    }

    fn admin(&self, organisation: usize) -> PathBuf {
        self.cluster.user(&if organisation == 0 {
            "admin".to_owned()
        } else {
            format!("admin-Org0{}", organisation + 1)
        })
    }

    /// Creates a recovery genesis. Admins of the first three organisations sign it, each after
    /// comparing it with a copy of the ledger. An admin whose node is gone uses another member's
    /// copy.
    fn agree(&self) {
        let without: Vec<String> =
            self.gone.iter().map(|node| format!("node{node}@Org0{}", node + 1)).collect();
        let from = self.ledger(0);
        let without = without.join(",");
        let made = done(
            &self.cluster,
            &[
                &"recover",
                &"create",
                &"--from",
                &from,
                &"--genesis",
                &self.genesis,
                &"--without",
                &without,
                &"--out",
                &self.successor,
            ],
        );
        assert!(
            made.contains("not enough yet: ") && made.contains("policy 'organisations' is not met"),
            "{made}"
        );
        let early = refused(
            &self.cluster,
            &[&"check-config", &self.cluster.node(0), &"--genesis", &self.successor],
        );
        assert!(early.contains("policy 'organisations' is not met"), "{early}");
        for organisation in 0..3 {
            let copy = self
                .ledger(*self.left.iter().rev().find(|node| **node <= organisation).unwrap_or(&0));
            let said = done(
                &self.cluster,
                &[
                    &"recover",
                    &"sign",
                    &self.successor,
                    &"--as",
                    &self.admin(organisation),
                    &"--from",
                    &copy,
                ],
            );
            assert_eq!(
                said.contains("may take the place of the genesis file"),
                organisation == 2,
                "{said}"
            );
        }
    }

    /// Replaces the genesis file with the recovery genesis and restarts all remaining nodes with
    /// it.
    fn begin(&mut self) {
        fs::rename(&self.genesis, self.cluster.directory.path().join("before.yaml"))
            .expect("moved");
        fs::rename(&self.successor, &self.genesis).expect("moved");
        let unprepared = refused(&self.cluster, &[&"start", &self.cluster.node(0)]);
        assert!(unprepared.contains("which the genesis file's carries on"), "{unprepared}");
        assert!(
            unprepared.contains("from a backup or a snapshot, first remove signer-0.log"),
            "{unprepared}"
        );
        for node in self.left.clone() {
            let directory = self.cluster.node(node);
            let from = self.ledger(node);
            let said = done(&self.cluster, &[&"restore", &directory, &"--from", &from]);
            assert!(
                said.contains(" has the chain up to block ") && !said.contains("--vote-from"),
                "{said}"
            );
            self.cluster.start_node(node);
        }
        self.left.iter().for_each(|node| self.cluster.wait_ready(*node));
    }

    /// Checks that the network decides again, has all its members and policies, and accepts earlier
    /// receipts.
    fn carries_on(mut self, through: &'static [usize]) {
        assert_eq!(members(&self.cluster, &UNCHANGED), self.members, "with their revisions");
        let nodes = self.cluster.get(0, "/v1/nodes").to_string();
        assert_eq!(nodes.matches("suspended").count(), self.gone.len(), "{nodes}");
        let mut memory = load(&self.cluster, through, 3, 50);
        assert!(memory.count(|fate| !fate.committed.is_empty()) >= 50);
        // Users of an organisation whose node is gone are still members.
        let (status, body) = self.cluster.request(0, "admin-Org04", "/v1/status", &[]);
        assert_eq!(status, 200, "{body}");
        let status = self.cluster.get(0, "/v1/status");
        assert!(
            status["predecessor"]["height"].as_u64().is_some_and(|height| height > 0),
            "{status}"
        );
        let said = done(&self.cluster, &[&"status", &"--as", &self.cluster.user("trader")]);
        assert!(said.contains("carries on "), "{said}");

        let said =
            done(&self.cluster, &[&"verify-receipt", &self.receipt, &"--genesis", &self.genesis]);
        let network = status["predecessor"]["network"].as_str().expect("an id");
        assert!(said.starts_with("ok: transaction ") && said.contains(network), "{said}");
        self.cluster.wait_agreed();
        let chains: Vec<Vec<Value>> =
            self.left.iter().map(|node| self.cluster.chain(*node)).collect();
        memory.0.extend(self.memory.0);
        let verdict = checker::compare(&chains, &memory);
        let faults = [&verdict.lost, &verdict.duplicated, &verdict.forks, &verdict.others];
        assert!(faults.iter().all(|faults| faults.is_empty()), "{verdict:?}");
        for node in self.left.clone() {
            assert_eq!(self.cluster.stop_node(node), 0);
            run(program(&[]).arg("verify").arg(self.cluster.node(node)));
        }
    }
}

#[test]
#[ignore = "full"]
fn recovery_genesis_continues_with_three_nodes_in_full_consent() {
    let mut revival = halted(Mode::FullConsent, "ed25519", &[3]);
    revival.agree();
    revival.begin();
    revival.carries_on(&[0, 1, 2]);
}

#[test]
#[ignore = "full"]
fn recovery_genesis_continues_with_two_nodes_in_bft() {
    let mut revival = halted(Mode::Bft, "p256", &[2, 3]);
    revival.agree();
    revival.begin();
    revival.carries_on(&[0, 1]);
}

#[test]
#[ignore = "full"]
fn ledger_under_the_first_rules_recovers_and_then_adopts_the_newest() {
    let mut cluster = Cluster::start_with_first_rules(1, Mode::Bft);
    let admin = cluster.user("admin");
    let roles = "submitter,auditor";
    done(&cluster, &[&"user", &"change", &"trader@Org01", &"--roles", &roles, &"--as", &admin]);
    cluster.wait_agreed();
    cluster.kill_node(0);

    make_recovery(&cluster);
    let next = cluster.directory.path().join("next.yaml");
    fs::rename(next, cluster.network().join("genesis.yaml")).expect("it takes its place");
    let node = cluster.node(0);
    done(&cluster, &[&"restore", &node, &"--from", &node.join("data/ledger")]);
    cluster.start_all();
    assert_eq!(cluster.genesis().rules, RulesVersion::FIRST);

    let newest = RulesVersion::LATEST.get();
    done(&cluster, &[&"rules", &"adopt", &newest.to_string(), &"--as", &admin]);
    until("they are in force", || cluster.get(0, "/v1/status")["rules"]["version"] == newest);
}

/// Before an admin signs, the program compares the recovery genesis with the admin's own copy of
/// the ledger. A file that does not fit is refused.
#[test]
#[ignore = "full"]
fn recovery_genesis_that_does_not_fit_is_not_signed() {
    let revival = halted(Mode::FullConsent, "secp256k1", &[3]);
    let cluster = &revival.cluster;
    let sign = |file: &PathBuf, from: &PathBuf| {
        refused(cluster, &[&"recover", &"sign", file, &"--as", &revival.admin(1), &"--from", from])
    };
    let genesis = sign(&revival.genesis, &revival.ledger(1));
    assert!(genesis.contains("not a recovery genesis"), "{genesis}");
    revival.agree();
    let edited = cluster.directory.path().join("edited.yaml");
    let text = fs::read_to_string(&revival.successor).expect("the successor");
    let (unsigned, _) = text.split_once("\n  signatures:").expect("signatures");
    fs::write(&edited, unsigned.replacen("  - submitter\n", "", 1)).expect("written");
    let said = sign(&edited, &revival.ledger(1));
    assert!(said.contains("not the members that the state leads to"), "{said}");
    let none = sign(&revival.successor, &cluster.node(1).join("data"));
    assert!(none.contains("there is no ledger here"), "{none}");
    let mut other = Cluster::start(1, Mode::Bft);
    assert_eq!(other.stop_node(0), 0);
    let elsewhere = sign(&revival.successor, &other.node(0).join("data/ledger"));
    assert!(elsewhere.contains("network"), "{elsewhere}");
    let stranger = refused(
        cluster,
        &[
            &"recover",
            &"sign",
            &revival.successor,
            &"--as",
            &other.user("admin"),
            &"--from",
            &revival.ledger(1),
        ],
    );
    assert!(stranger.contains("the recovery genesis continues "), "{stranger}");
    let out = minidlt(
        cluster,
        &[
            &"recover",
            &"create",
            &"--from",
            &revival.ledger(0),
            &"--genesis",
            &revival.genesis,
            &"--out",
            &revival.successor,
        ],
    );
    assert_eq!(out.status.code(), Some(2), "it is not overwritten: {out:?}");
}

/// A recovery genesis is not signed if it lacks blocks that the signer has, or if its time is in
/// the future.
#[test]
#[ignore = "full"]
fn recovery_genesis_that_lacks_blocks_is_not_signed() {
    let mut cluster = Cluster::start(NODES, Mode::Bft);
    load(&cluster, &[], 2, 20);
    cluster.wait_agreed();
    assert_eq!(cluster.stop_node(0), 0);
    load(&cluster, &[1, 2, 3], 3, 20);
    (1..NODES).for_each(|node| assert_eq!(cluster.stop_node(node), 0));
    let genesis = cluster.network().join("genesis.yaml");
    let ledger = |node: usize| cluster.node(node).join("data/ledger");
    let make = |node: usize, name: &str| {
        let out = cluster.directory.path().join(name);
        done(
            &cluster,
            &[
                &"recover",
                &"create",
                &"--from",
                &ledger(node),
                &"--genesis",
                &genesis,
                &"--out",
                &out,
            ],
        );
        out
    };
    let admin = cluster.user("admin-Org02");
    let refuses_with = |node: usize, file: &PathBuf, words: &str| {
        let before = fs::read(file).expect("the successor");
        let sign: &[&dyn AsRef<Path>] =
            &[&"recover", &"sign", file, &"--as", &admin, &"--from", &ledger(node)];
        let output = minidlt(&cluster, sign);
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(1) && said.contains(words), "{words}: {output:?}");
        assert_eq!(fs::read(file).expect("the successor"), before, "it is as it was");
    };
    let refuses = |file: &PathBuf, words: &str| refuses_with(1, file, words);
    let short = make(0, "short.yaml");
    refuses(&short, "the recovery genesis would discard all blocks after ");
    let whole = make(1, "whole.yaml");
    refuses_with(0, &whole, "cannot be checked against it");
    let text = fs::read_to_string(&whole).expect("the successor");
    let created = text.lines().find(|line| line.starts_with("created: ")).expect("its time");
    let early = whole.with_file_name("early.yaml");
    fs::write(&early, text.replacen(created, &format!("{created}0"), 1)).expect("written");
    refuses(&early, "ahead of this machine's clock");

    // While one admin compares the successor, another one signs it. The lock lets the first one
    // write last.
    let turn = File::open(cluster.directory.path()).expect("the directory");
    turn.lock().expect("locked");
    let mut first = program(&[]);
    first
        .args(["recover", "sign"])
        .arg(&whole)
        .arg("--as")
        .arg(cluster.user("admin"))
        .arg("--from")
        .arg(ledger(1))
        .stdout(Stdio::piped());
    let first = first.spawn().expect("started");
    let copy = cluster.network().join("copy.yaml");
    fs::copy(&whole, &copy).expect("copied");
    done(&cluster, &[&"recover", &"sign", &copy, &"--as", &admin, &"--from", &ledger(1)]);
    fs::rename(&copy, &whole).expect("moved");
    turn.unlock().expect("unlocked");
    let said = first.wait_with_output().expect("its output").stdout;
    let said = String::from_utf8_lossy(&said);
    assert!(said.contains("signed by  admin@Org01, admin-Org02@Org02"), "{said}");

    // A second one is signed only once the user has given up the first.
    let second = make(1, "second.yaml");
    refuses(&second, "two valid ones would split the network");
    let marker = admin.join(format!("recovery-of-{}.signed", cluster.genesis().id()));
    fs::remove_file(marker).expect("the marker");
    done(&cluster, &[&"recover", &"sign", &second, &"--as", &admin, &"--from", &ledger(1)]);
}
