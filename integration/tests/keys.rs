//! Signing keys of each kind: a whole network with them, and members who change to them.

use std::{fs, path::PathBuf, process::Command};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_integration::{
    Author, CBOR, Cluster, Mode, binary,
    commands::{agree, done, minidlt, refused},
    figures, run, secret_key, until,
};
use minidlt_protocol::{
    evidence::Evidence,
    transaction::{Body, Operation, statement_of},
    types::{Hash, Height, Round},
    vote::{Phase, SignedVote, Vote},
};
use serde_json::{Value, json};

const NODES: usize = 4;
const ENDORSERS: &[&str] = &["admin-Org02", "admin-Org03"];

/// Submits the sample trades, perhaps again, and verifies their receipts with the genesis alone.
fn trades(cluster: &Cluster, name: &str) {
    let receipts = cluster.directory.path().join(name).display().to_string();
    let count = figures::size(40, 560);
    let trades = cluster.first_trades(count).display().to_string();
    let said = done(
        cluster,
        "trader",
        &["submit", "--force", "--public-only", "--receipts", &receipts, &trades],
    );
    assert!(said.contains(&format!("{count} committed, 0 rejected, 0 dumped")), "{said}");
    let files =
        fs::read_dir(&receipts).expect("receipts").map(|entry| entry.expect("a receipt").path());
    let genesis = cluster.network().join("genesis.yaml");
    run(Command::new(binary())
        .arg("verify-receipt")
        .arg("--genesis")
        .arg(genesis)
        .args(files.take(20)));
}

/// A whole network with keys of one kind, at all places where keys occur. Recovery is in
/// `revival.rs`.
fn network_with(kind: &str) {
    let mut cluster = Cluster::init_with(NODES, Mode::Bft, &["--keys", kind]);
    cluster.start_all();
    trades(&cluster, "receipts");
    members_change(&cluster, kind);
    peers_endorse(&cluster);
    fields_are_disclosed(&cluster);
    equivocation_is_recorded(&cluster);
    // A node that was away verifies what the others signed meanwhile.
    cluster.wait_agreed();
    cluster.stop_and_verify(NODES - 1);
    trades(&cluster, "more");
    cluster.start_node(NODES - 1);
    cluster.wait_ready(NODES - 1);
    cluster.wait_agreed();
}

fn make_key(cluster: &Cluster, kind: &str, name: &str) -> PathBuf {
    let path = cluster.directory.path().join(name);
    let made = cluster.minidlt(&["keygen", "--kind", kind, "--out", &path.display().to_string()]);
    assert!(made.status.success(), "{made:?}");
    path
}

/// Enrols a user and a node, and gives an admin and a validator other keys.
fn members_change(cluster: &Cluster, kind: &str) {
    let public = |name: &str| make_key(cluster, kind, name).display().to_string();
    done(
        cluster,
        "admin",
        &["user", "enrol", "clerk@Org01", "--key", &public("clerk.key"), "--roles", "submitter"],
    );
    let enrol =
        ["node", "enrol", "spare@Org01", "--address", "127.0.0.1:1", "--roles", "peer", "--key"];
    done(cluster, "admin", &[&enrol[..], &[&public("spare.key")]].concat());

    let next = make_key(cluster, kind, "admin.key");
    let next = next.display().to_string();
    done(cluster, "admin-Org02", &["user", "rotate-key", "admin-Org02@Org02", "--key", &next]);
    fs::copy(&next, cluster.user("admin-Org02").join("user.key")).expect("copied");
    rotate_node_key(cluster, kind);
    let policy = r#"{"majority": "admin"}"#;
    agree(cluster, 0, &["policy", "set", "hosted-members", policy], "admin", ENDORSERS);
}

/// The second node takes another key, and its precommits with this key decide blocks.
fn rotate_node_key(cluster: &Cluster, kind: &str) {
    let key = cluster.node(1).join("node.key.next");
    fs::rename(make_key(cluster, kind, "node.key"), &key).expect("renamed");
    done(
        cluster,
        "admin-Org02",
        &["node", "rotate-key", "node1@Org02", "--key", &key.display().to_string()],
    );
    until("the node took its new key", || !key.exists());
    let one = record(cluster, "one.json", &json!({"after": "the change"}));
    let receipt = cluster.directory.path().join("one.receipt.json");
    until("it signs blocks with it", || {
        let id = submit(cluster, &["--force", "--public-only", &one]);
        done(cluster, "trader", &["receipt", &id, "--out", &receipt.display().to_string()]);
        let receipt: Value =
            serde_json::from_slice(&fs::read(&receipt).expect("written")).expect("JSON");
        receipt["block"]["certificate"]["signatures"].to_string().contains("node1")
    });
}

/// Submits a record. Returns the id of its transaction.
fn submit(cluster: &Cluster, words: &[&str]) -> String {
    let said = done(cluster, "trader", &[&["submit"], words].concat());
    said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("an id").to_owned()
}

fn record(cluster: &Cluster, name: &str, content: &Value) -> String {
    let path = cluster.directory.path().join(name);
    fs::write(&path, content.to_string()).expect("written");
    path.display().to_string()
}

