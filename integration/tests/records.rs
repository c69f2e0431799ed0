//! Submission of record files through the command line. A file with an invalid record is refused as
//! a whole. An interrupted submission is resumed.

use std::{
    fs,
    path::Path,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use minidlt_integration::{
    Cluster, Mode, binary,
    commands::{agree, done, keygen, minidlt},
    figures, until,
};

/// Enough rows that the test can stop the submission before all are committed.
const ROWS: usize = 4000;

/// Writes a file next to the network's directory.
fn file(cluster: &Cluster, name: &str, content: &str) -> String {
    let path = cluster.directory.path().join(name);
    fs::write(&path, content).expect("written");
    path.display().to_string()
}

/// Writes a table of identical rows. Each of them is a separate trade.
fn trades(cluster: &Cluster, name: &str, rows: usize) -> String {
    file(cluster, name, &format!("ISIN,qty\n{}", "US0378331005,100\n".repeat(rows)))
}

fn submit(cluster: &Cluster, words: &[&str]) -> Child {
    let mut command = Command::new(binary());
    command.args(["submit", "--as"]).arg(cluster.user("trader")).args(words);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("submit starts")
}

/// Starts a submission and kills it before it is complete.
fn interrupted(cluster: &Cluster, words: &[&str]) {
    let before = cluster.height(0);
    let mut run = submit(cluster, words);
    until("some of it is committed", || cluster.height(0) > before + 1);
    run.kill().expect("it was running");
    run.wait().expect("it ends");
}

#[test]
#[ignore = "full"]
fn interrupted_submission_is_resumed_without_duplicates() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let path = trades(&cluster, "trades.csv", ROWS);
    interrupted(&cluster, &[&path]);
    let said = done(&cluster, "trader", &["submit", "--wait", &path]);
    assert!(said.contains("resuming an interrupted submission: "), "{said}");
    assert!(said.contains(&format!("{ROWS} committed, 0 rejected, 0 dumped")), "{said}");

    // The signed transactions have expired by now. The program must find out which were committed,
    // and submit the others again.
    let path = trades(&cluster, "short.csv", ROWS);
    let lifetime = Duration::from_secs(3);
    interrupted(&cluster, &["--lifetime", "3s", &path]);
    let killed = Instant::now();
    until("what was signed has expired", || killed.elapsed() > lifetime);
    let later = file(&cluster, "later.json", r#"{"note": "the ledger's time goes on"}"#);
    done(&cluster, "trader", &["submit", "--wait", &later]);
    let said = done(&cluster, "trader", &["submit", "--wait", &path]);
    assert!(said.contains(&format!("{ROWS} committed, 0 rejected, 0 dumped")), "{said}");

    // A file that was submitted completely is submitted again only on purpose.
    for flags in [&[][..], &["--check"], &["--no-wait"]] {
        let (code, said) = minidlt(&cluster, "trader", &[&["submit", &later], flags].concat());
        assert!(code == 2 && said.contains("a second time, add --force"), "{said}");
    }
    let said = done(&cluster, "trader", &["submit", "--force", &later]);
    assert!(said.contains("1 committed"), "{said}");
    cluster.wait_agreed();
    for node in 0..4 {
        let verified = cluster.stop_and_verify(node);
        assert!(verified.contains(&format!("{} transactions", 2 * ROWS + 2)), "{verified}");
    }
}

/// Gives the trader this signing key.
fn replace_key(cluster: &Cluster, key: &Path) {
    done(
        cluster,
        "admin",
        &["user", "rotate-key", "trader@Org01", "--key", &key.display().to_string()],
    );
    fs::copy(key, cluster.user("trader").join("user.key")).expect("copied");
}

/// Interrupts a submission while two of four nodes are down. The others stop, too, and forget what
/// no block has yet.
fn lost(cluster: &mut Cluster, path: &str) {
    [2, 3].iter().for_each(|node| assert_eq!(cluster.stop_node(*node), 0));
    let mut run = submit(cluster, &[path]);
    let waiting = || cluster.get(0, "/v1/status")["mempool"]["transactions"].as_u64();
    until("much waits", || waiting().is_some_and(|waiting| waiting > 1500));
    run.kill().expect("it was running");
    run.wait().expect("it ends");
    [0, 1].iter().for_each(|node| assert_eq!(cluster.stop_node(*node), 0));
    cluster.start_all();
}

#[test]
#[ignore = "full"]
fn interrupted_submission_goes_on_after_its_author_has_another_key() {
    // More than `lost` waits for.
    let rows = figures::size(2500, ROWS);
    let mut cluster = Cluster::start(4, Mode::Bft);
    let [first, second] =
        ["first.key", "second.key"].map(|name| cluster.directory.path().join(name));
    fs::copy(cluster.user("trader").join("user.key"), &first).expect("copied");
    keygen(&cluster, &second);
    let all = format!("{rows} committed, 0 rejected, 0 dumped");
    let path = trades(&cluster, "trades.csv", rows);
    lost(&mut cluster, &path);
    replace_key(&cluster, &second);
    let said = done(&cluster, "trader", &["submit", "--wait", &path]);
    assert!(said.contains(&all), "{said}");
    assert!(
        said.contains("signed with a former key of trader@Org01, and now signed again: "),
        "{said}"
    );
    assert!(!said.contains("warning"), "the key is right: {said}");

    // The user gets a former key back. What it signed counts again, but other transactions have
    // taken its place.
    let path = trades(&cluster, "more.csv", rows);
    lost(&mut cluster, &path);
    replace_key(&cluster, &first);
    let journal = cluster.directory.path().join(".more.csv.submission");
    let signed = || fs::metadata(&journal).map_or(u64::MAX, |journal| journal.len());
    let before = signed();
    let mut run = submit(&cluster, &[&path]);
    until("records are signed anew", || signed() > before + (rows as u64) * 50);
    run.kill().expect("it was running");
    run.wait().expect("it ends");
    replace_key(&cluster, &second);
    let said = done(&cluster, "trader", &["submit", "--wait", &path]);
    assert!(said.contains(&all), "{said}");
    cluster.wait_agreed();
    let verified = cluster.stop_and_verify(0);
    assert!(
        verified.contains(&format!("{} transactions", 2 * rows + 3)),
        "nothing is there twice: {verified}"
    );
}

#[test]
#[ignore = "full"]
fn corrected_file_commits_nothing_twice() {
    let cluster = Cluster::start(4, Mode::Bft);
    let schema = file(&cluster, "trade.schema.json", "{}");
    let policy = r#"{"organisation_in": "/buyer", "role": "peer"}"#;
    let set = ["record-type", "set", "trade", "--schema", &schema, "--policy", policy];
    agree(&cluster, 0, &set, "admin", &["admin-Org02", "admin-Org03"]);
    let committed =
        || cluster.get(0, "/v1/transactions?type=trade")["transactions"].as_array().map(Vec::len);
    let submitted = |rows: &str| {
        let path = file(&cluster, "trades.csv", &format!("price,buyer\n{rows}"));
        minidlt(&cluster, "trader", &["submit", "--type", "trade", "--wait", &path])
    };

    let (code, said) = submitted("1,org02\n2,Org03\n2,Org03\n");
    assert_eq!((code, committed()), (1, Some(2)), "{said}");
    assert!(
        said.lines().any(|line| line.starts_with("rejected ") && line.ends_with(" (line 2)")),
        "{said}"
    );
    let (code, said) = submitted("1,Org02\n2,Org03\n3,Org03\n");
    assert_eq!((code, committed()), (2, Some(2)), "{said}");
    assert!(
        said.contains(r#"has changed since: {"buyer":"Org03","price":2}; nothing was sent"#),
        "{said}"
    );
    assert!(said.contains("Use another file for a new batch or for corrections"), "{said}");
    let (code, said) = submitted("1,Org02\n2,Org03\n2,Org03\n");
    assert_eq!((code, committed()), (0, Some(3)), "{said}");
    assert!(said.contains("already on the ledger, and not sent again: 2 records\n"), "{said}");
    assert!(said.contains("3 committed, 0 rejected, 0 dumped"), "{said}");
}

#[test]
#[ignore = "full"]
fn record_file_is_checked_against_its_type_before_signing() {
    let cluster = Cluster::start(4, Mode::Bft);
    let schema = r#"{"properties": {"cusip": {"type": "string", "minLength": 9}, "qty": {"exclusiveMinimum": 0}}}"#;
    let schema = file(&cluster, "trade.schema.json", schema);
    agree(
        &cluster,
        0,
        &["record-type", "set", "trade", "--schema", &schema],
        "admin",
        &["admin-Org02", "admin-Org03"],
    );
    let committed =
        || cluster.get(0, "/v1/transactions?type=trade")["transactions"].as_array().map(Vec::len);

    let bad =
        file(&cluster, "bad.csv", "cusip,qty\n594918104,1\n037833100,-3\n92343E102,4\n5949,5\n");
    let (code, said) = minidlt(&cluster, "trader", &["submit", "--type", "trade", "--wait", &bad]);
    assert_eq!(code, 2, "{said}");
    let lines: Vec<&str> = said.lines().collect();
    assert!(
        lines.len() == 3
            && lines[0].contains("line 3: at /qty: ")
            && lines[1].contains("line 5: at /cusip: "),
        "{said}"
    );
    assert!(lines[2].ends_with("2 of its records are refused; nothing was signed"), "{said}");
    assert_eq!(committed(), Some(0));

    // The type says that `cusip` is text, so values that look like numbers are read correctly
    // without an option.
    let good = file(&cluster, "good.csv", "cusip,qty\n594918104,1\n92343E102,4\n");
    let checked = done(&cluster, "trader", &["submit", "--type", "trade", "--check", &good]);
    let shown = "{\"cusip\":\"594918104\",\"qty\":1}\n{\"cusip\":\"92343E102\",\"qty\":4}\n\
                 2 records can be submitted; ";
    assert!(checked.starts_with(shown), "{checked}");
    assert_eq!(committed(), Some(0));
    let said = done(&cluster, "trader", &["submit", "--type", "trade", "--wait", &good]);
    assert!(said.contains("2 committed, 0 rejected, 0 dumped"), "{said}");
    assert_eq!(committed(), Some(2));
}
