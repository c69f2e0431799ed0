//! Replaces keys and certificates of a running network of four, while clients submit transactions:
//! the signing key of each node, and the CA of an organisation. Also suspends and resumes a node.
//! Nothing is lost, and no restart is needed.

use std::{fs, path::Path, process::Command};

use minidlt_integration::{
    Answer, Cluster, Load, Mode, Plan, checker,
    commands::{agree, agree_by, block_of, done, keygen, refused},
    peer::Credentials,
    program, run, until,
};
use serde_json::Value;

const NODES: usize = 4;
/// Two admins whose consent, with the author's, is a majority.
const TWO_MORE: &[&str] = &["admin-Org02", "admin-Org03"];

fn node_name(i: usize) -> String {
    format!("node{i}@Org0{}", i + 1)
}

/// The admin that `init` created for this node's organisation.
fn admin_of(i: usize) -> String {
    if i == 0 { "admin".into() } else { format!("admin-Org0{}", i + 1) }
}

/// Returns an entry of the registry, as of the block before the head.
fn entry(cluster: &Cluster, collection: &str, name: &str) -> Value {
    cluster.get(1, &format!("/v1/{collection}/{name}"))["value"].clone()
}

fn votes(cluster: &Cluster, i: usize) -> bool {
    cluster.metric(i, "minidlt_voting") == 1.0
        && cluster.get(i, "/v1/status")["voting"]["state"] == "voting"
}

/// Tells whether sessions with other nodes have ended, for another reason than that a slow machine
/// was silent.
pub fn have_sessions_ended(log: &str) -> bool {
    const SILENCE: [&str; 3] =
        ["nothing was received for ", "the other side closed ", "the connection failed: "];
    let mut ended = log.lines().filter(|line| line.contains("the connection with node"));
    ended.any(|line| !SILENCE.iter().any(|why| line.contains(why)))
}

/// In `full-consent` mode, a node that signs a single height with the wrong key would halt the
/// network.
pub fn every_nodes_key_is_replaced(mode: Mode) {
    let mut cluster = Cluster::start(NODES, mode);
    let load = Load::start(&cluster, Plan::default());
    until("the load is known", || load.known() > 20);
    for i in 0..NODES {
        let next = cluster.node(i).join("node.key.next");
        let public = keygen(&cluster, &next);
        let words = ["node", "rotate-key", &node_name(i), "--key", &next.display().to_string()];
        let said = done(&cluster, &admin_of(i), &words);
        let height = block_of(&said);
        until("the new key votes", || cluster.height(i) > height + 2 && votes(&cluster, i));
        until("it is told", || {
            entry(&cluster, "nodes", &node_name(i))["public_key"] == public.as_str()
        });
        assert!(
            !next.exists() && cluster.node(i).join("node.key.former").exists(),
            "it took the other's place"
        );
        let known = load.known();
        until("the load goes on", || load.known() > known + 20);
    }
    for i in 0..NODES {
        let log = cluster.log(i);
        assert!(log.contains("the ledger has a new key for this node"), "{log}");
        assert!(!have_sessions_ended(&log), "sessions stand: {log}");
    }
    // Both keys are still valid during this restart.
    assert_eq!(cluster.stop_node(NODES - 1), 0);
    cluster.start_node(NODES - 1);
    until("it votes again", || cluster.is_ready(NODES - 1) && votes(&cluster, NODES - 1));
    checker::check(&mut cluster, &load.finish());
}

#[test]
#[ignore = "full"]
fn key_rotation_of_every_node_under_load_in_full_consent() {
    every_nodes_key_is_replaced(Mode::FullConsent);
}

