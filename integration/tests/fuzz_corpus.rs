//! Runs every fuzz target with its kept inputs, with valid encodings, and with mutations of both.
//! It needs no fuzzer and takes seconds. `integration/fuzz.sh` is the long run.

use std::{
    fs,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    path::PathBuf,
    time::{Duration, Instant},
};

use minidlt_integration::{
    Random,
    fuzz::{
        TARGETS, Target,
        memory::{CountingAllocator, bounded},
        mutate,
    },
    root,
};
use minidlt_protocol::{
    codec::MAX_DEPTH,
    private::PrivateContent,
    transaction::{Content, Operation, Readable},
};
use nix::time::ClockId;
use serde_json::json;

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// Mutations for each target, unless `TEST_FUZZ_MUTATIONS` is set.
const MUTATIONS: usize = 1_000;
/// Limits of the corpus. It stays small, since every run reads it, and people do, too.
const MOST_FILES: usize = 300;
const MOST_BYTES: usize = 1 << 20;
/// Most processor time for one input.
const LIMIT: Duration = Duration::from_secs(5);

fn folder(kind: &str, target: &Target) -> PathBuf {
    root().join("integration/fuzz").join(kind).join(target.name)
}

/// Returns the kept inputs of a target, sorted by file name.
fn corpus(target: &Target) -> Vec<Vec<u8>> {
    let files = fs::read_dir(folder("corpus", target)).into_iter().flatten();
    let mut paths: Vec<PathBuf> =
        files.map(|file| file.expect("a folder can be read").path()).collect();
    paths.sort();
    paths.iter().map(|path| fs::read(path).expect("a kept input")).collect()
}

/// The processor time of this thread. Unlike elapsed time, it does not grow while other processes
/// run.
fn cpu_time() -> Duration {
    ClockId::CLOCK_THREAD_CPUTIME_ID.now().expect("a thread has a clock").into()
}

/// Runs a target. An input that makes it panic is saved in the directory for a fuzzer's findings.
fn run(target: &Target, bytes: &[u8], what: &str) {
    let before = cpu_time();
    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| (target.run)(bytes))) {
        let folder = folder("artifacts", target);
        let path = folder.join("failed");
        fs::create_dir_all(&folder)
            .and_then(|()| fs::write(&path, bytes))
            .expect("the input is kept");
        println!("{}: {what} failed; the input is in {}", target.name, path.display());
        resume_unwind(panic);
    }
    let used = cpu_time() - before;
    assert!(used < LIMIT, "{}: {what} took {used:?}", target.name);
}

#[test]
#[ignore = "ci"]
fn fuzz_corpus_and_its_mutations_break_no_rule() {
    let mutations = std::env::var("TEST_FUZZ_MUTATIONS")
        .map_or(MUTATIONS, |text| text.parse().expect("a number"));
    let mut random = Random::seeded();
    for target in &TARGETS {
        let since = Instant::now();
        let inputs = [(target.seeds)(), corpus(target)].concat();
        assert!(!inputs.is_empty(), "{} begins with something", target.name);
        for (number, input) in inputs.iter().enumerate() {
            run(target, input, &format!("input {number}"));
        }
        for number in 0..mutations {
            let from: &Vec<u8> = random.choose(&inputs);
            let input = mutate(from, &inputs, &mut random);
            run(target, &input, &format!("mutation {number}"));
        }
        println!(
            "{}: {} inputs, {mutations} mutations in {:?}",
            target.name,
            inputs.len(),
            since.elapsed()
        );
    }
}

#[test]
#[should_panic(expected = "10 bytes of input took 1000000 bytes of memory")]
fn fuzz_memory_limit_detects_unused_reservation() {
    bounded(10, || drop(Vec::<u8>::with_capacity(1_000_000)));
}

/// Decoded, each of its objects would take some hundred times its bytes.
#[test]
fn fuzz_memory_limit_holds_for_a_record_of_many_objects() {
    let nested = (0..MAX_DEPTH - 3).fold(json!(0), |within, _| json!({ "": within }));
    let record = Content::from_json(&json!({ "many": vec![nested; 1_000] }));
    let bytes = record.as_bytes().len();
    bounded(bytes, || serde_json::to_string(&record).expect("JSON"));
    let operation = Operation::records(vec![record.clone()]);
    bounded(bytes, || serde_json::to_string(&Readable(&operation)).expect("JSON"));
    let private = PrivateContent::new("trader@Org01".parse().expect("a name"), [7; 32], record);
    bounded(bytes, || private.root().expect("it has a field"));
}

/// Writes the seeds for a fuzzer to the directory that `TEST_FUZZ_SEEDS` names.
#[test]
fn fuzz_seeds_are_written_and_the_corpus_is_small() {
    if let Some(seeds) = std::env::var_os("TEST_FUZZ_SEEDS") {
        for target in &TARGETS {
            let folder = PathBuf::from(&seeds).join(target.name);
            fs::create_dir_all(&folder).expect("a folder for seeds");
            for (number, seed) in (target.seeds)().iter().enumerate() {
                fs::write(folder.join(format!("seed-{number}")), seed).expect("a seed is written");
            }
        }
    }
    let kept: Vec<Vec<u8>> = TARGETS.iter().flat_map(corpus).collect();
    let bytes: usize = kept.iter().map(Vec::len).sum();
    assert!(kept.len() < MOST_FILES && bytes < MOST_BYTES, "{} files, {bytes} bytes", kept.len());
}
