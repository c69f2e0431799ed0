//! Networks as earlier releases left them on disk (`data/released/`).

use std::{env, fs, path::PathBuf, process::Command};

use minidlt_protocol::types::{Hash, RulesVersion};
use serde_json::{Value, json};

use crate::{
    Answer, Author, CBOR, Cluster, alone, binary,
    commands::{done, minidlt},
    contracts::{BUILT_VARIABLE, built},
    now,
    process::PROGRAM_VARIABLE,
    program, root, run, until,
};

/// The commit of the previous release, whose programs today's must work with.
pub const PREVIOUS: &str = "e945dafb";

/// All have four nodes, one for each organisation.
pub const NODES: usize = 4;
/// The genesis contains the nodes' ports, so they cannot be changed.
const BASE_PORT: u16 = 7401;

/// The variable that tells a test's second process which release it has.
const CHOSEN: &str = "TEST_RELEASE";

pub fn directory() -> PathBuf {
    root().join("integration/data/released")
}

/// The commits of all releases.
pub fn commits() -> Vec<String> {
    let names = fs::read_dir(directory())
        .expect("the releases")
        .map(|entry| entry.expect("an entry").file_name());
    let mut commits: Vec<String> =
        names.filter_map(|name| Some(name.to_str()?.strip_suffix(".tar.gz")?.to_owned())).collect();
    commits.sort();
    assert!(!commits.is_empty());
    commits
}

/// Unpacks the network of a release, without starting it. Its ports must be free: see
/// [`crate::alone`].
pub fn unpack(commit: &str) -> Cluster {
    Cluster::unpack(&directory().join(format!("{commit}.tar.gz")), NODES, BASE_PORT)
}

/// The commit whose network this process tests, within [`with_each`].
pub fn chosen() -> Option<String> {
    env::var(CHOSEN).ok()
}

/// Runs the test with this `name` on the network of each release.
pub fn with_each(commits: &[String], name: &str, test: impl FnOnce(Cluster) + Send) {
    with_saved(commits, unpack, name, test);
}

/// Runs the test with this `name` on each saved network, two days after that was made. Its
/// proposals, terms and certificates all end some day, so the test starts itself again under a
/// shifted clock, which nodes and commands inherit.
pub fn with_saved(
    networks: &[String],
    unpack: fn(&str) -> Cluster,
    name: &str,
    test: impl FnOnce(Cluster) + Send,
) {
    const TWO_DAYS_MILLIS: u64 = 48 * 3_600_000;
    if let Some(network) = chosen() {
        return alone(|| test(unpack(&network)));
    }

    for network in networks {
        let then = unpack(network).genesis().created.plus_millis(TWO_DAYS_MILLIS);
        let seconds = (then.millis().cast_signed() - now().millis().cast_signed()) / 1_000;
        let mut again = Command::new("faketime");
        again.args(["-m", "-f", &format!("{seconds:+}")]).env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
        again.arg(env::current_exe().expect("this program")).args([
            "--exact",
            name,
            "--nocapture",
            "--include-ignored",
        ]);
        let said = run(again
            .env(CHOSEN, network)
            .env(BUILT_VARIABLE, built())
            .env(PROGRAM_VARIABLE, binary()));
        assert!(said.contains(" 1 passed"), "no test is called {name}: {said}");
        println!("network {network}: {said}");
    }
}

/// Returns a saved output of the release.
pub fn expected(cluster: &Cluster, what: &str) -> String {
    fs::read_to_string(cluster.network().join(format!("expected.{what}")))
        .expect("the archive has it")
}

/// Has the release's CAs issue new certificates for all members.
pub fn renew_certificates(cluster: &Cluster) {
    let nodes = cluster
        .genesis()
        .nodes
        .into_iter()
        .enumerate()
        .map(|(i, node)| (cluster.node(i), node.organisation.to_string()));
    let users = fs::read_dir(cluster.network().join("users"))
        .expect("users")
        .map(|entry| entry.expect("a user").path());
    // That certificate must stay the revoked one.
    let users = users.filter(|user| !user.ends_with("revoked")).map(|user| {
        let file = fs::read_to_string(user.join("user.yaml")).expect("a user's file");
        let file: Value = yaml_serde::from_str(&file).expect("YAML");
        (user, file["identity"]["organisation"].as_str().expect("an organisation").to_owned())
    });
    for (member, organisation) in nodes.chain(users) {
        let authority: PathBuf = cluster.network().join(format!("organisations/{organisation}"));
        run(program(&[])
            .envs(cluster.passphrase_variable())
            .arg("renew")
            .arg(member)
            .arg("--ca")
            .arg(authority));
    }
}

