//! Proofs must detect every change. `verify` checks a ledger with a flipped bit, and
//! `verify-receipt` checks receipts and state proofs with random edits.

mod edits;
mod state;

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
    sync::mpsc,
    thread,
    time::Duration,
};

use minidlt_integration::{Cluster, Mode, Random, binary, output_within, program, run};
use minidlt_protocol::{genesis::Genesis, receipt::Receipt, state_proof::StateProof};
use serde_json::Value;

use edits::edit;

/// Number of flipped bits in files that hold the ledger, and in other files of RocksDB.
const FLIPS: usize = 40;
const FLIPS_BESIDE: usize = 8;
const EDITS: usize = 1_000;
/// One edit in so many is also checked by running the program. All edits are checked by calling the
/// library.
const BY_THE_PROGRAM: usize = 100;
/// Time limit of a check. Checking 560 transactions takes a tenth of a second.
const CHECKED_WITHIN: Duration = Duration::from_secs(20);

/// Starts a network and commits the trades. Returns it and the directory of their receipts.
fn committed_trades() -> (Cluster, PathBuf) {
    let cluster = Cluster::start(4, Mode::Bft);
    let receipts = cluster.directory.path().join("receipts");
    run(Command::new(binary())
        .args(["submit", "--wait", "--as"])
        .arg(cluster.user("trader"))
        .arg("--receipts")
        .arg(&receipts)
        .arg(cluster.trades()));
    (cluster, receipts)
}

/// Returns the program's stdout and stderr. The exit code must be 0 or 1, and there must be no
/// panic.
fn said(output: &Output, what: &str) -> (String, String) {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let out = text(&output.stdout);
    let errors = text(&output.stderr);
    let code = output.status.code();
    assert!(matches!(code, Some(0 | 1)), "{what}: exit code {code:?}: {errors}");
    assert!(!errors.contains("panicked"), "{what}: {errors}");
    (out, errors)
}

#[test]
#[ignore = "full"]
fn ledger_with_a_flipped_bit_is_detected_or_unaffected() {
    let mut random = Random::seeded();
    let (mut cluster, _) = committed_trades();
    assert_eq!(cluster.stop_node(0), 0);
    let copy = cluster.directory.path().join("copy");
    run(Command::new("cp").arg("-r").arg(cluster.node(0).join("data/ledger")).arg(&copy));
    let verify = || {
        output_within(
            program(&[]).arg("verify").arg(cluster.node(0)).arg("--data").arg(&copy),
            CHECKED_WITHIN,
        )
    };
    let (sound, _) = said(&verify(), "the copy as it is");
    assert!(sound.starts_with("ok: ") && sound.contains("560 transactions"), "{sound}");

    let (ledger, beside): (Vec<_>, Vec<_>) =
        files(&copy).into_iter().partition(|(path, _)| holds_the_ledger(path));
    let mut found = 0;
    for (files, flips) in [(&ledger, FLIPS), (&beside, FLIPS_BESIDE)] {
        for _ in 0..flips {
            let (path, at) = any_byte(&mut random, files);
            let original = fs::read(path).expect("a file of the ledger");
            let mut flipped = original.clone();
            flipped[at] ^= 1_u8 << random.below(8);
            fs::write(path, &flipped).expect("written");
            let what = format!(
                "{} at {at}: {:#04x} for {:#04x}",
                path.display(),
                flipped[at],
                original[at]
            );
            let is_found = assert_found_or_sound(&verify(), &what, &sound, &copy);
            assert!(!is_found || holds_the_ledger(path), "{what}: the ledger does not hang on it");
            found += usize::from(is_found);
            fs::write(path, &original).expect("written back");
        }
    }
    println!("{found} of {FLIPS} flips found, {} changed nothing", FLIPS - found);
    assert!(found > FLIPS / 2, "most are found: {found} of {FLIPS}");
    assert_eq!(said(&verify(), "the copy put right").0, sound);
}

/// Tells whether `verify` detected the flipped bit. If so, it must name the height or the damaged
/// file in one line. If not, its output must be the same as for the original ledger.
fn assert_found_or_sound(output: &Output, what: &str, sound: &str, copy: &Path) -> bool {
    let (out, errors) = said(output, what);
    if output.status.success() {
        assert_eq!((out.as_str(), errors.as_str()), (sound, ""), "{what}");
        return false;
    }
    assert_eq!((out.as_str(), errors.lines().count()), ("", 1), "{what}: {errors}");
    let names = ["minidlt: height ".to_owned(), format!("minidlt: {}: ", copy.display())];
    assert!(names.iter().any(|name| errors.starts_with(name)), "{what}: {errors}");
    true
}

