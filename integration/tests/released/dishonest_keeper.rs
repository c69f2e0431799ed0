//! A keeper has accepted what it should have refused, under rules 4. Its network is a saved one, which
//! `data/README.md` describes.

use std::fs;

use minidlt_integration::{
    Cluster,
    commands::{agree, expect},
    program,
    released::with_saved,
    root, run, until,
};

const READER: &str = "admin-Org03";

fn unpack(name: &str) -> Cluster {
    const NODES: usize = 3;
    const BASE_PORT: u16 = 21940;
    Cluster::unpack(&root().join(format!("integration/data/{name}.tar.gz")), NODES, BASE_PORT)
}

#[test]
#[ignore = "tools: needs faketime"]
fn issue_without_the_issuer_is_found_and_proven() {
    let name = "released::dishonest_keeper::issue_without_the_issuer_is_found_and_proven";
    with_saved(&["dishonest-keeper".into()], unpack, name, |mut cluster| {
        cluster.start_all();
        is_found_and_proven_from_rebuilt_books_and_a_pruned_state(&mut cluster);
    });
}

fn is_found_and_proven_from_rebuilt_books_and_a_pruned_state(cluster: &mut Cluster) {
    let id = fs::read_to_string(cluster.network().join("finding.id")).expect("the network has it");
    let id = id.trim();
    let finding = [&format!("FINDING: transaction {id}"), "lacks the signature of admin of Org03"];
    expect(cluster, READER, "book check", 1, &finding);
    expect(cluster, "admin-Org02", "book check", 0, &["1 decision checked only in part", id]);
    for (node, status) in [(1, 404), (2, 403)] {
        assert_eq!(
            cluster.request(node, "admin-Org02", &format!("/v1/books/cash/findings/{id}"), &[]).0,
            status
        );
    }

    // The keeper becomes the issuer, which excuses nothing.
    let book = "{decimals: 0, keeper: Org01, issue: {organisation: Org01, role: admin}}";
    fs::write(cluster.directory.path().join("cash.yaml"), book).expect("written");
    let book = cluster.directory.path().join("cash.yaml").display().to_string();
    let height = agree(cluster, 0, &["book", "set", "cash", "--from", &book], "admin", &[READER]);
    until("it has pruned", || cluster.metric(2, "minidlt_pruned_height") > height as f64);
    cluster.stop_node(2);
    fs::remove_dir_all(cluster.node(2).join("data/private.books")).expect("its books");
    cluster.start_node(2);
    cluster.wait_ready(2);
    expect(cluster, READER, "book check --proofs findings", 1, &finding);

    let mut verify = program(&[]);
    verify.args(["verify-receipt", "--show", "--genesis"]);
    verify.arg(cluster.network().join("genesis.yaml"));
    verify.arg(cluster.directory.path().join(format!("findings/{id}.finding")));
    let said = run(&mut verify);
    for part in [
        &format!("ok: the keeper Org01 accepted transaction {id}"),
        finding[1],
        "1000000",
        "rules version 4",
    ] {
        assert!(said.contains(part), "{said}");
    }
}
