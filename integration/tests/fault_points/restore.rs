//! Faults while `minidlt restore` copies and checks a ledger. It makes all of it or none, and the
//! same command completes it.

use std::fs;

use minidlt_integration::{Cluster, Mode, not_run, program, run};

use super::{
    Client,
    disk::{Disk, Fault},
    points, verified,
};

/// Points in an everyday run.
const POINTS: usize = 8;

#[test]
#[ignore = "full"]
fn restore_can_be_repeated_after_any_disk_fault() {
    let mut cluster = Cluster::start(1, Mode::Bft);
    let node = cluster.node(0);
    let copy = cluster.directory.path().join("copy");
    let data = node.join("data");
    let ledger = node.join("data/ledger");
    let disk = match Disk::under(&data) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults while a ledger is restored", &why),
    };
    assert!(Client::of(&cluster).submit(&cluster, 0));
    assert_eq!(cluster.stop_node(0), 0);
    fs::rename(&ledger, &copy).expect("it is moved away");
    let restore = |fault| {
        fs::remove_dir_all(&data).expect("the disk is emptied");
        disk.program(fault)
            .arg("restore")
            .arg(&node)
            .arg("--from")
            .arg(&copy)
            .output()
            .expect("it runs")
    };
    let again = || {
        program(&[]).arg("restore").arg(&node).arg("--from").arg(&copy).output().expect("it runs")
    };
    assert!(restore(None).status.success());
    let changes = disk.changes();
    for (at, fault) in points(&changes, POINTS) {
        let output = restore(Some((at, fault)));
        let place =
            format!("{fault:?} at change {at}, {:?}: {output:?}", disk.changes().get(at - 1));
        assert!(matches!(output.status.code(), None | Some(0 | 1)), "{place}");
        if !ledger.exists() {
            let repeated = again();
            assert!(
                !output.status.success() && repeated.status.success(),
                "{place}, then {repeated:?}"
            );
        }
        assert_eq!(verified(&cluster, 0), 1, "{place}");
    }

    // The check is complete, and the power fails before the ledger has its name.
    let named = changes
        .iter()
        .rposition(|change| change.call == "rename")
        .expect("the ledger gets its name");
    assert_eq!(restore(Some((named + 1, Fault::Power))).status.code(), None);
    let said = String::from_utf8(again().stderr).expect("text");
    assert!(said.contains("resuming after block "), "{said}");
    run(program(&[]).arg("verify").arg(&node));
}
