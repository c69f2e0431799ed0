//! Opens the data of each earlier release (`data/released/`). The program must give the same output
//! as that release, adopt the newest rules, and continue the network.

mod answers;
mod clients;
mod dishonest_keeper;
mod fifth;
mod fourth;
mod sixth;
mod third;

use std::{collections::BTreeMap, fs, path::PathBuf};

use minidlt_integration::{
    Cluster, Load, Memory, Plan, checker,
    commands::{agree, done, minidlt},
    contracts::{built, deploy},
    figures, now, program,
    released::{
        NODES, adopt_newest_rules, check_private_records, commits, expected, has_private_records,
        renew_certificates, rules_in_force, use_records_with_a_key, with_each,
    },
    run, until,
};
use minidlt_protocol::{genesis::Genesis, types::RulesVersion};
use serde_json::{Value, json};

const ISIN: &str = "US0378331005";

/// The id is the hash of what the YAML library reads. A recovery writes the genesis anew.
fn has_the_same_id(cluster: &Cluster) {
    let genesis = cluster.genesis();
    assert!(
        expected(cluster, "status").contains(&format!("network    minidlt ({})", genesis.id()))
    );
    let written = yaml_serde::to_string(&genesis).expect("YAML");
    assert_eq!(yaml_serde::from_str::<Genesis>(&written).expect("a genesis").id(), genesis.id());
}

fn receipts(cluster: &Cluster) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(cluster.network().join("receipts"))
        .expect("receipts")
        .map(|entry| entry.expect("one").path())
}

/// One receipt of each kind, with its file. Receipts with the same block and signers prove the same
/// of the state.
fn distinct_receipts(cluster: &Cluster) -> BTreeMap<PathBuf, Value> {
    let mut kinds = BTreeMap::new();
    for path in receipts(cluster) {
        let receipt: Value =
            serde_json::from_slice(&fs::read(&path).expect("it is read")).expect("JSON");
        kinds.insert((receipt["height"].as_u64(), receipt["signers"].to_string()), (path, receipt));
    }
    assert!(kinds.len() >= 5, "{}", kinds.len());
    kinds.into_values().collect()
}

