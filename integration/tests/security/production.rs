use minidlt_integration::{Cluster, Mode};

use super::sh;
use crate::manual::{USUAL, marked, type_in};

#[test]
#[ignore = "full"]
fn review_finds_what_is_wrong_until_each_remedy_is_applied() {
    sh(
        &Cluster::init(3, Mode::Bft),
        "minidlt check-config --production node0",
        1,
        "too few validators",
    );
    let mut cluster = Cluster::start(4, Mode::Bft);
    let review = "minidlt check-config --production node0";
    let said = sh(&cluster, review, 1, "");
    for part in [
        "only one admin",
        "a CA key is on",
        "an admin's key is on",
        "the key of an archive is on",
        "no recent archive",
        "not encrypted",
        "beside the data",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
    sh(
        &cluster,
        "minidlt archive ../archive $A
        minidlt user enrol second@Org01 --new users/second --roles admin $A
        rm organisations/*/*.key users/*/user.key",
        0,
        "",
    );
    type_in(&cluster, &marked("node/docs/operate/production.md", USUAL, &[]));
    let passphrase = format!(
        "MINIDLT_PASSPHRASE_FILE={}/secrets/passphrase",
        cluster.directory.path().display()
    );
    let review = format!("env {passphrase} {review} --archive ../archive");
    sh(&cluster, &review, 1, "restart the node");
    cluster.stop_node(0);
    cluster.start_node_by(0, &["env", &passphrase]);
    cluster.wait_ready(0);
    sh(&cluster, &review, 0, "ok: ");
    sh(&cluster, &format!("faketime -f +2d {review}"), 1, "older than a day");
}