#[test]
#[ignore = "full"]
fn key_rotation_stops_votes_until_the_new_key_is_installed() {
    let mut cluster = Cluster::start(NODES, Mode::Bft);
    let elsewhere = cluster.directory.path().join("elsewhere.key");
    keygen(&cluster, &elsewhere);
    let words = ["node", "rotate-key", &node_name(3), "--key", &elsewhere.display().to_string()];
    let height = block_of(&done(
        &cluster,
        &admin_of(3),
        &[&words[..], &["--former-key-for", "0s"]].concat(),
    ));
    until("it says what it lacks", || cluster.log(3).contains("Put the key in "));
    // The node still takes part in the next height, but not in later ones.
    let trader = cluster.user("trader").display().to_string();
    let file = cluster.directory.path().join("record.json");
    fs::write(&file, "{\"number\": 1}\n").expect("written");
    let submit = || {
        run(program(&[])
            .args(["submit", "--force", "--node", &cluster.api(0), "--as", &trader])
            .arg(&file))
    };
    submit();
    submit();
    until("the others decide without it", || cluster.height(0) > height + 2);
    until("it only follows", || !votes(&cluster, 3));
    let voting = cluster.get(3, "/v1/status")["voting"].clone();
    assert_eq!(voting["state"], "following", "{voting}");
    assert!(
        voting["reason"].as_str().is_some_and(|reason| reason.contains("node.key.next")),
        "{voting}"
    );

    fs::copy(&elsewhere, cluster.node(3).join("node.key.next")).expect("brought");
    until("it votes", || votes(&cluster, 3));
    submit();
    cluster.wait_agreed();
    checker::check(&mut cluster, &Default::default());
}

/// Replaces a node's key. The old one becomes invalid at once.
pub fn replace_key(cluster: &Cluster, i: usize) {
    let next = cluster.node(i).join("node.key.next");
    keygen(cluster, &next);
    let words = [
        "node",
        "rotate-key",
        &node_name(i),
        "--key",
        &next.display().to_string(),
        "--former-key-for",
        "0s",
    ];
    let height = block_of(&done(cluster, &admin_of(i), &words));
    until("the new key votes", || cluster.height(i) > height + 2 && votes(cluster, i));
}

/// The absent node knows none of the others' new keys. The first peer that it meets sends it a
/// membership proof. The same works for a node that has only the genesis.
#[test]
#[ignore = "full"]
fn key_rotation_during_absence_does_not_prevent_catching_up() {
    let mut cluster = Cluster::start(NODES, Mode::Bft);
    let load = Load::start(&cluster, Plan { through: &[0, 1, 2], ..Plan::default() });
    until("the load is known", || load.known() > 20);
    assert_eq!(cluster.stop_node(3), 0);
    (0..3).for_each(|i| replace_key(&cluster, i));

    cluster.start_node(3);
    until("it votes again", || cluster.is_ready(3) && votes(&cluster, 3));
    let log = cluster.log(3);
    assert!(log.contains("proves who is enrolled as of height"), "{log}");
    assert_eq!(cluster.stop_node(3), 0);
    fs::remove_dir_all(cluster.node(3).join("data/ledger")).expect("its ledger is lost");
    cluster.start_node(3);
    until("it votes again", || cluster.is_ready(3) && votes(&cluster, 3));
    checker::check(&mut cluster, &load.finish());
}

