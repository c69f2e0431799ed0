//! A newcomer behind a company's firewall, which lets nothing in, and nothing out but through its
//! proxy.

use std::{fs, process::Command};

use minidlt_integration::{Cluster, Foreground, Mode, PATIENCE, binary, not_run, run, until};

/// These places have no running node: one is the newcomer's machine, and the other its proxy.
const NEWCOMER: usize = 2;
const PROXY: usize = 3;

fn at(cluster: &Cluster, place: usize, line: &str) -> Command {
    let mut command = cluster.command_at(place, "env");
    let program = binary().display().to_string();
    command
        .args(line.split(' ').map(|word| if word == "minidlt" { &program } else { word }))
        .current_dir(&cluster.directory);
    command
}

fn eventually(cluster: &Cluster, place: usize, line: &str, part: &str) {
    until(&format!("{line} says {part}"), || {
        String::from_utf8_lossy(&at(cluster, place, line).output().expect("it runs").stdout)
            .contains(part)
    });
}

#[test]
#[ignore = "full"]
fn newcomer_that_only_dials_out_joins_through_a_proxy_and_becomes_a_validator() {
    let mut cluster = match Cluster::init_apart(4, Mode::Bft) {
        Ok(cluster) => cluster,
        Err(why) => return not_run("joining behind a firewall", &why),
    };
    cluster.change_genesis(|genesis| {
        genesis.organisations.truncate(2);
        genesis.nodes.truncate(2);
        genesis.users.retain(|user| ["admin", "admin-Org02"].contains(&user.name.as_str()));
    });
    (0..2).for_each(|node| cluster.start_node(node));
    (0..2).for_each(|node| cluster.wait_ready(node));
    let (cluster, proxy) = (&cluster, cluster.host(PROXY));
    let write = |name: &str, text: &str| {
        fs::write(cluster.directory.path().join(name), text).expect("written")
    };
    let run = |place, line: &str| run(&mut at(cluster, place, line));
    let chain = |hook, more: &str| {
        format!(
            "chain {hook} {{ type filter hook {hook} priority 0; policy drop; ip daddr 127.0.0.1 \
             accept; {more} accept; }}\n"
        )
    };
    let chains = [
        chain("input", "ct state established"),
        chain("output", &format!("ip daddr {proxy} tcp dport 8888")),
    ];
    write("firewall.nft", &format!("table inet company {{\n{}}}\n", chains.concat()));
    let filtered = at(cluster, NEWCOMER, "nft -f firewall.nft").output().expect("it runs");
    if String::from_utf8_lossy(&filtered.stderr).contains("not supported") {
        return not_run("joining behind a firewall", "the kernel has no nftables");
    }
    assert!(filtered.status.success(), "{filtered:?}");

    let asked = run(
        NEWCOMER,
        "minidlt join network/genesis.yaml --organisation Mill --dir mill --dial-out --validator",
    );
    let _node = Foreground::start(at(
        cluster,
        NEWCOMER,
        &format!("-u https_proxy no_proxy=none HTTPS_PROXY={proxy}:8888 minidlt start mill/node0"),
    ));

    let request =
        fs::read_to_string(cluster.directory.path().join("mill/request.json")).expect("a request");
    write("altered.json", &request.replace("admin-Mill", "mallory"));
    let altered =
        at(cluster, 0, "minidlt organisation admit altered.json --as network/users/admin")
            .output()
            .expect("it runs");
    assert!(
        String::from_utf8_lossy(&altered.stderr).contains("the request was altered"),
        "{altered:?}"
    );
    let proposed =
        run(0, "minidlt organisation admit mill/request.json --propose --as network/users/admin");
    let id = proposed.split_whitespace().last().expect("an id");
    let (_, fingerprint) =
        asked.lines().find_map(|line| line.split_once("by phone: ")).expect("a fingerprint");
    eventually(
        cluster,
        1,
        &format!("minidlt proposals show {id} --as network/users/admin-Org02"),
        fingerprint,
    );
    run(1, &format!("minidlt proposals sign {id} --as network/users/admin-Org02"));

    // Until the proxy runs, the founders are told why nothing arrives, and do not depend on the
    // newcomer's vote.
    eventually(
        cluster,
        0,
        "minidlt status --as network/users/admin",
        "it only dials out, and has not reached this node",
    );
    eventually(
        cluster,
        0,
        "minidlt node list --as network/users/admin",
        "peer  only dials out  validator once",
    );
    write("proxy.conf", &format!("Listen {proxy}\nPort 8888\n"));
    let mut tinyproxy = Foreground::start(at(cluster, PROXY, "tinyproxy -d -c proxy.conf"));
    tinyproxy.wait_for("Accepting connections", PATIENCE);
    eventually(
        cluster,
        NEWCOMER,
        "minidlt node list --as mill/users/admin-Mill",
        "orderer  only dials out  revision 1",
    );
    assert_eq!(
        run(NEWCOMER, "minidlt status --as mill/users/admin-Mill")
            .matches("through the proxy")
            .count(),
        2
    );

    // Each block now needs all three votes.
    let places = [(NEWCOMER, "mill/users/admin-Mill", "Mill"), (0, "network/users/admin", "Org01")];
    for ((from, author, name), (to, reader, other)) in
        [(places[0], places[1]), (places[1], places[0])]
    {
        write("note.json", &format!(r#"{{"from": "the office of {name}"}}"#));
        let said = run(
            from,
            &format!("minidlt submit note.json --private-to {other} --wait --as {author}"),
        );
        let id = said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("an id");
        eventually(
            cluster,
            to,
            &format!("minidlt private show {id} --as {reader}"),
            &format!("the office of {name}"),
        );
    }
}
