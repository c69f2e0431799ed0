//! A fault at each change to the files of an archive. What it had stays readable, and the same command completes it.

use std::fs;

use minidlt_integration::{Cluster, Mode, Random, not_run, program};

use super::{
    disk::{Disk, Fault},
    most,
};
use crate::archive::{commit_one, fill_a_segment, read_all, segments};

#[test]
fn fault_while_archiving_loses_nothing() {
    let cluster = Cluster::start(1, Mode::Bft);
    let [archive, before] = ["archive", "before"].map(|name| cluster.directory.path().join(name));
    let disk = match Disk::under(&archive) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults while archiving", &why),
    };
    let run = |words: Vec<String>| {
        let mut command = program(&words.iter().map(String::as_str).collect::<Vec<_>>());
        command.arg("archive").arg(&archive).arg("--as").arg(cluster.user("trader")).output().unwrap()
    };
    let copy = |from, to| assert!(cluster.client_command("cp").arg("-r").args([from, to]).status().unwrap().success());
    commit_one(&cluster, 0, 100);
    let had = cluster.wait_agreed();
    assert!(run(vec![]).status.success());
    copy(&archive, &before);
    let height = fill_a_segment(&cluster);
    assert!(run(disk.words(None)).status.success());
    let (changes, whole) = (disk.changes(), segments(&archive));
    assert!(changes.iter().any(|change| change.call == "unlink"), "recent blocks go into a segment: {changes:?}");

    let points = changes.iter().zip(1..).flat_map(|(change, at)| Fault::ALL.map(|fault| (at, fault, change)));
    let mut points: Vec<_> = points.filter(|(_, fault, change)| fault.suits(change)).collect();
    let mut random = Random::seeded();
    while points.len() > most(4) {
        points.swap_remove(random.below(points.len()));
    }
    for point @ (at, fault, _) in points {
        fs::remove_dir_all(&archive).unwrap();
        copy(&before, &archive);
        let is_done = run(disk.words(Some((at, fault)))).status.success();
        assert!(read_all(&archive) >= if is_done { height } else { had }, "{point:?}");
        assert!(run(vec![]).status.success(), "{point:?}");
        assert!(read_all(&archive) == height && segments(&archive) == whole, "{point:?}");
    }
}