fn proves_offline(cluster: &Cluster) {
    let network = cluster.network();
    let genesis = network.join("genesis.yaml");
    assert_eq!(run(program(&[]).arg("verify").arg(cluster.node(0))), expected(cluster, "verify"));
    let backup = run(program(&[])
        .arg("verify")
        .arg("--data")
        .arg(network.join("backup"))
        .arg("--genesis")
        .arg(&genesis));
    assert!(backup.starts_with("ok: "), "{backup}");

    let disclosure = has_private_records(cluster).then(|| network.join("disclosure.json"));
    let mut proofs: Vec<PathBuf> = receipts(cluster).collect();
    assert!(proofs.len() >= 560, "{}", proofs.len());
    if !figures::is_long() {
        proofs = distinct_receipts(cluster).into_keys().collect();
    }
    proofs.push(network.join("proof.json"));
    proofs.extend(disclosure);
    let said = run(program(&[]).arg("verify-receipt").arg("--genesis").arg(genesis).args(&proofs));
    assert_eq!(
        said.lines().filter(|line| line.starts_with("ok: ")).count(),
        proofs.len(),
        "{said}"
    );
    assert_eq!(
        said.contains(r#", result ok, "price": 27.18"#),
        has_private_records(cluster),
        "{said}"
    );
}

/// Returns the part of a `status` line that never changes. The rest depends on the head, the time
/// and the certificates.
fn lasting(line: &str) -> &str {
    let changing =
        ["head ", ", version ", ", height ", ", up to block ", "its certificate ", ", in "];
    let ends = changing.iter().filter_map(|words| line.find(words));
    &line[..ends.min().unwrap_or(line.len())]
}

fn says_the_same(cluster: &Cluster) {
    let status = || done(cluster, "admin", &["status"]);
    until("node 0 is connected with all", || status().matches(": connected").count() == NODES - 1);
    let now = status();
    let then = expected(cluster, "status");
    // Later releases tell of rules that the members may agree on, of the disk, and of the next
    // expiry.
    let is_new = |line: &str| {
        ["rules ", "RULES ", "disk ", "DISK ", "expires    next "]
            .iter()
            .any(|word| line.starts_with(word))
    };
    let lines = |text: &str| -> Vec<String> {
        text.lines().filter(|line| !is_new(line)).map(|line| lasting(line).to_owned()).collect()
    };
    assert_eq!(lines(&now), lines(&then));

    // Two more blocks follow, which node 3 missed.
    let exported = expected(cluster, "blocks.jsonl").lines().count().to_string();
    let is_there = |what: &&str| cluster.network().join(format!("expected.{what}.jsonl")).exists();
    for what in ["blocks", "transactions", "records"].into_iter().filter(is_there) {
        let file = cluster.directory.path().join(what);
        done(
            cluster,
            "admin",
            &["export", what, "--private", "--to", &exported, "--out", &file.display().to_string()],
        );
        let now = fs::read_to_string(file).expect("exported");
        let now = if what == "records" { without_cancellations(&now) } else { now };
        let then = expected(cluster, &format!("{what}.jsonl"));
        for (now, then) in now.lines().zip(then.lines()).filter(|(now, then)| now != then) {
            let mut now = serde_json::from_str(now).expect("JSON");
            if !fourth::is_in(cluster) {
                remove_private_names(&mut now);
            }
            assert_eq!(now.to_string(), then);
        }
        assert_eq!(now.lines().count(), then.lines().count(), "as many {what}");
    }
    let of_share = format!("ISIN:eq:{ISIN}");
    let found = done(
        cluster,
        "admin",
        &["transactions", "--where", &of_share, "--to", &exported, "--limit", "1000"],
    );
    let there =
        expected(cluster, "transactions.jsonl").matches(&format!("\"ISIN\":\"{ISIN}\"")).count();
    assert_eq!(found.lines().filter(|line| line.starts_with("block ")).count(), there, "{found}");
}

fn new_records() -> usize {
    figures::size(40, 200)
}

/// Submits records through all four nodes, a record that needs endorsements, and calls of the
/// existing contract.
fn commits_more(cluster: &Cluster) -> Memory {
    let votes = |i| cluster.get(i, "/v1/status")["voting"]["state"] == "voting";
    until("all four vote", || (0..NODES).all(votes));
    let most = new_records() as u64;
    let load = Load::start(cluster, Plan { per_second: 100, most, ..Plan::default() });
    let sale = cluster.network().join("sale.json").display().to_string();
    done(cluster, "trader", &["submit", "--force", "--type", "trade", &sale]);

    let document = |number: u8| format!("{number:064}");
    let new = format!(r#"{{"hash": "{}", "title": "document 4"}}"#, document(4));
    done(cluster, "trader", &["contract", "invoke", "registry", "register", &new]);
    for number in [1, 4] {
        let hash = format!("\"{}\"", document(number));
        let found = done(cluster, "trader", &["contract", "query", "registry", "find", &hash]);
        assert!(found.contains(&format!("\"title\":\"document {number}\"")), "{found}");
    }
    until("all is submitted, and its fate known", || load.known() >= most);
    load.finish()
}

/// What came with version 2 of the rules: users sign with keys of other kinds, and holders go on
/// with private records.
fn continues_by_the_second_rules(cluster: &Cluster) {
    let path = |file: &str| cluster.network().join(file).display().to_string();
    let id = |name: &str| {
        fs::read_to_string(path(&format!("{name}.id"))).expect("an id").trim().to_owned()
    };
    for kind in ["ed25519", "p256"] {
        let record = cluster.directory.path().join(format!("{kind}.json"));
        fs::write(&record, r#"{"signed": "again"}"#).expect("written");
        done(cluster, kind, &["submit", "--public-only", "--wait", &record.display().to_string()]);
    }
    check_private_records(cluster);
    let term = cluster.get(0, &format!("/v1/transactions/{}", id("with-term")));
    assert!(
        term["transaction"]["operation"]["private"]["until"].as_u64() > Some(now().millis()),
        "{term}"
    );
    done(
        cluster,
        "trader",
        &["receipt", &id("held"), "--disclose", "deal", "--out", &path("again.json")],
    );
    done(cluster, "admin", &["private", "share", &id("attached"), "--with", "Org04"]);
    let save = ["private", "show", &id("attached"), "--save", &path("saved")];
    until("the new holder has the attachment", || minidlt(cluster, "admin-Org04", &save).0 == 0);
    agree(cluster, 0, &["private", "purge", &id("held")], "admin", &["admin-Org03"]);
    until("it is destroyed", || {
        minidlt(cluster, "admin-Org03", &["private", "show", &id("held")]).0 == 1
    });
}

/// Starts the nodes. Alone, the first one does not trust its clock, and keeps a stored proposal
/// that has expired.
fn start_with_proposals(cluster: &mut Cluster) {
    let stored = fs::read_dir(cluster.node(0).join("data/proposals")).map_or(0, Iterator::count);
    cluster.start_node(0);
    cluster.wait_answers(0);
    let listed = |cluster: &Cluster, path| {
        cluster.get(0, path)["proposals"].as_array().expect("a list").clone()
    };
    let waiting = |cluster: &Cluster| listed(cluster, "/v1/proposals");
    let ended = || listed(cluster, "/v1/proposals?folder=ended");
    until("the stored proposals are read", || waiting(cluster).len() + ended().len() == stored);
    (1..NODES).for_each(|node| cluster.start_node(node));
    (0..NODES).for_each(|node| cluster.wait_ready(node));
    until("none has expired", || {
        waiting(cluster).iter().all(|one| one["expires"].as_u64() > Some(now().millis()))
    });
}

/// Earlier releases exported no public cancellation, and did not mark a private one.
fn without_cancellations(records: &str) -> String {
    let mut lines = String::new();
    for line in records.lines() {
        let record: Value = serde_json::from_str(line).expect("JSON");
        if record["cancelled"] != true {
            lines.push_str(line);
        } else if record["holders"].is_array() {
            lines.push_str(&line.replacen(r#""cancelled":true,"#, "", 1));
        } else {
            continue;
        }
        lines.push('\n');
    }
    lines
}

/// A copy in SQL reads the blocks of all rules, and comes to the members that the nodes have.
fn is_copied(cluster: &Cluster) {
    let copy = cluster.directory.path().join("copy.sqlite").display().to_string();
    let select =
        "select name from ledger_members where kind = 'user' and standing = 'active' order by 1";
    let copied = done(cluster, "admin", &["sql", select, "--copy", &copy, "--format", "csv"]);
    let users = cluster.get(0, "/v1/users");
    let active = users["users"]
        .as_array()
        .expect("users")
        .iter()
        .filter(|user| user["standing"].as_str().is_none_or(|is| is == "active"));
    assert_eq!(
        copied.lines().filter(|line| line.contains('@')).count(),
        active.count(),
        "{copied}"
    );
    done(cluster, "admin", &["mirror", "--verify", "--to", &copy]);
}

/// The members agree on the newest rules. Older networks skip versions, and take no records until
/// then. That of the previous release does, all the time.
fn adopts_new_rules(cluster: &Cluster) -> Memory {
    if rules_in_force(cluster, 0).is_retired() {
        let advice = format!("minidlt rules adopt {}", RulesVersion::LATEST);
        let sale = "submit --force --type trade network/sale.json";
        let (code, said) = minidlt(cluster, "trader", &sale.split(' ').collect::<Vec<_>>());
        assert!(code != 0 && said.contains(&advice), "{said}");

        adopt_newest_rules(cluster);
        return Memory::default();
    }

    let load = Load::start(cluster, Plan::default());
    until("the clients get answers", || load.known() > 0);
    adopt_newest_rules(cluster);
    let known = load.known();
    until("the clients get answers by the new rules", || load.known() >= known + 20);
    load.finish()
}

/// A contract reads a record by its key, and a user takes a key that the first release does not
/// know.
fn uses_new_rules(cluster: &Cluster) {
    use_records_with_a_key(cluster);
    deploy(cluster, "pledge", &fs::read(built().join("pledge.wasm")).expect("it was built"));
    let record = json!({"type": "claim", "key": "I-1", "owner": "Org01"});
    let offer = json!({"record": record, "lender": "Bank"}).to_string();
    done(cluster, "trader", &["contract", "invoke", "pledge", "pledge", &offer]);
    let found =
        done(cluster, "trader", &["contract", "query", "pledge", "find", &record.to_string()]);
    assert!(
        found.contains(r#""pledge":{"lender":"Bank","revision":2}"#)
            && found.contains(r#""amount":90"#),
        "{found}"
    );

    let next = cluster.directory.path().join("next.key");
    let path = next.display().to_string();
    assert!(cluster.minidlt(&["keygen", "--kind", "ed25519", "--out", &path]).status.success());
    done(cluster, "trader", &["user", "rotate-key", "trader@Org01", "--key", &path]);
    fs::rename(next, cluster.user("trader").join("user.key")).expect("renamed");
    let sale = cluster.network().join("sale.json").display().to_string();
    done(cluster, "trader", &["submit", "--force", "--type", "trade", &sale]);
}

/// Of each block of the release, the contract's values and one receipt; and the history of a
/// member.
fn old_values(cluster: &Cluster) -> Vec<Value> {
    let blocks = expected(cluster, "blocks.jsonl");
    let paths = blocks.lines().flat_map(|line| {
        let block: Value = serde_json::from_str(line).expect("JSON");
        let Some(id) = block["content"][0]["id"].as_str() else { return vec![] };
        vec![
            format!("/v1/transactions/{id}/receipt"),
            format!("/v1/contracts/registry/state?height={}", block["height"]),
        ]
    });
    paths
        .chain(["/v1/users/clerk@Org01/history".into()])
        .map(|path| cluster.get(0, &path))
        .collect()
}

/// With the new rules, the pages that the release wrote are dropped. Its receipts are the only
/// proofs at old heights.
fn proves_the_same_once_pruned(cluster: &Cluster, values: &[Value]) {
    let height = cluster.wait_agreed();
    until("it has pruned", || cluster.metric(0, "minidlt_pruned_height") >= height as f64);
    for then in distinct_receipts(cluster).values() {
        let now = cluster
            .get(0, &format!("/v1/transactions/{}/receipt", then["id"].as_str().expect("an id")));
        // Its certificates may be another node's.
        assert_eq!(now["signers"], then["signers"]);
    }
    assert_eq!(old_values(cluster), values);
}

/// One node gets its ledger from the release's backup. Another one has lost everything but its
/// keys, and fetches the chain from genesis on.
#[test]
#[ignore = "ci"]
fn released_network_is_restored_and_fetched() {
    const RESTORED: usize = 0;
    const EMPTY: usize = 2;
    // Only these have an archive.
    let releases = if figures::is_long() {
        commits()
    } else {
        ["0556a389", "cb2b8ab0", "522688c1", "e945dafb"].map(String::from).to_vec()
    };
    with_each(&releases, "released::released_network_is_restored_and_fetched", |mut cluster| {
        let data = |node: usize| cluster.node(node).join("data");
        fs::rename(data(RESTORED).join("ledger"), cluster.directory.path().join("ledger"))
            .expect("it is moved away");
        let backup = cluster.network().join("backup");
        let said =
            run(program(&[]).arg("restore").arg(cluster.node(RESTORED)).arg("--from").arg(backup));
        assert!(said.starts_with("restored node0@Org01: "), "{said}");
        // With its vote log, the node votes at once. Two of four that do not know what they signed
        // would have to wait.
        fs::remove_dir_all(data(EMPTY).join("ledger")).expect("its ledger");
        if third::is_in(&cluster) {
            third::restores_from_the_archive(&cluster);
        }
        (0..NODES).for_each(|node| cluster.start_node(node));
        (0..NODES).for_each(|node| cluster.wait_started(node));
        cluster.wait_agreed();
        adopt_newest_rules(&cluster);
        // The restored node votes again after some more blocks.
        let load = Load::start(&cluster, Plan { per_second: 100, ..Plan::default() });
        (0..NODES).for_each(|node| cluster.wait_ready(node));
        let known = load.known();
        until("the clients get answers", || load.known() >= known + 100);
        let memory = load.finish();
        if has_private_records(&cluster) {
            check_private_records(&cluster);
        }
        if third::is_in(&cluster) {
            third::has_the_same_records(&cluster);
        }
        if fourth::is_in(&cluster) {
            fourth::gives_the_same_answers(&cluster);
        }
        checker::check(&mut cluster, &memory);
    });
}

/// The short form of the next test.
#[test]
#[ignore = "tools: needs faketime"]
fn released_network_starts_and_commits() {
    with_each(&commits(), "released::released_network_starts_and_commits", |mut cluster| {
        has_the_same_id(&cluster);
        assert_eq!(
            run(program(&[]).arg("verify").arg(cluster.node(0))),
            expected(&cluster, "verify")
        );

        renew_certificates(&cluster);
        cluster.start_all();
        says_the_same(&cluster);
        if has_private_records(&cluster) {
            check_private_records(&cluster);
        }

        adopt_newest_rules(&cluster);
        let before = cluster.wait_agreed();
        let sale = cluster.network().join("sale.json").display().to_string();
        done(&cluster, "trader", &["submit", "--force", "--type", "trade", &sale]);
        assert!(cluster.wait_agreed() > before);
    });
}

#[test]
#[ignore = "ci"]
fn released_network_is_opened_and_continues() {
    with_each(&commits(), "released::released_network_is_opened_and_continues", |mut cluster| {
        has_the_same_id(&cluster);
        proves_offline(&cluster);
        renew_certificates(&cluster);
        cluster.configure(0, "prune_after_seconds: 1\n");
        start_with_proposals(&mut cluster);
        says_the_same(&cluster);
        let values = old_values(&cluster);
        if third::is_in(&cluster) {
            third::has_the_same_records(&cluster);
        }
        if fourth::is_in(&cluster) {
            fourth::proves_offline(&cluster);
            fourth::gives_the_same_answers(&cluster);
            fourth::has_the_same_views(&cluster);
        }
        if fifth::is_in(&cluster) {
            fifth::proves_offline(&cluster);
            fifth::has_the_same_views(&cluster);
        }
        if sixth::is_in(&cluster) {
            sixth::proves_offline(&cluster);
        }

        let mut memory = adopts_new_rules(&cluster);
        memory.add(commits_more(&cluster));
        if has_private_records(&cluster) {
            continues_by_the_second_rules(&cluster);
        }
        if fourth::is_in(&cluster) {
            fourth::continues(&cluster);
        }
        if fifth::is_in(&cluster) {
            fifth::continues(&cluster);
        }
        if sixth::is_in(&cluster) {
            sixth::continues(&cluster);
        }
        if third::is_in(&cluster) {
            third::continues(&cluster);
        }
        // Afterwards, because a new key ends its user's waiting proposal.
        uses_new_rules(&cluster);
        proves_the_same_once_pruned(&cluster, &values);
        is_copied(&cluster);
        let verdict = checker::check(&mut cluster, &memory);
        assert!(verdict.transactions > 570 + new_records(), "{verdict:?}");
    });
}

/// Since 0.4.0, a private transaction that shows its content also shows the record's key and owner.
fn remove_private_names(exported: &mut serde_json::Value) {
    if exported["operation"]["private"].is_object() && exported["content"].is_object() {
        exported
            .as_object_mut()
            .expect("a transaction")
            .retain(|field, _| field != "key" && field != "owner");
    } else if let Some(transaction) = exported.get_mut("transaction") {
        remove_private_names(transaction);
    } else if let Some(transactions) =
        exported.get_mut("content").and_then(|content| content.as_array_mut())
    {
        transactions.iter_mut().for_each(remove_private_names);
    }
}
