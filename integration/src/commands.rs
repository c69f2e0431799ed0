//! Runs the program's commands as a member does, and reads their output.

use std::{fs, path::Path, process::Output};

use crate::Cluster;

/// Runs the program as a user. Returns its exit code and the output from stdout and stderr.
///
/// Lines that begin with `waiting for` are left out, since they depend on the machine's speed.
pub fn minidlt(cluster: &Cluster, user: &str, words: &[&str]) -> (i32, String) {
    let directory = cluster.user(user).display().to_string();
    let Output { status, stdout, stderr } =
        cluster.minidlt(&[words, &["--as", &directory]].concat());
    let said = [stdout, stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).concat();
    let said =
        said.split_inclusive('\n').filter(|line| !line.starts_with("waiting for ")).collect();
    (status.code().expect("it ends by itself"), said)
}

/// Runs a command line, which is split at its spaces. It must exit with this code, and print all
/// these parts.
#[track_caller]
pub fn expect(cluster: &Cluster, user: &str, line: &str, code: i32, parts: &[&str]) -> String {
    let (ended, said) = minidlt(cluster, user, &line.split(' ').collect::<Vec<_>>());
    assert!(
        ended == code && parts.iter().all(|part| said.contains(part)),
        "{line}: {ended}, {parts:?}:\n{said}"
    );
    said
}

/// Runs a command that must succeed. Returns its output.
pub fn done(cluster: &Cluster, user: &str, words: &[&str]) -> String {
    let (code, said) = minidlt(cluster, user, words);
    assert_eq!(code, 0, "{words:?} as {user}: {said}");
    said
}

/// Runs a command that must fail with exit code 1 and a single line of output. Returns that line.
pub fn refused(cluster: &Cluster, user: &str, words: &[&str]) -> String {
    let (code, said) = minidlt(cluster, user, words);
    assert_eq!(code, 1, "{words:?} as {user}: {said}");
    assert_eq!(said.trim_end().lines().count(), 1, "one line: {said}");
    said
}

/// Has a change written to a file by its author, signed by the endorsers, and sent, all through one
/// node. Returns the height of its block.
pub fn agree(
    cluster: &Cluster,
    node: usize,
    words: &[&str],
    author: &str,
    endorsers: &[&str],
) -> u64 {
    agree_by(cluster, &["--node", &cluster.api(node)], words, author, endorsers)
}

/// Like [`agree`], with arguments that say how to connect.
pub fn agree_by(
    cluster: &Cluster,
    through: &[&str],
    words: &[&str],
    author: &str,
    endorsers: &[&str],
) -> u64 {
    let file = cluster.directory.path().join("change.json").display().to_string();
    let _of_before = fs::remove_file(&file);
    done(cluster, author, &[words, through, &["--out", &file]].concat());
    endorsers.iter().for_each(|endorser| drop(done(cluster, endorser, &["endorse", &file])));
    block_of(&done(cluster, author, &[&["send", &file], through].concat()))
}

/// Reads the height of the block that a command's output names.
pub fn block_of(said: &str) -> u64 {
    let (_, rest) = said.rsplit_once(" in block ").unwrap_or_else(|| panic!("no block: {said}"));
    let digits = rest.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default();
    digits.parse().unwrap_or_else(|error| panic!("{error}: {said}"))
}

/// Creates a key. Returns the public key.
pub fn keygen(cluster: &Cluster, path: &Path) -> String {
    let made = cluster.minidlt(&["keygen", "--out", &path.display().to_string()]);
    assert!(made.status.success(), "{made:?}");
    String::from_utf8(made.stdout).expect("hexadecimal").trim().to_owned()
}
