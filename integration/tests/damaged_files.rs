//! No damage to one file of a stopped node destroys what could still be recovered. The node starts
//! with everything, or fetches it, or refuses and changes nothing.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use minidlt_integration::{Cluster, Mode, commands::expect, until};
use serde_json::json;

use crate::manual::type_in;

/// The only validator, which also keeps the book. Node 1 has the chain, and one of the records.
const NODE: usize = 0;
const TERMS: &str = "terms that only Org01 holds";

/// The contents of files, by their paths in the data directory.
type Files = BTreeMap<PathBuf, Vec<u8>>;

#[derive(Debug, Clone, Copy)]
enum Damage {
    FlippedBit,
    Removal,
    OlderCopy,
}

#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Everything,
    Refusal,
    /// It runs, and answers a request for what is damaged with an error.
    FailedRead,
    /// It has lost its votes, and refuses reads until it is told from where to vote.
    Abstention,
}

struct Trial {
    cluster: Cluster,
    height: u64,
    /// Requests, each with a part of its answer.
    reads: Vec<(String, &'static str)>,
    older: Files,
    sound: Files,
}

fn data(cluster: &Cluster) -> PathBuf {
    cluster.node(NODE).join("data")
}

fn read_files(root: &Path, directory: &Path, files: &mut Files) {
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            read_files(root, &path, files);
        } else if let Ok(bytes) = fs::read(&path) {
            files.insert(path.strip_prefix(root).unwrap().into(), bytes);
        }
    }
}

fn files_of(cluster: &Cluster) -> Files {
    let mut files = Files::new();
    read_files(&data(cluster), &data(cluster), &mut files);
    files
}

fn network() -> Cluster {
    let layout = json!({
        "organisations": ["Org01", "Org02"],
        "nodes": [{"organisation": "Org01"}, {"organisation": "Org02", "roles": ["peer"]}],
        "users": [
            {"name": "admin", "organisation": "Org01", "roles": ["admin", "policyinvoker", "submitter"]},
            {"name": "trader", "organisation": "Org01", "roles": ["submitter"]},
            {"name": "admin-Org02", "organisation": "Org02", "roles": ["admin", "policyinvoker"]},
        ],
    });
    let deposit = json!({
        "key": ["number"], "private": {"holders": ["Org01", "/to"]},
        "moves": [{"book": "cash", "asset": "USD", "to": "/to", "amount": "/amount"}],
    });
    let types = json!({"deposit": {"schema": {"type": "object"}, "keyed": deposit}});
    let issue = json!({"organisation": "Org01", "role": "admin"});
    let books = json!({"cash": {"decimals": 0, "keeper": "Org01", "issue": issue}});

    let mut cluster = Cluster::init_from(&layout.to_string(), 2, Mode::Bft);
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).unwrap();
        genesis.books = serde_json::from_value(books).unwrap();
    });
    cluster.start_all();
    cluster
}

fn deposit(cluster: &Cluster, row: &str) {
    type_in(cluster, &format!("printf 'number,to,amount\\n{row}\\n' > rows.csv"));
    expect(cluster, "admin", "submit rows.csv --type deposit --wait", 0, &[]);
    cluster.wait_agreed();
}

