//! Has RocksDB compiled in a sixth of the time, whoever runs cargo.
//!
//! RocksDB's build script takes the first `c++` on its `PATH`, and nothing else lets this workspace
//! choose another one for everybody who builds it. But before it compiles, it asks the crate
//! `rustflags` for the processor that rustc compiles for. No other crate in the workspace uses that
//! one. This crate stands in its place, by `[patch]` in the workspace's Cargo.toml: it answers the
//! question, and puts the `c++` beside this file first on the `PATH`.

use std::{
    env,
    path::PathBuf,
    process::{Command, Stdio},
};

/// The compiler that does the work for the `c++` beside this file, and the number of translation
/// units that it compiles.
const COMPILER: &str = "ROCKSDB_COMPILER";
const UNITS: &str = "ROCKSDB_UNITS";

/// A flag for rustc. RocksDB's build script looks for those of this kind.
#[derive(Debug, PartialEq, Eq)]
pub enum Flag {
    /// Such as `-C target-cpu=native`.
    Codegen { opt: String, value: Option<String> },
}

/// Returns the flags that cargo gives to rustc.
pub fn from_env() -> impl Iterator<Item = Flag> {
    choose_compiler();
    codegen(&env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default()).into_iter()
}

/// Only the build script is changed, which has one thread.
fn choose_compiler() {
    let before = env::var_os("PATH").unwrap_or_default();
    let here = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    if let Ok(path) = env::join_paths([here].into_iter().chain(env::split_paths(&before))) {
        env::set_var("PATH", path);
    }
    // It takes half the time of gcc.
    if env::var_os(COMPILER).is_none() && works("clang++") {
        env::set_var(COMPILER, "clang++");
        env::set_var(UNITS, units(env::var("NUM_JOBS").ok().as_deref()));
    }
}

/// Each unit reads the headers once more, so one unit takes a fifth less than four. It suits two
/// cores: the other one compiles Rust. With more cores, all would wait for it. clang takes 2 GiB of
/// memory for one unit, and gcc would take 6.
fn units(jobs: Option<&str>) -> &'static str {
    match jobs {
        Some("1" | "2") => "1",
        _ => "4",
    }
}

/// Whether a compiler is there, with the headers that it needs.
fn works(compiler: &str) -> bool {
    let header = ["-std=c++20", "-fsyntax-only", "-include", "cstdint", "-x", "c++", "/dev/null"];
    let run =
        Command::new(compiler).args(header).stdout(Stdio::null()).stderr(Stdio::null()).status();
    run.is_ok_and(|status| status.success())
}

/// Reads flags as cargo writes them, with a separator between each two. The option may follow its
/// flag as a word of its own.
fn codegen(encoded: &str) -> Vec<Flag> {
    let mut words = encoded.split('\x1f');
    let mut flags = Vec::new();
    while let Some(word) = words.next() {
        let option = match word {
            "-C" | "--codegen" => words.next(),
            _ => word.strip_prefix("--codegen=").or_else(|| word.strip_prefix("-C")),
        };
        if let Some(option) = option {
            let (opt, value) = option
                .split_once('=')
                .map_or((option, None), |(opt, value)| (opt, Some(value.to_owned())));
            flags.push(Flag::Codegen { opt: opt.to_owned(), value });
        }
    }
    flags
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_jobs_have_more_units() {
        assert_eq!([Some("2"), Some("8"), None].map(units), ["1", "4", "4"]);
    }

    #[test]
    fn finds_the_processor_in_each_form() {
        for form in
            ["-Ctarget-cpu=native", "-C\x1ftarget-cpu=native", "--codegen=target-cpu=native"]
        {
            let native = Flag::Codegen { opt: "target-cpu".into(), value: Some("native".into()) };
            assert_eq!(codegen(&format!("--cfg\x1fa=\"C\"\x1f{form}\x1f-O")), [native]);
        }
        assert_eq!(codegen(""), []);
    }
}