/// A record that a peer of another organisation must endorse.
fn peers_endorse(cluster: &Cluster) {
    let schema = record(cluster, "schema.json", &json!({"type": "object"}));
    let policy = r#"{"organisation": "Org03", "role": "peer"}"#;
    let set = ["record-type", "set", "deal", "--schema", &schema, "--policy", policy];
    agree(cluster, 0, &set, "admin", ENDORSERS);
    let deal = record(cluster, "deal.json", &json!({"lot": 7}));
    submit(cluster, &["--wait", "--type", "deal", &deal]);
}

fn fields_are_disclosed(cluster: &Cluster) {
    let secret = record(cluster, "secret.json", &json!({"price": 27, "quantity": 100}));
    let id = submit(cluster, &["--wait", "--private-to", "Org03", &secret]);
    cluster.wait_agreed();
    let out = cluster.directory.path().join("quantity.json").display().to_string();
    done(cluster, "admin-Org03", &["receipt", &id, "--disclose", "quantity", "--out", &out]);
    let genesis = cluster.network().join("genesis.yaml");
    let said =
        run(Command::new(binary()).arg("verify-receipt").arg("--genesis").arg(genesis).arg(&out));
    assert!(said.contains("\"quantity\": 100") && !said.contains("price"), "{said}");
}

/// Two votes with the key of a validator that exclude each other.
fn equivocation_is_recorded(cluster: &Cluster) {
    let trader = Author::of(cluster, "trader");
    let liar = cluster.genesis().nodes[2].identity();
    let key = secret_key(&cluster.node(2).join("node.key"));
    let vote = |block| {
        let vote =
            Vote { phase: Phase::Prevote, height: Height::new(1), round: Round::ZERO, block };
        SignedVote {
            voter: liar.clone(),
            signature: key.sign(&vote.statement(&trader.network)),
            vote,
        }
    };
    let evidence = Evidence::Votes { first: vote(None), second: vote(Some(Hash::ZERO)) };
    let body =
        Body { operation: Operation::Evidence(evidence.into()), ..trader.body(1, &json!(null)) };
    let taken = cluster.post(0, "trader", "?wait=committed&timeout=30s", CBOR, &trader.sign(&body));
    assert_eq!((taken.status, &taken.json()["result"]["status"]), (200, &json!("ok")), "{taken:?}");
    assert_eq!(cluster.get(0, "/v1/status")["evidence"][0]["voter"], json!(liar));
}

#[test]
#[ignore = "full"]
fn network_of_ed25519_keys_commits_endorses_and_proves() {
    network_with("ed25519");
}

#[test]
#[ignore = "full"]
fn network_of_p256_keys_commits_endorses_and_proves() {
    network_with("p256");
}

