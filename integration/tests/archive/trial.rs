//! `check-archive` and `rebuild`, and the merging of small files.

use std::{
    fs,
    path::PathBuf,
    time::{Duration, SystemTime},
};

use minidlt_integration::{Cluster, Foreground, Mode, free_base_port, program, root, until};

use super::{expect, procedure::give_logins};
use crate::{
    manual::{marked, type_in},
    monitoring::prometheus::Prometheus,
};

pub const KEY: &str = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc \
                   -subj /CN=archive -keyout archive.key -out archive.crt";
pub const ARCHIVE: &str = "minidlt archive backup --private archive.crt --as network/users/trader";
const CHECK: &str = "minidlt check-archive backup --private-key archive.key --max-age 0s \
                     --metrics-file backup/.check.prom --as network/users/trader 2>&1 || echo exit $?";

pub fn network(nodes: usize) -> Cluster {
    let mut cluster = Cluster::init(nodes, Mode::Bft);
    type_in(&cluster, KEY);
    cluster.configure(0, "private: {archive_to: ../../archive.crt}\n");
    cluster.start_all();
    cluster
}

/// Only Org01 has it.
pub fn submit_private(cluster: &Cluster, number: u64, flags: &str) {
    let submit = "minidlt submit memo.json --private-to Org01 --wait --as network/users/trader";
    type_in(cluster, &format!("echo '{{\"memo\": {number}}}' > memo.json; {submit} {flags}"));
}

fn files(cluster: &Cluster, kind: &str) -> Vec<PathBuf> {
    let listed = type_in(cluster, &format!("ls -d $PWD/backup/private/*/{kind}/*"));
    listed.lines().map(PathBuf::from).collect()
}

fn archive_two_days_later(cluster: &Cluster) {
    let two_days_ago = SystemTime::now() - Duration::from_secs(2 * 86_400);
    for index in files(cluster, "indexes") {
        fs::File::open(index).unwrap().set_modified(two_days_ago).unwrap();
    }
    type_in(cluster, ARCHIVE);
}

#[track_caller]
fn assert_check_fails(cluster: &Cluster, cause: &str) {
    let said = type_in(cluster, CHECK);
    assert!(said.contains(cause) && said.contains("exit 1"), "{said}");
}

#[test]
#[ignore = "full"]
fn damaged_truncated_or_stale_archive_fails_its_check_and_raises_the_alert() {
    let cluster = network(1);
    submit_private(&cluster, 1, "");
    let public = "export MINIDLT_AS=network/users/trader; minidlt archive public --public-only; \
                  minidlt check-archive public 2>&1 || echo exit $?";
    let said = type_in(&cluster, public);
    assert!(
        said.contains("none of the private records of Org01") && said.contains("exit 1"),
        "{said}"
    );

    type_in(&cluster, ARCHIVE);
    submit_private(&cluster, 2, "");
    assert_check_fails(&cluster, "the archive lacks all of block");

    type_in(&cluster, &format!("{ARCHIVE}; cp -a backup whole"));
    let page = marked(
        "node/docs/operate/archive.md",
        "<!-- run by integration/tests/archive/trial.rs -->",
        &[],
    );
    let said = type_in(&cluster, &page);
    let height = cluster.height(0);
    assert!(said.contains("restored 2 private records"), "{said}");
    assert!(
        said.contains(&format!("complete up to block {height}, with the key archive.key")),
        "{said}"
    );

    let faults = [
        (
            "rm $(ls backup/recent/* | tail -n 1) $(ls backup/private/*/records/* | tail -n 1)",
            "lacks all of block",
        ),
        ("rm $(ls backup/private/*/records/* | tail -n 1)", "lacks private records of block"),
        ("chmod u+w backup/recent/*; truncate --size -1 backup/recent/*", "restore an intact copy"),
        ("cd backup/private/*/records; chmod u+w *; truncate --size -1 *", "truncated or modified"),
    ];
    for (fault, cause) in faults {
        type_in(&cluster, &format!("rm -rf backup; cp -a whole backup; {fault}"));
        assert_check_fails(&cluster, cause);
    }

    let address = format!("127.0.0.1:{}", free_base_port(1));
    let mut follow = program(&[]);
    follow.args(["archive", "backup", "--follow", "--health-listen", &address]);
    follow.args(["--as", "network/users/trader"]).current_dir(&cluster.directory);
    let _following = Foreground::start(follow);
    let settings = format!(
        "rule_files: [{}]\n\
         scrape_configs: [{{job_name: minidlt-archive, static_configs: [{{targets: ['{address}']}}]}}]",
        root().join("node/package/monitoring/alerts.yml").display()
    );
    let prometheus = Prometheus::start(cluster.directory.path(), &settings);
    let alert = r#"ALERTS{alertname="MinidltArchiveCheckFailed", alertstate="firing"}"#;
    until("the alert fires", || prometheus.has_data(alert));
}