/// The absent node trusts none of the new CAs, so no peer can send it a membership proof. Its own
/// key was replaced, too. Its operator gives it the proof as a file.
#[test]
#[ignore = "full"]
fn membership_proof_readmits_a_node_after_all_cas_changed() {
    let mut cluster = Cluster::start(NODES, Mode::Bft);
    done(
        &cluster,
        "admin-Org04",
        &["user", "change", "admin-Org04@Org04", "--gateways", "node0@Org01"],
    );
    assert_eq!(cluster.stop_node(3), 0);
    let next = cluster.node(3).join("node.key.next");
    keygen(&cluster, &next);
    let words = ["node", "rotate-key", "node3@Org04", "--former-key-for", "0s"];
    done(
        &cluster,
        "admin-Org04",
        &[&words[..], &["--key", &next.display().to_string(), "--node", &cluster.api(0)]].concat(),
    );
    let trusted = cluster.network().join("ca.crt");
    let trusts = trusted.display().to_string();
    for i in 0..3 {
        let organisation = format!("Org0{}", i + 1);
        let made = cluster.network().join(format!("organisations/{organisation}-2027"));
        new_authority(&organisation, &made);
        let ca = made.join("ca.crt").display().to_string();
        let others: Vec<String> = (0..3).filter(|other| *other != i).map(admin_of).collect();
        let others: Vec<&str> = others.iter().map(String::as_str).collect();
        agree(
            &cluster,
            i,
            &["organisation", "change-ca", &organisation, "--ca", &ca],
            &admin_of(i),
            &others,
        );
        for directory in [cluster.node(i), cluster.user(&admin_of(i))] {
            run(program(&[]).arg("renew").arg(directory).arg("--ca").arg(&made));
        }
        until("the node shows the new one", || cluster.log(i).contains("is in use now, until "));
        let all = [&trusted, &made.join("ca.crt")]
            .map(|path| fs::read_to_string(path).expect("PEM"))
            .concat();
        fs::write(&trusted, all).expect("written");
        let through = ["--ca", &trusts, "--node", &cluster.api(i)];
        agree_by(
            &cluster,
            &through,
            &["organisation", "drop-former-ca", &organisation],
            &admin_of(i),
            &others,
        );
    }

    // The genesis file still has the dropped CA.
    let [node, dropped] = [cluster.node(0), cluster.network().join("organisations/Org01")]
        .map(|path| path.display().to_string());
    let renewal = cluster.minidlt(&["renew", &node, "--ca", &dropped]);
    let said = String::from_utf8_lossy(&renewal.stderr);
    assert!(renewal.status.code() == Some(2) && said.contains("replaced on the ledger"), "{said}");

    cluster.start_node(3);
    until("it refuses the others", || cluster.log(3).contains("was refused"));
    assert_eq!(cluster.stop_node(3), 0);
    let file = cluster.node(3).join("introduction.json").display().to_string();
    done(
        &cluster,
        "admin",
        &["membership-proof", "--out", &file, "--ca", &trusts, "--node", &cluster.api(0)],
    );
    // An edited proof is refused with a reason.
    let edited = cluster.node(3).join("edited.json");
    fs::write(
        &edited,
        fs::read_to_string(&file).expect("text").replace("node/node0@Org01", "node/node1@Org01"),
    )
    .expect("written");
    let directory = cluster.node(3).display().to_string();
    let refused = cluster.minidlt(&[
        "check-config",
        &directory,
        "--membership-proof",
        &edited.display().to_string(),
    ]);
    let said = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert_eq!(refused.status.code(), Some(2), "{said}");
    assert!(
        said.contains("introduction from the flag --membership-proof: ")
            && said.contains("members["),
        "{said}"
    );

    cluster.start_node_with(3, &["--membership-proof", &file]);
    until("it votes again", || cluster.is_ready(3) && votes(&cluster, 3));
    assert!(!next.exists(), "its new key took the other's place");
    checker::check(&mut cluster, &Default::default());
}

/// Creates a CA with a new key, with the commands from the manual.
fn new_authority(organisation: &str, directory: &Path) {
    fs::create_dir(directory).expect("a directory");
    let mut openssl = Command::new("openssl");
    openssl.args([
        "req",
        "-x509",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:prime256v1",
        "-nodes",
    ]);
    openssl.args([
        "-days",
        "3650",
        "-subj",
        &format!("/O={organisation}/CN={organisation} CA of 2027"),
    ]);
    openssl.args(["-addext", "keyUsage=critical,keyCertSign,cRLSign"]);
    openssl.arg("-keyout").arg(directory.join("ca.key")).arg("-out").arg(directory.join("ca.crt"));
    run(&mut openssl);
}

/// Tells whether a node accepts this user's certificate.
fn is_let_in(cluster: &Cluster, user: &str) -> bool {
    let Answer { status, .. } = cluster.ask(1, user, "/v1/status", &[]);
    status == 200
}

