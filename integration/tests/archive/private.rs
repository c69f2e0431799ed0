//! Private records in an archive.

use std::{fs, path::Path};

use minidlt_integration::{Cluster, Mode, free_base_port, run, until};
use serde_json::json;

use super::{commit_one, expect};
use crate::private::is_somewhere;

pub const PRICE: &str = "39.81 for the buyer alone";

pub fn make_key(directory: &Path, name: &str) {
    let words = format!(
        "req -x509 -newkey rsa:2048 -noenc -subj /CN=archive -keyout {name}.key -out {name}.crt"
    );
    run(std::process::Command::new("openssl").args(words.split(' ')).current_dir(directory));
}

/// Starts a node that has the type `deal`, with a key, and encrypts its secrets to `archive.crt`.
pub fn start_holder() -> Cluster {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let types = json!({"deal": {"schema": true, "keyed": {"key": ["number"]}}});
    cluster.change_genesis(|genesis| genesis.record_types = serde_json::from_value(types).unwrap());
    make_key(cluster.directory.path(), "archive");
    cluster.configure(0, "private:\n  archive_to: ../../archive.crt\n");
    cluster.start_all();
    cluster
}

/// Commits a private record with this number and [`PRICE`]. Returns its id.
pub fn submit(cluster: &Cluster, number: &str, flags: &str) -> String {
    fs::write(
        cluster.directory.path().join(number),
        json!({"number": number, "price": PRICE}).to_string(),
    )
    .unwrap();
    let command = format!("submit {number} --format json --private-to Org01 --wait{flags}");
    let said = expect(cluster, Some("trader"), &command, 0, "transaction ");
    said.split_once("transaction ").unwrap().1[..64].to_owned()
}

#[test]
#[ignore = "full"]
fn archive_brings_back_private_records_but_not_purged_or_expired_ones() {
    let mut cluster = start_holder();
    let here = cluster.directory.path().to_owned();
    make_key(&here, "other");
    let as_trader = |cluster: &Cluster, command: &str, code, part: &str| {
        expect(cluster, Some("trader"), command, code, part)
    };
    // More than one piece.
    let scan: Vec<u8> = (0..(16 << 20) + 5_u32).map(|at| (at % 251) as u8).collect();
    fs::write(here.join("scan.bin"), &scan).unwrap();
    let attached = submit(&cluster, "attached", " --attach scan.bin");
    let purged = submit(&cluster, "purged", "");
    submit(&cluster, "D-1", " --type deal");
    fs::write(here.join("batch.csv"), "number,note\nD-2,early\nD-3,overdue\n").unwrap();
    let batch = "submit batch.csv --type deal --private-to Org01 --records-per-transaction 2";
    assert_eq!(as_trader(&cluster, batch, 0, "2 new").matches("transaction ").count(), 1);
    let expired = submit(&cluster, "expired", " --keep-for 4s");
    let save = "archive backup --private archive.crt";
    as_trader(&cluster, save, 0, "has all blocks");
    let folder = fs::read_dir(here.join("backup/private")).unwrap().next().unwrap().unwrap().path();
    for kind in ["secrets", "attachments"] {
        let file = fs::read_dir(folder.join(kind)).unwrap().next().unwrap().unwrap();
        fs::remove_file(file.path()).unwrap();
        let missing = format!("{kind}/{}: it is missing", file.file_name().display());
        expect(&cluster, None, "verify backup --private-key archive.key", 1, &missing);
        as_trader(&cluster, save, 0, "has all blocks");
        assert!(file.path().exists(), "{missing}");
    }
    as_trader(&cluster, "archive backup --private other.crt", 1, "its setting private.archive_to");
    let verify = |key: &str, code| {
        expect(&cluster, None, &format!("verify backup --private-key {key}.key"), code, "decrypted")
    };
    let unsaved = "the private records of Org01 from block 1 on are not saved";
    assert!(verify("other", 1).contains(unsaved) && !verify("archive", 0).contains("not saved"));
    expect(&cluster, Some("admin"), &format!("private purge {purged}"), 0, " purged in block ");
    until("its term is over", || {
        cluster.request(0, "trader", &format!("/v1/transactions/{expired}/private"), &[]).0 == 404
    });
    let height = cluster.wait_agreed();
    as_trader(&cluster, save, 0, "has all blocks");
    assert!(!is_somewhere(&here.join("backup"), PRICE.as_bytes()));

    cluster.kill_node(0);
    fs::remove_dir_all(cluster.node(0).join("data")).unwrap();
    expect(&cluster, None, "restore network/node0 --from backup", 2, "with --private-key, or");
    let restore = "restore network/node0 --from backup --private-key archive.key";
    let folders =
        fs::read_dir(here.join("backup/private")).unwrap().map(|entry| entry.unwrap().path());
    let files = folders.map(|folder| folder.join(format!("attachments/{attached}-0.cms")));
    let mut files: Vec<_> =
        files.filter(|file| file.exists()).map(|file| (fs::read(&file).unwrap(), file)).collect();
    for (sound, file) in &mut files {
        fs::remove_file(&file).unwrap();
        fs::write(file, &sound[..sound.len() - 1]).unwrap();
    }
    expect(&cluster, None, restore, 1, &format!("{attached}-0.cms: it is truncated or modified"));
    assert!(!cluster.node(0).join("data/ledger").exists(), "nothing is half restored");
    files.into_iter().for_each(|(sound, file)| fs::write(file, sound).unwrap());
    // The record with the attachment, the three with a key, and their secret.
    expect(&cluster, None, restore, 0, "restored 5 private records and 1 attachment");

    cluster.start_node_with(0, &["--vote-from", &(height + 1).to_string()]);
    cluster.wait_ready(0);
    as_trader(&cluster, &format!("private show {attached} --save saved"), 0, PRICE);
    assert!(fs::read(here.join("saved/scan.bin")).unwrap() == scan);
    as_trader(&cluster, "record set deal D-1 price=1 --private-to Org01", 0, " in block ");
    as_trader(&cluster, "record show deal D-3 --private-to Org01", 0, "overdue");
    for gone in [purged, expired] {
        as_trader(&cluster, &format!("private show {gone}"), 1, "was destroyed");
    }
}

