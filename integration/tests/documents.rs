//! Documents: files of public records, which every node keeps and gives to every member.

use std::fs;

use minidlt_client::{Client, api::attachments::AttachmentFile, block_on};
use minidlt_integration::{Cluster, Mode, until};
use minidlt_protocol::transaction::{Content, Operation};
use openssl::sha::sha256;
use serde_json::json;

use crate::archive::expect;

const ATTACH: &str = "submit lot.json --attach report.txt --wait";

/// Writes `lot.json` and `report.txt`, which takes several requests between nodes. Returns the
/// report and its digest.
fn files(cluster: &Cluster) -> (String, String) {
    let report = "no residues found. ".repeat(70_000);
    write(cluster, "lot.json", r#"{"number": "L-1", "kg": 500}"#);
    write(cluster, "report.txt", &report);
    let digest = sha256(report.as_bytes()).iter().map(|byte| format!("{byte:02x}")).collect();
    (report, digest)
}

fn write(cluster: &Cluster, name: &str, text: &str) {
    fs::write(cluster.directory.path().join(name), text).expect("written");
}

fn submit(cluster: &Cluster, command: &str) -> String {
    let said = expect(cluster, Some("trader"), command, 0, "transaction ");
    said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("an id").to_owned()
}

/// Whether a node gives the report to a user of Org02.
fn gives(cluster: &Cluster, node: usize, id: &str, report: &str) -> bool {
    let (status, text) = cluster.request(
        node,
        "admin-Org02",
        &format!("/v1/transactions/{id}/attachments/report.txt"),
        &[],
    );
    status == 200 && text == report
}

#[test]
#[ignore = "full"]
fn document_reaches_every_node_also_one_that_was_down_or_lost_its_disk() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    cluster.configure(2, "endorse: nothing\nprivate: {readers: [auditor]}\n");
    cluster.start_all();
    let (report, digest) = files(&cluster);
    cluster.stop_node(3);
    let id = submit(&cluster, ATTACH);
    let endorsements =
        &cluster.get(0, &format!("/v1/transactions/{id}"))["transaction"]["endorsements"];
    assert_eq!(endorsements.as_array().map(Vec::len), Some(2), "{endorsements}");
    until("one that endorses nothing has it", || gives(&cluster, 2, &id, &report));
    cluster.start_node(3);
    cluster.wait_ready(3);
    until("one that was down has it", || gives(&cluster, 3, &id, &report));

    let line = format!("document report.txt, {} bytes, SHA-256 {digest}", report.len());
    expect(&cluster, Some("admin-Org04"), &format!("documents {id} --save got"), 0, &line);
    assert!(
        fs::read_to_string(cluster.directory.path().join("got/report.txt"))
            .is_ok_and(|got| got == report)
    );
    expect(&cluster, Some("admin-Org04"), &format!("receipt {id} --out receipt.json"), 0, "");
    expect(&cluster, None, "verify-receipt receipt.json --genesis network/genesis.yaml", 0, &line);
    let query = "sql select/**/name,bytes,sha256/**/from/**/ledger_documents";
    expect(&cluster, Some("trader"), query, 0, &digest);
    assert_eq!(
        cluster.request(1, "trader", &format!("/v1/transactions/{id}/attachments/other"), &[]).0,
        404
    );

    // Only nodes that did not endorse it are left to ask.
    cluster.stop_node(0);
    cluster.stop_node(1);
    fs::remove_dir_all(cluster.node(1).join("data")).expect("removed");
    cluster.start_node(1);
    cluster.wait_started(1);
    until("one that lost its disk has it", || gives(&cluster, 1, &id, &report));
}

#[test]
#[ignore = "full"]
fn document_that_too_few_hold_is_not_committed() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    (1..4).for_each(|node| {
        cluster.configure(node, "limits: {private: {attachment_bytes: 1048576}}\n")
    });
    cluster.start_all();
    files(&cluster);
    let said =
        expect(&cluster, Some("trader"), ATTACH, 1, "must confirm that they hold its documents");
    assert!(said.contains("node1@Org02: attachment \"report.txt\" has 1330000 bytes"), "{said}");
}