#[test]
#[ignore = "full"]
fn ca_of_an_organisation_is_replaced_under_load() {
    let mut cluster = Cluster::start(NODES, Mode::Bft);
    let load = Load::start(&cluster, Plan { through: &[1, 2, 3], ..Plan::default() });
    until("the load is known", || load.known() > 20);
    let of_before = Credentials::issue(&cluster, "trader", "Org01");
    let made = cluster.network().join("organisations/Org01-2027");
    new_authority("Org01", &made);
    let ca = made.join("ca.crt").display().to_string();

    // A majority of organisations changes the CA. Members renew their certificates while both CAs
    // are valid.
    agree(&cluster, 0, &["organisation", "change-ca", "Org01", "--ca", &ca], "admin", TWO_MORE);
    for directory in [cluster.node(0), cluster.user("admin"), cluster.user("trader")] {
        run(program(&[]).arg("renew").arg(directory).arg("--ca").arg(&made));
    }
    until("the node shows the new one", || cluster.log(0).contains("is in use now, until "));
    assert!(is_let_in(&cluster, "trader"));
    // Clients must trust the new CA to use this node's API.
    let trusted = cluster.network().join("ca.crt");
    let both = [&trusted, &made.join("ca.crt")]
        .map(|path| fs::read_to_string(path).expect("PEM"))
        .concat();
    fs::write(&trusted, both).expect("written");
    until("node 0 answers", || cluster.height(0) > 0);

    // The old CA is removed. Its certificates are not accepted any more.
    agree_by(
        &cluster,
        &["--ca", &ca],
        &["organisation", "drop-former-ca", "Org01"],
        "admin",
        TWO_MORE,
    );
    until("it is told", || entry(&cluster, "organisations", "Org01")["former_ca"] == Value::Null);
    of_before.write(&cluster.user("trader"));
    until("it is not let in", || !is_let_in(&cluster, "trader"));
    run(program(&[]).arg("renew").arg(cluster.user("trader")).arg("--ca").arg(&made));
    assert!(is_let_in(&cluster, "trader"));
    // Node 0 has a certificate of the new CA, and reconnects to the others after a restart.
    assert_eq!(cluster.stop_node(0), 0);
    cluster.start_node(0);
    until("it votes again", || cluster.is_ready(0) && votes(&cluster, 0));
    checker::check(&mut cluster, &load.finish());
}

#[test]
#[ignore = "full"]
fn node_is_suspended_and_resumed_under_load() {
    // In `full-consent` mode the node takes part in every block up to the one after its suspension.
    // So it learns that it is suspended.
    let mut cluster = Cluster::start(NODES, Mode::FullConsent);
    let load = Load::start(&cluster, Plan { through: &[0, 1, 2], ..Plan::default() });
    until("the load is known", || load.known() > 20);
    // The node is a validator, so its own admin cannot suspend it alone.
    let said = refused(&cluster, "admin-Org04", &["node", "suspend", "node3@Org04"]);
    assert!(
        said.contains("policy 'orderers' is not met; missing: admin of 3 of the 4 organisations"),
        "{said}"
    );
    agree(
        &cluster,
        3,
        &["node", "suspend", "node3@Org04"],
        "admin-Org04",
        &["admin", "admin-Org02"],
    );
    let connected = |cluster: &Cluster, i: usize| {
        let status = cluster.get(i, "/v1/status");
        let peers = status["peers"].as_array().expect("peers").clone();
        peers.iter().any(|peer| peer["name"] == "node3" && peer["state"] == "connected")
    };
    until("nobody speaks with it", || (0..3).all(|i| !connected(&cluster, i)));
    let known = load.known();
    until("three go on", || load.known() > known + 20);

    // The node was the only gateway of its organisation's admin. While it is suspended, the admin
    // may use any other.
    agree(
        &cluster,
        0,
        &["node", "resume", "node3@Org04"],
        "admin-Org04",
        &["admin", "admin-Org02"],
    );
    until("all speak with it again", || (0..3).all(|i| connected(&cluster, i)));
    until("it votes again", || votes(&cluster, 3));
    checker::check(&mut cluster, &load.finish());
}
