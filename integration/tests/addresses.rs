//! Addresses of nodes: IPv6 in each notation, and a node whose address differs from the one on the
//! ledger.

use std::{
    fs,
    net::{Ipv6Addr, TcpListener},
};

use minidlt_integration::{Cluster, Mode, commands::done, not_run, until};

#[test]
#[ignore = "full"]
fn ipv6_addresses_work_for_nodes_and_commands() {
    if let Err(error) = TcpListener::bind((Ipv6Addr::LOCALHOST, 0)) {
        return not_run("nodes at IPv6 addresses", &format!("[::1]: {error}"));
    }
    let hosts = ["::1", "[::1]", "0:0:0:0:0:0:0:1", "127.0.0.2"];
    let nodes: String =
        hosts.iter().map(|host| format!("- {{organisation: Org01, host: '{host}'}}\n")).collect();
    let mut cluster = Cluster::init_from(
        &format!("organisations: [Org01]\nnodes:\n{nodes}"),
        hosts.len(),
        Mode::FullConsent,
    );
    cluster.start_all();
    let record = cluster.directory.path().join("record.json").display().to_string();
    fs::write(&record, "{\"a\": 1}").expect("written");
    // The user's configuration has the URLs that `init` wrote.
    let said = done(&cluster, "trader", &["submit", "--wait", &record]);
    assert!(said.contains("1 committed"), "{said}");

    let urls = [0, 1, 2].map(|node| format!("https://[::1]:{}", cluster.api_port(node)));
    let renewed = cluster.node(1).display().to_string();
    let authority = cluster.network().join("organisations/Org01").display().to_string();
    let output = cluster.minidlt(&["renew", &renewed, "--ca", &authority]);
    assert!(output.status.success(), "{output:?}");
    until("node 1 has taken up its certificate", || {
        cluster.log(1).contains("tls.crt is in use now")
    });
    let compared = done(
        &cluster,
        "trader",
        &[&["compare"], &urls.each_ref().map(String::as_str)[..]].concat(),
    );
    assert!(
        urls.iter().all(|url| compared.contains(url)) && compared.contains("same chain"),
        "{compared}"
    );
}

/// The admin can send the new address only through the moved node, its only gateway. So that node
/// must reach the others before they know its address.
#[test]
#[ignore = "full"]
fn moved_node_connects_and_publishes_its_new_address() {
    const MOVED: usize = 3;
    let mut cluster = Cluster::start(4, Mode::FullConsent);
    assert_eq!(cluster.stop_node(MOVED), 0);
    // Each node has ten ports of its own and uses only the first three.
    let address = format!("127.0.0.1:{}", cluster.peers_port(MOVED) + 5);
    cluster.start_node_with(MOVED, &["--peers-listen", &address]);
    cluster.wait_ready(MOVED);
    let advice = "minidlt node change node3@Org04 --address HOST:PORT";
    until("its operator is told what to do", || cluster.log(MOVED).contains(advice));

    let said =
        done(&cluster, "admin-Org04", &["node", "change", "node3@Org04", "--address", &address]);
    assert!(said.contains("node3@Org04 changed in block "), "{said}");
    let known = || cluster.get(0, "/v1/status")["peers"][2]["address"] == *address;
    until("the others know where it is", known);
}

/// Otherwise they would not find each other, and in this mode nothing would be decided any more.
#[test]
#[ignore = "full"]
fn nodes_that_move_together_publish_their_addresses_first() {
    const MOVED: [(usize, &str); 2] = [(0, "admin"), (3, "admin-Org04")];
    let mut cluster = Cluster::start(4, Mode::FullConsent);
    let addresses = MOVED.map(|(node, _)| format!("127.0.0.1:{}", cluster.peers_port(node) + 5));
    for ((node, admin), address) in MOVED.iter().zip(&addresses) {
        let name = format!("node{node}@Org0{}", node + 1);
        done(&cluster, admin, &["node", "change", &name, "--address", address]);
    }
    MOVED.iter().for_each(|(node, _)| assert_eq!(cluster.stop_node(*node), 0));
    for ((node, _), address) in MOVED.iter().zip(&addresses) {
        cluster.start_node_with(*node, &["--peers-listen", address]);
    }
    MOVED.iter().for_each(|(node, _)| cluster.wait_ready(*node));
}
