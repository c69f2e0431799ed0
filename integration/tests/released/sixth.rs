//! What release 0.6.0 added: units, links that pin their targets' types, bank entries with a key
//! that survives overlapping statements, and the second printable format.

use std::fs;

use minidlt_integration::{Cluster, commands};

use super::{
    fourth::balance,
    third::{minidlt, verifies},
};

pub fn is_in(cluster: &Cluster) -> bool {
    cluster.network().join("grain.html").exists()
}

pub fn proves_offline(cluster: &Cluster) {
    let said = verifies(cluster, "grain.html");
    assert!(said.contains("Org01 had 400 of rye in book grain"), "{said}");
}

pub fn continues(cluster: &Cluster) {
    escrow_needs_a_survey_of_its_pinned_version(cluster);

    let load = "submit statement.xml --type booking --parties members.csv";
    let said = minidlt(cluster, &format!("{load} --as users/trader"));
    assert!(said.contains("0 new, 2 unchanged"), "{said}");
}

fn escrow_needs_a_survey_of_its_pinned_version(cluster: &Cluster) {
    let surveyor = "admin-Org03";
    let load = |file: &str, text: &str, flags: &str| {
        fs::write(cluster.directory.path().join(file), text).expect("written");
        let line = format!("submit {file} --type survey{flags}");
        commands::expect(cluster, surveyor, &line, 0, &["1 new"]);
    };
    load("current.csv", "number,grade,moisture\nV-8,A,12\n", "");
    load("pinned.csv", "number,grade\nV-9,A\n", " --type-version 0");

    let release = "record set escrow E-2@Org01 status=released survey=";
    commands::expect(cluster, surveyor, &format!("{release}V-8"), 1, &["version"]);
    commands::expect(cluster, surveyor, &format!("{release}V-9"), 0, &[]);
    assert_eq!(balance(cluster, surveyor, "grain", "Org02"), "150.5");
}