#[test]
#[ignore = "full"]
fn members_change_to_keys_of_other_kinds() {
    let cluster = Cluster::start(NODES, Mode::Bft);
    let next = make_key(&cluster, "ed25519", "next.key");
    let change = ["user", "rotate-key", "trader@Org01", "--key", next.to_str().expect("a path")];
    done(&cluster, "admin", &change);
    let one = cluster.directory.path().join("one.json");
    fs::write(&one, r#"{"by": "the former key"}"#).expect("written");
    let (code, said) =
        minidlt(&cluster, "trader", &["submit", "--wait", one.to_str().expect("a path")]);
    assert!(
        code == 1 && said.contains("the key of trader@Org01 was replaced after this was signed"),
        "{said}"
    );
    fs::copy(&next, cluster.user("trader").join("user.key")).expect("copied");
    trades(&cluster, "receipts");

    rotate_node_key(&cluster, "p256");
    trades(&cluster, "more");
    let votes = || cluster.get(1, "/v1/status")["voting"]["state"] == "voting";
    until("it votes with it", votes);
}

/// `openssl` stands for a token here: the commands see no key, only signatures.
#[test]
#[ignore = "full"]
fn user_without_a_key_file_reads_the_ledger_and_signs_files_with_a_token() {
    let mut cluster = Cluster::init_with(NODES, Mode::Bft, &["--keys", "p256"]);
    cluster.start_all();
    let path = |name: &str| cluster.directory.path().join(name).display().to_string();
    for user in ["trader", "admin-Org02"] {
        fs::rename(cluster.user(user).join("user.key"), path(user)).expect("moved into the token");
    }
    for reading in
        [&["status"][..], &["transactions"], &["blocks"], &["user", "list"], &["proposals", "list"]]
    {
        done(&cluster, "trader", reading);
    }
    let one = record(&cluster, "one.json", &json!({"lot": 7}));
    let (code, said) = minidlt(&cluster, "trader", &["submit", &one]);
    assert!(
        code == 2 && said.contains("trader/user.key does not exist; put the signing key"),
        "{said}"
    );

    let sign = |user: &str, file: &str| {
        let message = path("message");
        let signature = path("signature");
        done(&cluster, user, &["endorse", file, "--message", &message]);
        run(Command::new("openssl").args([
            "dgst",
            "-sha256",
            "-sign",
            &path(user),
            "-out",
            &signature,
            &message,
        ]));
        done(&cluster, user, &["endorse", file, "--signature", &signature])
    };
    let file = path("record.json");
    let said = done(&cluster, "trader", &["submit", &one, "--out", &file]);
    assert!(said.contains("signed by the token of trader@Org01: minidlt endorse --help"), "{said}");
    let (code, said) = minidlt(&cluster, "trader", &["send", &file]);
    assert!(
        code == 2 && said.contains("its author, trader@Org01, has not signed it yet"),
        "{said}"
    );
    // The token signs something else first.
    let wrong = path("wrong");
    run(Command::new("openssl").args([
        "dgst",
        "-sha256",
        "-sign",
        &path("trader"),
        "-out",
        &wrong,
        &one,
    ]));
    let before = fs::read(&file).expect("written");
    let said = refused(&cluster, "trader", &["endorse", &file, "--signature", &wrong]);
    assert!(
        said.contains("--signature is not valid for this transaction and the key of trader@Org01"),
        "{said}"
    );
    assert_eq!(fs::read(&file).expect("still there"), before);
    let said = sign("trader", &file);
    assert!(said.contains("signed by trader@Org01; the file has 0 endorsements"), "{said}");
    done(&cluster, "trader", &["send", &file]);

    done(
        &cluster,
        "admin",
        &["policy", "set", "hosted-members", r#"{"majority": "admin"}"#, "--out", &file],
    );
    let said = sign("admin-Org02", &file);
    assert!(said.contains("endorsed by admin-Org02@Org02; the file has 1 endorsement"), "{said}");
    done(&cluster, "admin-Org03", &["endorse", &file]);
    done(&cluster, "admin", &["send", &file]);

    // A key that the genesis does not have is known to the nodes, or given.
    let next = make_key(&cluster, "p256", "trader-next").display().to_string();
    done(&cluster, "admin", &["user", "rotate-key", "trader@Org01", "--key", &next]);
    fs::rename(next, path("trader")).expect("moved into the token");
    done(&cluster, "trader", &["submit", &one, "--out", &path("later.json")]);
    let said = sign("trader", &path("later.json"));
    assert!(said.contains("signed by trader@Org01") && !said.contains("warning"), "{said}");
    let later = path("later.json");
    let right = path("signature");
    let key = path("trader");
    (0..NODES).for_each(|node| cluster.kill_node(node));
    let said = refused(&cluster, "trader", &["endorse", &later, "--signature", &right]);
    assert!(said.contains("matches no key in your files") && said.contains("with --key"), "{said}");
    assert!(
        !done(&cluster, "trader", &["endorse", &later, "--signature", &right, "--key", &key])
            .contains("warning")
    );
    refused(&cluster, "trader", &["endorse", &later, "--signature", &wrong, "--key", &key]);
    // A key of before, which is still in the user's directory.
    fs::copy(make_key(&cluster, "p256", "trader-old"), cluster.user("trader").join("user.key"))
        .expect("copied");
    let said = refused(&cluster, "trader", &["endorse", &later, "--signature", &right]);
    assert!(said.contains("specify the new public key with --key"), "{said}");
    done(&cluster, "trader", &["endorse", &later, "--signature", &right, "--key", &key]);
}

/// A signature that another program made may have a high S, which the program lowers by the kind of
/// the signer's key.
#[test]
#[ignore = "full"]
fn endorsement_by_openssl_is_taken_from_a_file() {
    let mut cluster = Cluster::init_with(NODES, Mode::Bft, &["--keys", "p256"]);
    cluster.start_all();
    let path = |name: &str| cluster.directory.path().join(name);
    for number in 0..6 {
        let file = path(&format!("change{number}.json"));
        let policy = json!({"any": vec![json!({"majority": "admin"}); number + 1]}).to_string();
        let out = file.display().to_string();
        done(&cluster, "admin", &["policy", "set", "hosted-members", &policy, "--out", &out]);
        done(&cluster, "admin-Org02", &["endorse", &out]);
        let mut draft: Value =
            serde_json::from_slice(&fs::read(&file).expect("written")).expect("JSON");
        let body = STANDARD.decode(draft["body"].as_str().expect("a body")).expect("base64");
        let message = statement_of(&cluster.genesis().id(), &body).message();
        fs::write(path("message"), message).expect("written");
        let mut openssl = Command::new("openssl");
        openssl
            .args(["dgst", "-sha256", "-sign"])
            .arg(cluster.user("admin-Org03").join("user.key"));
        openssl.arg("-out").arg(path("signature")).arg(path("message"));
        run(&mut openssl);
        let signature = STANDARD.encode(fs::read(path("signature")).expect("signed"));
        let endorser = json!({"name": "admin-Org03", "organisation": "Org03"});
        let endorsements = draft["endorsements"].as_array_mut().expect("a list");
        endorsements.push(json!({"endorser": endorser, "signature": signature}));
        fs::write(&file, draft.to_string()).expect("written");
        done(&cluster, "admin", &["send", &out]);
    }
}
