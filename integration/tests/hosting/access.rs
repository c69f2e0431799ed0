//! What ends a hosted member's access, although its host still has the records.

use minidlt_integration::{
    Foreground, PATIENCE,
    commands::{agree, expect},
    program, until,
};
use serde_json::json;

use super::{DAIRY, FARM, SECRET, ask_host, eventually, network, offline, submit};

#[test]
#[ignore = "full"]
fn neither_the_signer_of_a_purge_nor_a_replaced_admin_reads_what_the_host_keeps() {
    let cluster = &network();
    let invoice = json!({"number": "INV-1", "seller": "Dairy", "buyer": "Farm", "note": SECRET});
    let said = submit(cluster, DAIRY, invoice, "--type invoice --wait");
    let id = &said.rsplit_once("transaction ").expect("an id").1[..64];
    expect(cluster, DAIRY, "record set invoice INV-1 buyer=", 0, &[]);
    expect(cluster, DAIRY, "record set invoice INV-1 note=later", 0, &[]);
    expect(cluster, DAIRY, "record proof invoice INV-1 --out proof.json", 0, &[]);
    let (status, answer) =
        cluster.request(0, FARM, "/v1/records/invoice/INV-1/proof?disclose=note", &[]);
    assert!(status == 404 && answer.contains("ask a current holder"), "{answer}");

    expect(cluster, DAIRY, "private purge invoice INV-1", 0, &[]);
    let content = format!("/v1/transactions/{id}/private");
    until("the signer has lost it", || cluster.request(0, DAIRY, &content, &[]).0 == 404);
    expect(cluster, DAIRY, &format!("private share {id} --with Org02"), 1, &["destroyed"]);
    for path in [
        "/v1/transactions",
        "/v1/records/invoice",
        "/v1/records/invoice/INV-1/history?holders=Dairy,Farm",
    ] {
        let sees = [FARM, DAIRY, "admin"]
            .map(|user| cluster.request(0, user, path, &[]).1.contains(SECRET));
        assert_eq!(sees, [true, false, false], "{path}");
    }

    // Farm loses its recovery key, and then its admin's laptop.
    offline(cluster, "keygen --out new.key");
    let replace = "organisation replace-recovery-key --key new.key";
    expect(cluster, "admin", replace, 2, &["not hosted"]);
    agree(
        cluster,
        0,
        &replace.split(' ').collect::<Vec<_>>(),
        FARM,
        &["admin-Org02", "admin-Org03"],
    );
    let mut watch = program(&[]);
    watch.args(["watch", "--from", "1", "--as"]).arg(cluster.user(FARM));
    let mut watch = Foreground::start(watch);
    watch.wait_for("", PATIENCE);
    ask_host(cluster, "Farm", "second", 0, "--recovery-key new.key");
    expect(
        cluster,
        "admin",
        "organisation admit second/request.json",
        0,
        &["revokes the admins' earlier"],
    );
    assert_ne!(watch.end(), Some(0));
    assert_eq!(cluster.request(0, FARM, &content, &[]).0, 403);
    eventually(cluster, "../../second/users/admin-Farm", "record list invoice", SECRET);

    // The next host saw the purge when it served nobody who keeps the record.
    ask_host(cluster, "Farm", "third", 1, "--recovery-key second/recovery.key");
    expect(cluster, "admin-Org02", "organisation admit third/request.json", 0, &[]);
    eventually(cluster, "../../third/users/admin-Farm", &format!("private show {id}"), SECRET);
}
