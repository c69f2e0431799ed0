//! The pinned sample of an archive.

use std::{fs, path::Path, process::Command};

use minidlt_client::archive::{Archive, Writer};
use minidlt_integration::{program, root, run};
use minidlt_protocol::{state::ExecutionResult, types::Height};

use super::segments;

/// Writes the blocks of an archive to another one, with sound checksums. One gets a false result.
fn rewrite(from: &Path, to: &Path, forged: Option<u64>) {
    let archive = Archive::open(from).unwrap();
    let mut writer = Writer::open(to, archive.genesis()).unwrap();
    for (certified, mut results) in archive.blocks(Height::GENESIS).map(Result::unwrap) {
        if forged == Some(certified.block.header.height.get()) {
            results[0] = ExecutionResult::Failed { reason: "no".into() };
        }
        writer.push(&certified, &results).unwrap();
    }
    writer.save().unwrap();
}

#[test]
#[ignore = "full"]
fn archive_of_the_first_format_is_read_and_written_alike() {
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name);
    let sample = root().join("integration/data/archive-1.tar.gz");
    run(Command::new("tar").arg("-xzf").arg(sample).current_dir(&directory));
    let said = run(program(&[])
        .args(["verify", "archive", "--private-key", "archive.key"])
        .current_dir(&directory));
    assert_eq!(said, fs::read_to_string(at("expected.verify")).unwrap());
    rewrite(&at("archive"), &at("again"), None);
    let pinned = segments(&at("archive"));
    assert!(pinned.len() == 1 && pinned == segments(&at("again")));

    rewrite(&at("archive"), &at("forged"), Some(1));
    let output = program(&[]).arg("verify").arg(at("forged")).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    let expected = format!("{}: height 1: the results", pinned[0].0);
    assert!(output.status.code() == Some(1) && said.contains(&expected), "{said}");
}
