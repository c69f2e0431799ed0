//! Faults while private records go into an archive, and from there into a vault. The same command
//! completes either.

use std::{fs, process::Command};

use minidlt_integration::{Cluster, not_run, program, until};

use super::{copy, disk::Disk, points};
use crate::archive::{
    expect,
    private::{PRICE, start_holder, submit},
};

/// Points in an everyday run.
const POINTS: usize = 3;
const SAVE: &str = "archive backup --private archive.crt";
const VERIFY: &str = "verify backup --private-key archive.key";
const SCAN: &str = "Invoice 17";

/// Commits a private record with an attachment. Returns its id.
pub fn submit_with_attachment(cluster: &Cluster, number: &str) -> String {
    fs::write(cluster.directory.path().join("scan.txt"), SCAN).unwrap();
    submit(cluster, number, " --attach scan.txt")
}

/// Waits until the node shows that record, and its attachment.
pub fn wait_shown(cluster: &Cluster, id: &str) {
    for (path, part) in [("private", PRICE), ("attachments/scan.txt", SCAN)] {
        let path = format!("/v1/transactions/{id}/{path}");
        until(&path, || cluster.request(0, "trader", &path, &[]).1.contains(part));
    }
}

#[test]
#[ignore = "full"]
fn fault_while_archiving_private_records_loses_none() {
    let cluster = start_holder();
    let [archive, before] = ["backup", "before"].map(|name| cluster.directory.path().join(name));
    let disk = match Disk::under(&archive.join("private")) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults while archiving private records", &why),
    };
    // The library knows only absolute paths.
    let save = |mut command: Command| {
        copy(&before, &archive);
        command
            .arg("archive")
            .arg(&archive)
            .args(["--private", "archive.crt", "--as"])
            .arg(cluster.user("trader"));
        command.current_dir(cluster.directory.path()).output().unwrap()
    };
    submit_with_attachment(&cluster, "first");
    cluster.wait_agreed();
    expect(&cluster, Some("trader"), SAVE, 0, "has all blocks");
    copy(&archive, &before);
    submit_with_attachment(&cluster, "second");
    submit(&cluster, "D-1", " --type deal");
    cluster.wait_agreed();
    assert!(save(disk.program(None)).status.success());
    let changes = disk.changes();
    for folder in ["records/", "attachments/", "secrets/"] {
        assert!(changes.iter().any(|change| change.path.contains(folder)), "{folder}: {changes:?}");
    }

    // The secret counts as a record.
    let whole = "ok: 4 private records and 2 attachments";
    for point in points(&changes, POINTS) {
        let output = save(disk.program(Some(point)));
        println!("{point:?}, {:?}: {output:?}", disk.changes().get(point.0 - 1));
        assert!(matches!(output.status.code(), None | Some(0 | 1)));
        if output.status.success() {
            expect(&cluster, None, VERIFY, 0, whole);
        } else {
            // The run may have ended before it saved everything, but it leaves no gap or damage.
            let mut verify = program(&[]);
            verify.args(VERIFY.split(' ')).current_dir(cluster.directory.path());
            let verdict = verify.output().unwrap();
            let said = String::from_utf8_lossy(&verdict.stdout);
            let findings = String::from_utf8_lossy(&verdict.stderr);
            assert!(said.contains(" can be decrypted"), "{verdict:?}");
            assert_eq!(verdict.status.success(), !said.contains("are not saved"), "{verdict:?}");
            assert!(!findings.contains("bad: ") && !findings.contains("missing: "), "{verdict:?}");
        }
        expect(&cluster, Some("trader"), SAVE, 0, "has all blocks");
        expect(&cluster, None, VERIFY, 0, whole);
    }
}

#[test]
#[ignore = "full"]
fn fault_while_restoring_private_records_loses_none() {
    let mut cluster = start_holder();
    let here = cluster.directory.path().to_owned();
    let node = cluster.node(0);
    let disk = match Disk::under(&node.join("data")) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults while restoring private records", &why),
    };
    let restore = |mut command: Command| {
        command.arg("restore").arg(&node).args([
            "--from",
            "backup",
            "--private-key",
            "archive.key",
        ]);
        command.current_dir(&here).output().unwrap()
    };
    let attached = submit_with_attachment(&cluster, "attached");
    submit(&cluster, "D-1", " --type deal");
    cluster.wait_agreed();
    expect(&cluster, Some("trader"), SAVE, 0, "has all blocks");
    assert_eq!(cluster.stop_node(0), 0);
    cluster.lose_private_records(0);
    assert!(restore(disk.program(None)).status.success());
    let changes = disk.changes();
    assert!(changes.iter().any(|change| change.path == "private.keys"), "{changes:?}");

    for point in points(&changes, POINTS) {
        cluster.lose_private_records(0);
        let output = restore(disk.program(Some(point)));
        println!("{point:?}, {:?}: {output:?}", disk.changes().get(point.0 - 1));
        assert!(matches!(output.status.code(), None | Some(0 | 1)));
        if !output.status.success() {
            let repeated = restore(program(&[]));
            assert!(repeated.status.success(), "{repeated:?}");
        }
        cluster.start_node(0);
        cluster.wait_ready(0);
        wait_shown(&cluster, &attached);
        expect(&cluster, Some("trader"), "record show deal D-1 --private-to Org01", 0, PRICE);
        assert_eq!(cluster.stop_node(0), 0);
    }
}

/// `restore` opens the vault as a node does, and ends by itself. Its archive lacks the record.
#[test]
#[ignore = "full"]
fn fault_while_changing_the_wrapping_key_loses_no_record() {
    let mut cluster = start_holder();
    let here = cluster.directory.path().to_owned();
    let data = cluster.node(0).join("data");
    let disk = match Disk::under(&data) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults while changing the wrapping key", &why),
    };
    submit(&cluster, "D-1", " --type deal");
    cluster.wait_agreed();
    expect(&cluster, Some("trader"), SAVE, 0, "has all blocks");
    let attached = submit_with_attachment(&cluster, "attached");
    assert_eq!(cluster.stop_node(0), 0);
    crate::manual::type_in(&cluster, "umask 077; openssl rand -hex 32 >wrapping.key");
    copy(&data, &here.join("before"));
    let wrap = |mut command: Command| {
        copy(&here.join("before"), &data);
        command.arg("restore").arg(data.parent().unwrap()).args([
            "--from",
            "backup",
            "--private-key",
            "archive.key",
        ]);
        command
            .env("MINIDLT_PRIVATE__WRAPPING_KEY", "wrapping.key")
            .current_dir(&here)
            .output()
            .unwrap()
    };
    let output = wrap(disk.program(None));
    let changes = disk.changes();
    let last = changes
        .iter()
        .rposition(|change| change.path.contains(".replaced"))
        .unwrap_or_else(|| panic!("{output:?}"));
    for (round, point) in points(&changes[..=last], POINTS).into_iter().enumerate() {
        println!("{point:?}: {:?}", wrap(disk.program(Some(point))));
        // The operator goes on, or goes back.
        let setting = format!(
            "MINIDLT_PRIVATE__{}WRAPPING_KEY={}/wrapping.key",
            ["", "FORMER_"][round % 2],
            here.display()
        );
        cluster.start_node_by(0, &["env", &setting]);
        cluster.wait_ready(0);
        wait_shown(&cluster, &attached);
        assert_eq!(cluster.stop_node(0), 0);
    }
}