#[test]
#[ignore = "full"]
fn archive_has_private_records_and_logins_or_fails_unless_they_are_unwanted() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    give_logins(&cluster, &["laptop"]);
    cluster.start_all();
    let as_trader = |command: &str, code, part: &str| {
        expect(&cluster, Some("trader"), command, code, part);
    };
    let check = "check-archive backup --private-key network/organisations/Org01/archive.key";

    // Without a certificate, as in a directory of an earlier release.
    type_in(&cluster, "mv network/users/trader/archive.crt .");
    as_trader("archive backup", 0, "has all blocks");
    submit_private(&cluster, 1, "");
    as_trader("archive backup", 1, "but not your private records");
    assert!(super::read_all(&cluster.directory.path().join("backup")) > 0);
    as_trader("archive backup --public-only", 0, "has all blocks");

    type_in(&cluster, "mv archive.crt network/users/trader");
    as_trader("archive backup", 0, "has all blocks");
    as_trader(check, 0, "restored 1 private record");

    type_in(&cluster, "rm -r backup/private/*/logins");
    as_trader(check, 1, "none of the logins of Org01");
}

#[test]
#[ignore = "full"]
fn documents_are_missed_and_fetched_again_if_their_folder_is_gone() {
    let cluster = network(1);
    type_in(&cluster, "echo '{}' > note.json; echo terms > terms.txt");
    type_in(
        &cluster,
        "minidlt submit note.json --attach terms.txt --wait --as network/users/trader",
    );

    // First it is named by a recent block, then by a segment, and then by that segment's list.
    for round in 0..3 {
        if round == 1 {
            super::fill_a_segment(&cluster);
        }
        type_in(&cluster, &format!("{ARCHIVE}; rm -r backup/documents"));
        assert_check_fails(&cluster, "this document is missing");
        let said = type_in(&cluster, &format!("{ARCHIVE}; minidlt verify backup"));
        assert!(said.contains("ok: 1 document"), "{said}");
    }
}

#[test]
#[ignore = "full"]
fn check_covers_each_organisation_of_the_key_and_needs_a_current_node() {
    let mut cluster = network(2);
    let as_second = |command: &str| {
        type_in(&cluster, &format!("minidlt {command} --as network/users/admin-Org02"))
    };
    type_in(&cluster, "echo '{\"n\": 1}' > 1.json; echo '{\"n\": 2}' > 2.json");
    as_second("submit 1.json --private-to Org02 --wait");
    as_second("archive backup --private archive.crt");
    as_second("submit 2.json --private-to Org02 --wait");
    cluster.wait_agreed();
    type_in(&cluster, ARCHIVE);
    assert_check_fails(&cluster, "as a user of Org02");

    as_second("archive backup --private archive.crt");
    let said = type_in(&cluster, CHECK);
    assert!(said.contains("for Org01, Org02") && !said.contains("exit"), "{said}");

    // Of two validators, neither can decide a block alone.
    cluster.kill_node(1);
    until("the node is alone", || cluster.get(0, "/v1/status")["peers"][0]["state"] != "connected");
    let said = type_in(&cluster, CHECK);
    assert!(!said.contains("exit"), "{said}");

    // Without its vote log, a node cannot know whether it has voted for later blocks.
    cluster.kill_node(0);
    type_in(&cluster, "rm network/node0/data/signer-?.log");
    cluster.start_node(0);
    cluster.wait_answers(0);
    assert_check_fails(&cluster, "no node confirms");
}

#[test]
#[ignore = "full"]
fn check_fails_for_an_archive_of_another_chain() {
    let mut cluster = network(1);
    submit_private(&cluster, 1, "");
    submit_private(&cluster, 2, "");
    type_in(&cluster, ARCHIVE);

    cluster.kill_node(0);
    type_in(&cluster, "rm -r network/node0/data");
    cluster.start_node_with(0, &["--vote-from", "1"]);
    cluster.wait_ready(0);
    submit_private(&cluster, 3, "");
    assert_check_fails(&cluster, "no node confirms");
}