#[test]
#[ignore = "full"]
fn documents_stay_with_a_record_that_has_a_key() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let types = json!({"lot": {"schema": true, "keyed": {"key": ["number"]}}});
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).expect("types")
    });
    cluster.start_all();
    let (report, digest) = files(&cluster);
    let first = submit(&cluster, "submit lot.json --type lot --attach report.txt");
    write(&cluster, "lot.json", r#"{"number": "L-1", "kg": 480}"#);
    write(&cluster, "weighing.txt", "480 kg");
    let second = submit(&cluster, "submit lot.json --type lot --amend --attach weighing.txt");

    write(&cluster, "bare.json", r#"{"number": "L-0"}"#);
    let bare = submit(&cluster, "submit bare.json --type lot");
    expect(&cluster, Some("admin"), &format!("documents {bare} --save got"), 1, "no documents");

    let of_first =
        format!("report.txt, {} bytes, SHA-256 {digest}, of transaction {first}", report.len());
    let shown = expect(&cluster, Some("admin"), "record show lot L-1", 0, &of_first);
    assert!(shown.contains("weighing.txt, 6 bytes"), "{shown}");
    expect(
        &cluster,
        Some("admin"),
        "record history lot L-1",
        0,
        &format!("480, attached weighing.txt  {second}"),
    );
    expect(
        &cluster,
        Some("admin"),
        &format!("documents {second} --save got"),
        0,
        "saved got/weighing.txt",
    );

    write(&cluster, "origin.txt", "Valencia");
    expect(
        &cluster,
        Some("trader"),
        "record attach lot L-1 origin.txt",
        0,
        "adds documents to lot L-1",
    );
    expect(&cluster, Some("admin"), "record show lot L-1", 0, "origin.txt, 8 bytes");
}

#[test]
#[ignore = "full"]
fn document_is_saved_by_who_is_asked_to_sign_it() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    let types =
        json!({"test": {"schema": true, "policy": {"organisation": "Org03", "role": "admin"}}});
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).expect("types")
    });
    cluster.start_all();
    let (report, digest) = files(&cluster);
    expect(
        &cluster,
        Some("trader"),
        "submit lot.json --type test --attach report.txt --propose",
        0,
        "",
    );
    let id =
        cluster.get(0, "/v1/proposals")["proposals"][0]["id"].as_str().expect("an id").to_owned();
    until("the signer's node has it", || {
        cluster.get(2, "/v1/proposals")["proposals"][0]["id"] == id
    });
    expect(&cluster, Some("admin-Org03"), &format!("proposals show {id} --save got"), 0, &digest);
    assert!(
        fs::read_to_string(cluster.directory.path().join("got/report.txt"))
            .is_ok_and(|got| got == report)
    );
    expect(&cluster, Some("admin-Org03"), &format!("proposals sign {id}"), 0, "");
    until("it is on the ledger", || gives(&cluster, 3, &id, &report));
}

#[test]
#[ignore = "full"]
fn document_of_the_rust_client_is_checked_against_its_digest() {
    let cluster = Cluster::start(1, Mode::Bft);
    let (report, _) = files(&cluster);
    let directory = cluster.directory.path();
    block_on(async {
        let client = Client::connect(cluster.user("trader")).await.unwrap();
        let file = AttachmentFile::read(&directory.join("report.txt")).unwrap();
        let record = Operation::records(vec![Content::from_json(&json!("any record"))]);
        let id = client.commit_with(record, &[file]).await.unwrap().id;
        let [mut document] = client.documents(&id).await.unwrap().try_into().unwrap();
        let saved = client.save_document(&id, &document, &cluster.network()).await.unwrap();
        assert!(fs::read_to_string(&saved).unwrap() == report);
        fs::remove_file(&saved).unwrap();
        document.sha256 = id;
        assert!(
            client.save_document(&id, &document, &cluster.network()).await.is_err()
                && !saved.exists()
        );
    });
}

#[test]
#[ignore = "full"]
fn documents_come_back_from_an_archive_when_all_disks_are_lost() {
    let mut cluster = Cluster::start(1, Mode::Bft);
    let (report, digest) = files(&cluster);
    let id = submit(&cluster, ATTACH);
    let save =
        |cluster: &Cluster| expect(cluster, Some("trader"), "archive backup", 0, "has all blocks");
    save(&cluster);
    let file = cluster.directory.path().join("backup/documents").join(&digest);
    fs::remove_file(&file).expect("it was saved");
    expect(&cluster, None, "verify backup", 1, "this document is missing");
    fs::write(&file, report.replace("no ", "NO ")).expect("written");
    expect(&cluster, None, "verify backup", 1, "it is not the document that was signed");
    fs::remove_file(&file).expect("removed");
    save(&cluster);
    expect(&cluster, None, "verify backup", 0, "ok: 1 document");

    cluster.kill_node(0);
    fs::remove_dir_all(cluster.node(0).join("data")).expect("removed");
    expect(
        &cluster,
        None,
        "restore network/node0 --from backup --public-only",
        0,
        "restored 1 document",
    );
    cluster.lose_private_records(0);
    expect(
        &cluster,
        None,
        "restore network/node0 --from backup --public-only",
        0,
        "restored 1 document",
    );
    cluster.start_node(0);
    cluster.wait_started(0);
    let (status, text) =
        cluster.request(0, "admin", &format!("/v1/transactions/{id}/attachments/report.txt"), &[]);
    assert!(status == 200 && text == report, "{status}");
}