pub fn rules_in_force(cluster: &Cluster, node: usize) -> RulesVersion {
    serde_json::from_value(cluster.get(node, "/v1/status")["rules"]["version"].clone())
        .expect("a version")
}

/// Has a majority adopt the newest rules by a proposal, as the manual says. It leaves out Org01,
/// whose node may have to wait for further blocks.
pub fn adopt_newest_rules(cluster: &Cluster) {
    let latest = RulesVersion::LATEST;
    let said = done(cluster, "admin-Org02", &["rules", "adopt", &latest.to_string(), "--propose"]);
    let id = said.split_whitespace().find(|word| word.parse::<Hash>().is_ok());
    let id = id.unwrap_or_else(|| panic!("no proposal: {said}"));

    for (node, admin) in [(2, "admin-Org03"), (3, "admin-Org04")] {
        let listed = || cluster.get(node, "/v1/proposals").to_string();
        until("the proposal has arrived", || listed().contains(id));
        done(cluster, admin, &["proposals", "sign", id]);
    }
    until("the rules are in force", || {
        (0..NODES).all(|node| rules_in_force(cluster, node) == latest)
    });
}

/// Has a majority of the admins sign an operation, and submits it.
fn decide(cluster: &Cluster, operation: &Value) -> Answer {
    let [author, endorsers @ ..] =
        ["admin", "admin-Org02", "admin-Org03"].map(|user| Author::of(cluster, user));
    cluster.post(
        0,
        "admin",
        "?wait=committed",
        CBOR,
        &author.sign_with(&author.body_of(0, operation), &endorsers),
    )
}

/// Sets the type `claim`, whose records have a key.
fn set_keyed_type(cluster: &Cluster) -> Answer {
    let set = json!({"name": "claim", "schema": {"type": "object"}, "keyed": {"key": ["number"]}});
    decide(cluster, &json!({"change": {"set_record_type": set}}))
}

/// Sets a type with a key, creates and amends the claim `I-1` of Org01, and checks that each node
/// has its revisions.
pub fn use_records_with_a_key(cluster: &Cluster) {
    let [first, second] = [100, 90].map(|amount| json!({"number": "I-1", "amount": amount}));
    let create = json!({"revise": [{"type": "claim", "content": first}]});
    let amend =
        json!({"revise": [{"type": "claim", "replaces": 1, "before": first, "content": second}]});
    for answer in [set_keyed_type(cluster), decide(cluster, &create), decide(cluster, &amend)] {
        assert_eq!(answer.json()["result"]["status"], "ok", "{answer:?}");
    }
    let again = decide(cluster, &create);
    assert!(again.status == 409 && again.body.contains("record-exists"), "{again:?}");
    let height = cluster.height(0);
    for node in 0..NODES {
        until("the node has the amendment", || cluster.height(node) >= height);
        let history = cluster.get(node, "/v1/records/claim/I-1/history");
        assert_eq!(
            [0, 1].map(|at| &history["revisions"][at]["content"]),
            [&first, &second],
            "node {node}"
        );
    }
}

/// Whether the release had private records.
pub fn has_private_records(cluster: &Cluster) -> bool {
    cluster.network().join("held.id").exists()
}

/// Checks that each private record of the release is shown to its holders as it was submitted, and
/// to nobody else.
pub fn check_private_records(cluster: &Cluster) {
    let read =
        |file: &str| fs::read_to_string(cluster.network().join(file)).expect("the archive has it");
    let id = |name: &str| read(&format!("{name}.id")).trim().to_owned();
    let first = "admin";
    let second = "admin-Org02";
    let third = "admin-Org03";
    let holders: [(&str, &[&str]); 5] = [
        ("held", &[first, third]),
        ("attached", &[first, third]),
        ("with-term", &[first, third]),
        ("shared", &[first, second, third]),
        ("purged", &[]),
    ];
    for (name, holders) in holders {
        let record = read(&format!("{name}.json"));
        for user in [first, second, third, "admin-Org04"] {
            let show = || minidlt(cluster, user, &["private", "show", &id(name)]);
            if holders.contains(&user) {
                until(&format!("{user} is shown the record {name}"), || {
                    show().1.lines().any(|line| line == record.trim())
                });
            } else {
                let (code, said) = show();
                assert!(code == 1 && !said.contains("27.18"), "{name} as {user}: {said}");
            }
        }
    }
    for user in [first, third] {
        let saved = tempfile::tempdir().expect("a directory");
        done(
            cluster,
            user,
            &["private", "show", &id("attached"), "--save", &saved.path().display().to_string()],
        );
        assert_eq!(
            fs::read_to_string(saved.path().join("invoice.txt")).expect("it is saved"),
            read("invoice.txt")
        );
    }
}