impl Trial {
    /// Each store has tables and a log, and an older copy of it has files of the same names.
    fn new() -> Self {
        let mut cluster = network();
        deposit(&cluster, "D-1,Org02,4100");
        assert_eq!(cluster.stop_node(NODE), 0);
        cluster.start_node(NODE);
        cluster.wait_ready(NODE);

        deposit(&cluster, "D-2,Org01,7000");
        let older = files_of(&cluster);
        // A backup adds tables to the ledger and its manifest.
        let flags = ["--json", r#"{"directory": "monday"}"#];
        assert_eq!(cluster.request(NODE, "admin", "/v1/admin/backup", &flags).0, 200);
        fs::remove_dir_all(data(&cluster).join("backups")).unwrap();

        type_in(&cluster, &format!("echo '{{\"n\": 1}}' > memo.json; echo {TERMS} > terms.txt"));
        let submit = "submit memo.json --private-to Org01 --attach terms.txt --wait";
        let said = expect(&cluster, "admin", submit, 0, &[]);
        let memo = &said.split_once("transaction ").unwrap().1[..64];
        deposit(&cluster, "D-3,Org01,77");

        let height = cluster.wait_agreed();
        assert_eq!(cluster.stop_node(NODE), 0);
        let reads = vec![
            ("/v1/records/deposit/D-1?private=true".into(), "4100"),
            ("/v1/records/deposit/D-2?private=true".into(), "7000"),
            ("/v1/records/deposit/D-3?private=true".into(), "77"),
            ("/v1/books/cash/balances".into(), "7077"),
            (format!("/v1/transactions/{memo}/attachments/terms.txt"), TERMS),
        ];
        Self { sound: files_of(&cluster), cluster, height, reads, older }
    }

    /// The files that RocksDB never reads are damaged together, and each other file alone.
    fn groups(&self) -> Vec<Vec<PathBuf>> {
        let is_unread = |path: &PathBuf| {
            let name = path.file_name().unwrap().to_string_lossy();
            ["LOG", "LOCK", "OPTIONS-"].iter().any(|start| name.starts_with(start))
        };
        let (unread, others): (Vec<_>, Vec<_>) = self.sound.keys().cloned().partition(is_unread);
        others.into_iter().map(|path| vec![path]).chain([unread]).collect()
    }

    /// The sound files, but for those in `group`.
    fn damaged(&self, group: &[PathBuf], damage: Damage) -> Files {
        let mut files = self.sound.clone();
        for path in group {
            let mut bytes = files.remove(path).unwrap();
            let middle = bytes.len() / 2;
            match damage {
                Damage::Removal => continue,
                Damage::FlippedBit if bytes.is_empty() => {}
                Damage::FlippedBit => bytes[middle] ^= 1,
                Damage::OlderCopy => bytes = self.older.get(path).cloned().unwrap_or(bytes),
            }
            files.insert(path.clone(), bytes);
        }
        files
    }

    fn write(&self, path: &Path, bytes: &[u8]) {
        let path = data(&self.cluster).join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }

    /// `None` while it is still catching up.
    fn outcome(&mut self, may_fail: bool) -> Option<Outcome> {
        if self.cluster.is_over(NODE) {
            return Some(Outcome::Refusal);
        }
        self.cluster.ask_health(NODE, "/readyz")?;

        for (path, part) in &self.reads {
            let (status, answer) = self.cluster.request(NODE, "admin", path, &[]);
            if may_fail && status >= 500 && self.cluster.is_ready(NODE) {
                return Some(Outcome::FailedRead);
            }
            if status == 503 && self.is_abstaining() {
                return Some(Outcome::Abstention);
            }
            if status != 200 || !answer.contains(part) {
                return None;
            }
        }
        (self.cluster.height(NODE) >= self.height).then_some(Outcome::Everything)
    }

    fn is_abstaining(&self) -> bool {
        self.cluster.request(NODE, "admin", "/v1/status", &[]).1.contains("\"abstaining\"")
    }

    /// Starts the node, reads everything, and ends it.
    fn run(&mut self, case: &str, flags: &[&str], may_fail: bool) -> Outcome {
        self.cluster.start_node_with(NODE, flags);
        let mut outcome = None;
        until(case, || {
            outcome = self.outcome(may_fail);
            outcome.is_some()
        });

        if outcome == Some(Outcome::Refusal) {
            assert!(matches!(self.cluster.exit_code(NODE), Some(1 | 2)), "{case}");
        } else {
            self.cluster.kill_node(NODE);
        }
        outcome.unwrap()
    }

    fn check(&mut self, group: &[PathBuf], damage: Damage) {
        let damaged = self.damaged(group, damage);
        if damaged == self.sound {
            return;
        }
        fs::remove_dir_all(data(&self.cluster)).unwrap();
        damaged.iter().for_each(|(path, bytes)| self.write(path, bytes));

        // A start reads neither all tables nor all keys and attachments.
        let file = &group[0];
        let is_read_late = file.extension().is_some_and(|extension| extension == "sst")
            || file.starts_with("private.keys")
            || file.starts_with("private.attachments");
        let is_older_manifest = matches!(damage, Damage::OlderCopy)
            && file.to_string_lossy().starts_with("ledger/MANIFEST");
        let case = format!("{damage:?} of {}", file.display());
        let outcome = self.run(&case, &[], is_read_late);
        println!("{case}: {outcome:?}");

        if outcome == Outcome::Abstention {
            assert!(file.to_string_lossy().starts_with("signer"), "{case}: its votes are intact");
            let flags = ["--vote-from", &(self.height + 1).to_string()];
            assert_eq!(self.run(&case, &flags, false), Outcome::Everything, "{case}");
            return;
        }

        if outcome == Outcome::Everything {
            assert!(!is_older_manifest, "{case}: it was fetched, but may have been the last copy");
            return;
        }

        // The ledger's lock is taken before anything is read.
        let store = file.components().next().unwrap();
        let of_store = |mut files: Files| {
            files.retain(|path, _| path.starts_with(store) || path.starts_with("private.keys"));
            files.retain(|path, _| !path.ends_with("in-use.lock"));
            files
        };
        if outcome == Outcome::Refusal && of_store(files_of(&self.cluster)) == of_store(damaged) {
            return;
        }

        assert!(is_read_late, "{case}: files were changed");
        self.write(file, &self.sound[file]);
        let case = format!("{case}, and the intact file again");
        assert_eq!(self.run(&case, &[], false), Outcome::Everything, "{case}");
    }
}

#[test]
#[ignore = "full"]
fn flipped_removed_or_older_file_destroys_nothing() {
    let mut trial = Trial::new();
    for group in trial.groups() {
        for damage in [Damage::FlippedBit, Damage::Removal, Damage::OlderCopy] {
            trial.check(&group, damage);
        }
    }
}
