//! Starts the program and other processes, and waits for them.

use std::{
    ffi::OsStr,
    fs,
    io::{self, Write},
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Output, Stdio},
    sync::Once,
    thread::sleep,
    time::{Duration, Instant},
};

/// Time limit for anything that a test waits for.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// The variable by which a test tells a process that continues it that the program is built.
pub(crate) const PROGRAM_VARIABLE: &str = "TEST_BUILT_PROGRAM";

/// The directory of the build that this test belongs to: `debug` or `release`, in cargo's target
/// directory.
fn build_directory() -> PathBuf {
    let test = std::env::current_exe().expect("a running test has a path");
    let is_build =
        |directory: &&Path| directory.ends_with("debug") || directory.ends_with("release");
    test.ancestors()
        .find(is_build)
        .expect("tests lie below target/debug or target/release")
        .to_owned()
}

/// The target directory of cargo.
pub fn target() -> PathBuf {
    build_directory().parent().expect("it lies in the target directory").to_owned()
}

/// Whether the tests and the program under test are the optimised build.
pub fn is_optimised() -> bool {
    build_directory().ends_with("release")
}

/// Path of the program under test. The first call brings it up to date, because cargo does so only
/// for the tests of the program's own package.
pub fn binary() -> PathBuf {
    static BUILT: Once = Once::new();
    if std::env::var_os(PROGRAM_VARIABLE).is_none() {
        BUILT.call_once(build_program);
    }
    build_directory().join("minidlt")
}

fn build_program() {
    let mut cargo = Command::new(std::env::var_os("CARGO").expect("tests are run by cargo"));
    // With fewer crates, dependencies would have other features, and be compiled again.
    cargo
        .args(["build", "--frozen", "--workspace", "--bin", "minidlt", "--target-dir"])
        .arg(target());
    if is_optimised() {
        cargo.arg("--release");
    }
    // Build scripts would run again if they saw what cargo and the runner set for a test.
    for (name, _) in std::env::vars() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_", "RUSTC_BOOTSTRAP"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
        {
            cargo.env_remove(name);
        }
    }
    run(cargo.current_dir(root()));
}

/// The root of the repository. It is read at run time, since several checkouts may share compiled
/// tests.
pub fn root() -> PathBuf {
    let integration = std::env::var_os("CARGO_MANIFEST_DIR").expect("tests are run by cargo");
    Path::new(&integration).parent().expect("integration lies in the root").to_owned()
}

/// Prepares the program under test. `words` may name a command that starts it, such as `prlimit` or
/// `nsenter`, with that command's arguments.
pub fn program(words: &[&str]) -> Command {
    program_at(words, &binary())
}

/// Like [`program`], with another version of the program.
pub fn program_at(words: &[&str], binary: &Path) -> Command {
    let mut command = command(words, binary);
    // A node also reads settings from the environment. In a test only those in its files must
    // apply.
    for (name, _) in
        std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("MINIDLT_"))
    {
        command.env_remove(name);
    }
    // Hides the developer's default user.
    command.env("XDG_CONFIG_HOME", "/dev/null");
    // Nodes in namespaces have addresses that no proxy reaches.
    command.env_remove("https_proxy").env_remove("HTTPS_PROXY");
    command
}

/// Prepares a program. `words` may name a command that starts it, with that command's arguments.
pub fn command(words: &[impl AsRef<OsStr>], program: impl AsRef<OsStr>) -> Command {
    match words {
        [] => Command::new(program),
        [first, rest @ ..] => {
            let mut command = Command::new(first);
            command.args(rest).arg(program);
            command
        }
    }
}

/// Runs a command that must succeed. Returns its output.
pub fn run(command: &mut Command) -> String {
    let output = command
        .stdin(Stdio::null())
        .output()
        .unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let out = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?} failed ({}):\n{out}\n{errors}", output.status);
    out.into_owned()
}

/// Runs a command that may fail but must end in time. It may print at most 64 KiB, the size of a
/// pipe, since its output is read only after its end.
pub fn output_within(command: &mut Command, limit: Duration) -> Output {
    let command = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let deadline = Instant::now() + limit;
    while child.try_wait().expect("a child can be asked").is_none() {
        if Instant::now() >= deadline {
            // The process may have ended by itself. In both cases it is gone afterwards.
            let _gone_already = child.kill();
            let _reaped = child.wait();
            panic!("{command:?} did not end within {} s", limit.as_secs());
        }
        sleep(Duration::from_millis(5));
    }
    child.wait_with_output().expect("what it printed")
}

/// Returns the command lines of all processes that contain this directory.
pub fn processes_of(directory: &Path) -> Vec<String> {
    let directory = directory.display().to_string();
    let all = fs::read_dir("/proc").expect("processes").filter_map(Result::ok);
    // A process may end while this runs.
    let lines = all.filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
    let lines = lines.map(|line| String::from_utf8_lossy(&line).replace('\0', " "));
    lines.filter(|line| line.contains(&directory)).collect()
}

/// Sends a signal, such as TERM, to a process. A negative id means a process group.
pub fn signal(name: &str, process: i64) {
    run(Command::new("kill").args(["-s", name, "--", &process.to_string()]));
}

/// Waits until a process ends by itself.
pub fn ended(child: &mut Child, what: &str) -> ExitStatus {
    let mut status = None;
    until(&format!("{what} ends"), || {
        status = child.try_wait().expect("a child can be asked");
        status.is_some()
    });
    status.expect("it has ended")
}

/// Polls until a condition is true. Panics after [`PATIENCE`]. It is for changes in other
/// processes, which send no event to the test.
pub fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let start = Instant::now();
    let mut asked = start;
    while !is_so() {
        assert!(start.elapsed() < PATIENCE, "not within {} s: {what}", PATIENCE.as_secs());
        // A costly question must not take the processor from what it waits for.
        sleep((2 * asked.elapsed()).clamp(Duration::from_millis(20), Duration::from_millis(250)));
        asked = Instant::now();
    }
}

/// Reports that something could not be tested on this machine. It writes to stderr directly, since
/// the test framework hides the output of tests that pass.
#[expect(clippy::disallowed_methods, reason = "the words are the test's own")]
pub fn not_run(what: &str, why: &str) {
    // If stderr is closed, there is nowhere to report to.
    let _closed = writeln!(io::stderr(), "\n*** NOT RUN: {what}: {why}\n");

    // `integration/test.sh` repeats these lines at its end.
    if let Some(report) = std::env::var_os("TEST_TIMES") {
        let mut report = fs::File::options().append(true).open(report).expect("the report");
        report.write_all(format!("skipped {what}: {why}\n").as_bytes()).expect("written");
    }
}

/// Peak memory of a running process, in MiB.
pub fn peak_memory(process: u32) -> u64 {
    let status = fs::read_to_string(format!("/proc/{process}/status")).expect("it runs");
    let peak =
        status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB"));
    peak.and_then(|peak| peak.parse::<u64>().ok()).expect("its peak is told") >> 10
}

pub fn is_root() -> bool {
    fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0)
}
