//! Faults while a node's own ledger is handed over to a recovery genesis, and at its first start
//! there. Each run begins with the same ledger and vault.

use std::{
    fs,
    process::{Command, Output},
};

use minidlt_integration::{Author, Cluster, Mode, not_run, program};

use super::{
    Client, Tally, copy,
    disk::Disk,
    end, points,
    private_archive::{submit_with_attachment, wait_shown},
    start, verified,
};
use crate::archive::make_recovery;

/// Points in an everyday run.
const POINTS_OF_HANDOVER: usize = 3;
const POINTS_OF_START: usize = 1;

#[test]
#[ignore = "full"]
fn recovery_loses_nothing_after_any_disk_fault() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let node = cluster.node(0);
    let genesis = cluster.network().join("genesis.yaml");
    let [next, halted, handed_over] =
        ["next.yaml", "halted", "handed-over"].map(|name| cluster.directory.path().join(name));
    let data = node.join("data");
    let disk = match Disk::under(&data) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults during a recovery", &why),
    };
    cluster.start_all();
    let mut client = Client::of(&cluster);
    assert!(client.submit(&cluster, 0));
    let private = submit_with_attachment(&cluster, "deal");
    cluster.wait_agreed();
    cluster.kill_node(0);
    make_recovery(&cluster);
    fs::rename(next, &genesis).expect("it takes its place");
    client.author = Author::of(&cluster, "trader");
    copy(&data, &halted);

    let hand_over = |mut command: Command| {
        command
            .arg("restore")
            .arg(&node)
            .arg("--from")
            .arg(data.join("ledger"))
            .output()
            .expect("it runs")
    };
    let goes_on = |cluster: &mut Cluster, client: &mut Client, arguments: &[&str]| {
        cluster.start_node_with(0, arguments);
        cluster.wait_ready(0);
        client.submit_again(cluster, 0);
        assert!(client.submit(cluster, 0), "it goes on");
        client.assert_kept(cluster, 0);
        wait_shown(cluster, &private);
        assert_eq!(cluster.stop_node(0), 0);
        assert_eq!(verified(cluster, 0), 1 + client.acknowledged.len());
        client.acknowledged.truncate(1);
    };
    assert!(hand_over(disk.program(None)).status.success());
    let changes = disk.changes();
    copy(&data, &handed_over);
    for point in points(&changes, POINTS_OF_HANDOVER) {
        copy(&halted, &data);
        let output = hand_over(disk.program(Some(point)));
        println!("{point:?}, {:?}: {output:?}", disk.changes().get(point.0 - 1));
        assert!(matches!(output.status.code(), None | Some(0 | 1)));
        let Output { status, stdout, stderr } =
            if output.status.success() { output } else { hand_over(program(&[])) };
        assert!(status.success(), "{}", String::from_utf8_lossy(&stderr));
        let has_no_votes = String::from_utf8_lossy(&stdout).contains("--vote-from 1");
        goes_on(&mut cluster, &mut client, if has_no_votes { &["--vote-from", "1"] } else { &[] });
    }

    copy(&handed_over, &data);
    start(&mut cluster, 0, &disk, None);
    let changes = disk.changes();
    let mut tally = Tally::default();
    assert_eq!(cluster.stop_node(0), 0);
    for point in points(&changes, POINTS_OF_START) {
        let log = cluster.log(0).len();
        copy(&handed_over, &data);
        start(&mut cluster, 0, &disk, Some(point));
        let _answered = !cluster.is_over(0) && client.submit(&cluster, 0);
        tally.count(point.1, end(&mut cluster, 0, &disk, point, log));
        goes_on(&mut cluster, &mut client, &[]);
    }
    tally.tell_ends();
}