#[test]
#[ignore = "tools: needs faketime"]
fn record_that_has_expired_only_by_the_archives_clock_is_saved() {
    let cluster = network(1);
    submit_private(&cluster, 1, "--keep-for 1d");
    type_in(&cluster, &format!("faketime -f +2d {ARCHIVE}; {ARCHIVE}"));
    let said = type_in(&cluster, "minidlt verify backup --private-key archive.key");
    assert!(said.contains("ok: 1 private record"), "{said}");
}

#[test]
#[ignore = "full"]
fn small_files_are_merged_and_removed_a_day_later() {
    let cluster = network(1);
    for number in 0..65 {
        submit_private(&cluster, number, "");
        type_in(&cluster, ARCHIVE);
    }
    assert_eq!(files(&cluster, "records").len(), 66);

    // The sources of a damaged file stay, and are merged again.
    type_in(&cluster, "cp -a backup whole");
    type_in(
        &cluster,
        "cd backup/private/*/records; file=$(ls -S | sed -n 1p); chmod u+w $file; truncate --size -1 $file",
    );
    archive_two_days_later(&cluster);
    assert_eq!(files(&cluster, "records").len(), 67);

    type_in(&cluster, "rm -rf backup; mv whole backup");
    archive_two_days_later(&cluster);
    assert_eq!([files(&cluster, "records").len(), files(&cluster, "indexes").len()], [2, 2]);
    let said = type_in(&cluster, CHECK);
    assert!(said.contains("restored 65 private records") && !said.contains("exit"), "{said}");
}

#[test]
#[ignore = "full"]
fn rebuild_stops_before_a_loss_and_otherwise_brings_all_back() {
    let mut cluster = network(4);
    type_in(&cluster, ARCHIVE);
    type_in(&cluster, "echo 'the only copy' > terms.txt");
    submit_private(&cluster, 1, "--attach terms.txt");

    let said =
        type_in(&cluster, "minidlt rebuild network/node0 --as network/users/admin 2>&1 || true");
    assert!(said.contains("something would be lost, so the node runs on"), "{said}");
    assert!(cluster.is_ready(0));

    let mark = "<!-- run by integration/tests/archive/trial.rs: rebuild -->";
    let rebuild = marked("node/docs/operate/recovery.md", mark, &[]);
    assert!(type_in(&cluster, &rebuild).contains("rebuilt node0@Org01"));
    assert_eq!(cluster.exit_code(0), Some(0));

    // Damage in the private store is found, and mended from the archive.
    let damage = "truncate --size -1 network/node0/data/private.attachments/*";
    let said = type_in(&cluster, &format!("{damage}; minidlt verify network/node0 2>&1 || true"));
    assert!(said.contains("1 damaged item of the private store"), "{said}");
    let said =
        type_in(&cluster, "minidlt restore network/node0 --from backup --private-key archive.key");
    assert!(said.contains("0 private records and 1 attachment"), "{said}");

    type_in(&cluster, "rm -r network/node0/data");
    let said =
        type_in(&cluster, "minidlt rebuild network/node0 --as network/users/admin 2>&1 || true");
    assert!(said.contains("private records are missing"), "{said}");
    type_in(&cluster, &rebuild);

    // Only its very first start may vote from the beginning.
    let log = type_in(&cluster, "cat network/node0/node.log");
    assert_eq!(log.matches("takes part, from height 1 ").count(), 1, "{log}");
}

#[test]
#[ignore = "full"]
fn skip_of_a_document_ends_once_it_is_saved() {
    let cluster = network(1);
    type_in(&cluster, "echo '{}' > note.json; echo terms > terms.txt");
    let submit = "minidlt submit note.json --attach terms.txt --wait --as network/users/trader";
    type_in(&cluster, &format!("{submit}; {ARCHIVE}"));

    let document = "backup/documents/$(sha256sum terms.txt | cut -c 1-64)";
    type_in(&cluster, &format!("rm {document}; touch {document}.lost; {ARCHIVE}; rm {document}"));
    assert_check_fails(&cluster, "this document is missing");
}