#[test]
#[ignore = "full"]
fn archive_leaves_out_only_what_all_own_nodes_have_lost() {
    let network = "organisations: [Org01]\nnodes: [{organisation: Org01}, {organisation: Org01}]\n\
                   users:\n\
                   - {name: admin, organisation: Org01, roles: [admin]}\n\
                   - {name: trader, organisation: Org01, roles: [submitter], gateways: [node0, \
                   node1]}\n";
    let mut cluster = Cluster::init_from(network, 2, Mode::Bft);
    cluster.start_all();
    make_key(cluster.directory.path(), "archive");
    commit_one(&cluster, 0, 1);
    cluster.wait_agreed();
    expect(&cluster, Some("trader"), "archive partial --private archive.crt", 0, "has all blocks");
    let path = format!("/v1/transactions/{}/private", submit(&cluster, "deal", ""));
    cluster.wait_agreed();
    until("both have it", || cluster.request(1, "trader", &path, &[]).0 == 200);
    (0..2).for_each(|node| assert_eq!(cluster.stop_node(node), 0));
    // No peer finds it there, so node 0 does not get the record back.
    let start_apart = |cluster: &mut Cluster, node| {
        cluster.start_node_with(
            node,
            &["--peers-listen", &format!("127.0.0.1:{}", free_base_port(1))],
        );
        cluster.wait_answers(node);
    };
    cluster.lose_private_records(0);
    (0..2).for_each(|node| start_apart(&mut cluster, node));
    let save = |cluster: &Cluster, words: &str, code, part: &str| {
        let nodes = format!("--node {} --node {}", cluster.api(0), cluster.api(1));
        let command = format!("archive {words} --private archive.crt {nodes}");
        expect(cluster, Some("trader"), &command, code, part)
    };
    save(&cluster, "whole --skip-missing", 0, "has all blocks");
    expect(&cluster, None, "verify whole --private-key archive.key", 0, "ok: 1 private record");

    assert_eq!(cluster.stop_node(1), 0);
    save(&cluster, "partial --skip-missing", 1, &cluster.api(1));
    cluster.lose_private_records(1);
    start_apart(&mut cluster, 1);
    save(&cluster, "partial --skip-missing", 0, "is skipped");
    save(&cluster, "partial", 0, "has all blocks");
}
