//! A fault at each change to the files of an archive. What it had stays readable, and the same
//! command completes it.

use std::process::Command;

use minidlt_integration::{Cluster, Mode, not_run, program};

use super::{copy, disk::Disk, points};
use crate::archive::{commit_one, fill_a_segment, read_all, segments};

#[test]
#[ignore = "full"]
fn fault_while_archiving_loses_nothing() {
    let cluster = Cluster::start(1, Mode::Bft);
    let [archive, before] = ["archive", "before"].map(|name| cluster.directory.path().join(name));
    let disk = match Disk::under(&archive) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults while archiving", &why),
    };
    let run = |mut command: Command| {
        command
            .arg("archive")
            .arg(&archive)
            .arg("--as")
            .arg(cluster.user("trader"))
            .output()
            .unwrap()
    };
    commit_one(&cluster, 0, 100);
    let had = cluster.wait_agreed();
    assert!(run(program(&[])).status.success());
    copy(&archive, &before);
    let height = fill_a_segment(&cluster);
    assert!(run(disk.program(None)).status.success());
    let changes = disk.changes();
    let whole = segments(&archive);
    assert!(
        changes.iter().any(|change| change.call == "unlink"),
        "recent blocks go into a segment: {changes:?}"
    );

    for point in points(&changes, 4) {
        copy(&before, &archive);
        let is_done = run(disk.program(Some(point))).status.success();
        assert!(read_all(&archive) >= if is_done { height } else { had }, "{point:?}");
        assert!(run(program(&[])).status.success(), "{point:?}");
        assert!(read_all(&archive) == height && segments(&archive) == whole, "{point:?}");
    }
}