/// Returns the files of a directory that are not empty, with their sizes.
fn files(directory: &Path) -> Vec<(PathBuf, usize)> {
    let entries =
        fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path());
    let sizes = entries.map(|path| {
        let size = fs::metadata(&path).expect("a file").len();
        (path, usize::try_from(size).expect("a small file"))
    });
    let mut files: Vec<(PathBuf, usize)> = sizes.filter(|(_, size)| *size > 0).collect();
    // Sorted, so that the same seed selects the same bytes.
    files.sort();
    files
}

/// Tells whether RocksDB needs this file: a table, a write-ahead log, the manifest, or `CURRENT`.
fn holds_the_ledger(path: &Path) -> bool {
    let name = path.file_name().map(|name| name.to_string_lossy()).unwrap_or_default();
    name.ends_with(".sst")
        || name.ends_with(".log")
        || name.starts_with("MANIFEST-")
        || name == "CURRENT"
}

/// Selects a byte of all these files, with equal probability.
fn any_byte<'a>(random: &mut Random, files: &'a [(PathBuf, usize)]) -> (&'a Path, usize) {
    let mut at = random.below(files.iter().map(|(_, size)| size).sum());
    for (path, size) in files {
        if at < *size {
            return (path.as_path(), at);
        }
        at -= size;
    }
    unreachable!("it is below the sum")
}

#[test]
#[ignore = "full"]
fn receipt_that_was_edited_is_refused() {
    let mut random = Random::seeded();
    let (cluster, receipts) = committed_trades();
    let all = files(&receipts);
    let (path, _) = random.choose(&all);
    let original = fs::read_to_string(path).expect("a receipt");
    assert_edits_prove_nothing(&mut random, &cluster, &original, "ok: transaction ", EDITS);
}

/// Verifies a receipt or a state proof, as `verify-receipt` does.
fn verify(bytes: &[u8], genesis: &Genesis) -> Result<(), String> {
    let text = str::from_utf8(bytes).map_err(|error| error.to_string())?;
    if text.contains("\"minidlt_state_proof\":") {
        let proof = StateProof::from_text(text).map_err(|error| error.to_string())?;
        return proof.verify(genesis).map(drop).map_err(|error| error.to_string());
    }
    let receipt = Receipt::from_text(text).map_err(|error| error.to_string())?;
    receipt.verify(genesis).map(drop).map_err(|error| error.to_string())
}

/// Runs [`verify`] on a separate thread with a time limit, so that an edit that hangs it is
/// reported.
fn verifier(genesis: Genesis) -> impl Fn(&[u8], &str) -> Result<(), String> {
    let (ask, asked) = mpsc::channel::<Vec<u8>>();
    let (answer, answered) = mpsc::channel();
    thread::spawn(move || {
        asked.into_iter().try_for_each(|bytes| answer.send(verify(&bytes, &genesis)))
    });
    move |bytes, what| {
        ask.send(bytes.to_vec())
            .unwrap_or_else(|_| panic!("{what}: the edit before it ended the thread"));
        answered
            .recv_timeout(CHECKED_WITHIN)
            .unwrap_or_else(|error| panic!("{what}: no answer: {error}"))
    }
}

/// Checks that `verify-receipt` accepts the original file, and refuses every edited one that does
/// not have the same content.
fn assert_edits_prove_nothing(
    random: &mut Random,
    cluster: &Cluster,
    original: &str,
    proves: &str,
    edits: usize,
) {
    let value: Value = serde_json::from_str(original).expect("JSON");
    let edited = cluster.directory.path().join("edited.json");
    let verify = verifier(cluster.genesis());
    let genesis_file = cluster.network().join("genesis.yaml");
    let by_the_program = |bytes: &[u8], what: &str| {
        fs::write(&edited, bytes).expect("written");
        let mut command = program(&[]);
        command.arg("verify-receipt").arg(&edited).arg("--genesis").arg(&genesis_file);
        let output = output_within(&mut command, CHECKED_WITHIN);
        let (out, errors) = said(&output, what);
        assert_eq!(
            output.status.success(),
            out.starts_with("ok: "),
            "{what}: the exit code says the same: {out}"
        );
        (out, errors)
    };
    let (out, _) = by_the_program(original.as_bytes(), "the file as it is");
    assert!(out.starts_with(proves), "{out}");

    let mut same = 0;
    for number in 0..edits {
        let (what, bytes) = edit(random, original);
        let verified = verify(&bytes, &what);
        if verified.is_ok() {
            let read = serde_json::from_slice::<Value>(&bytes).ok();
            assert_eq!(read.as_ref(), Some(&value), "{what}: only what reads as the file is one");
            same += 1;
        }
        if number % BY_THE_PROGRAM == 0 {
            let (out, errors) = by_the_program(&bytes, &what);
            let begins = if verified.is_ok() { "ok: " } else { "bad: " };
            assert!(
                out.starts_with(begins) && out.lines().count() == 1,
                "{what}: {verified:?}: {out}{errors}"
            );
        }
    }
    println!("{} of {edits} edits refused, {same} read as before", edits - same);
}
